package e2e

import (
	"encoding/json"
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"sync"
	"time"
)

// mailbox receives the notifications of one host, on that host's loopback address.
type mailbox struct {
	url string

	mu     sync.Mutex
	titles []string
}

func (f *fixture) mailbox(node string) *mailbox {
	f.Helper()
	listener, err := listenIn(f.node(node).NetNS(), "127.0.0.1:0")
	f.check(err)
	m := &mailbox{url: "generic+http://" + listener.Addr().String() + "/?template=json"}
	server := &http.Server{Handler: m, ReadHeaderTimeout: time.Minute}
	go func() { _ = server.Serve(listener) }()
	f.Cleanup(func() { _ = server.Close() })
	return m
}

// notified has the agent of a manager send these kinds of messages, or all, to a mailbox.
func (f *fixture) notified(node string, kinds ...string) *mailbox {
	f.Helper()
	m, urls, config := f.mailbox(node), filepath.Join(f.node(node).Dir(), "urls"), f.node(node).ConfigFile()
	f.write(urls, m.url+"\n")
	text := fmt.Sprintf("notify:\n  urls_file: %q\n", urls)
	if len(kinds) > 0 {
		text += "  on: [" + strings.Join(kinds, ", ") + "]\n"
	}
	f.write(config, f.read(config)+text)
	return m
}

// ServeHTTP implements http.Handler.
func (m *mailbox) ServeHTTP(_ http.ResponseWriter, r *http.Request) {
	var message struct{ Title string }
	_ = json.NewDecoder(r.Body).Decode(&message) // an empty title is never counted
	m.mu.Lock()
	defer m.mu.Unlock()
	m.titles = append(m.titles, time.Now().Format("15:04:05")+"  "+message.Title)
}

func (m *mailbox) count(words string) (n int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, title := range m.titles {
		if strings.Contains(title, words) && !strings.Contains(title, ": still: ") {
			n++
		}
	}
	return n
}

func (m *mailbox) alarms() int { return m.count(": critical: ") }
func (m *mailbox) open() int   { return m.alarms() - m.count(": resolved: ") }

func (m *mailbox) String() string {
	m.mu.Lock()
	defer m.mu.Unlock()
	return strings.Join(m.titles, "\n")
}
