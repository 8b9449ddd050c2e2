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

// Mailbox receives notifications.
type Mailbox struct {
	url string

	mu     sync.Mutex
	titles []string
}

// URL returns the value for notify.urls.
func (m *Mailbox) URL() string { return m.url }

// NewMailbox listens on an address of a host.
func (f *Fixture) NewMailbox(node, addr string) *Mailbox {
	f.Helper()
	listener, err := ListenIn(f.Node(node).NetNS(), addr+":0")
	f.Check(err)
	m := &Mailbox{url: "generic+http://" + listener.Addr().String() + "/?template=json"}
	server := &http.Server{Handler: m, ReadHeaderTimeout: time.Minute}
	go func() { _ = server.Serve(listener) }()
	f.Cleanup(func() { _ = server.Close() })
	return m
}

// Notified has the agent of a manager send these kinds of messages, or all, to a mailbox.
func (f *Fixture) Notified(node string, kinds ...string) *Mailbox {
	f.Helper()
	m, urls, config := f.NewMailbox(node, "127.0.0.1"), filepath.Join(f.Node(node).Dir(), "urls"), f.Node(node).ConfigFile()
	f.Write(urls, m.url+"\n")
	text := fmt.Sprintf("notify:\n  urls_file: %q\n", urls)
	if len(kinds) > 0 {
		text += "  on: [" + strings.Join(kinds, ", ") + "]\n"
	}
	f.Write(config, f.Read(config)+text)
	return m
}

// ServeHTTP implements http.Handler.
func (m *Mailbox) ServeHTTP(_ http.ResponseWriter, r *http.Request) {
	var message struct{ Title string }
	_ = json.NewDecoder(r.Body).Decode(&message) // an empty title is never counted
	m.mu.Lock()
	defer m.mu.Unlock()
	m.titles = append(m.titles, time.Now().Format("15:04:05")+"  "+message.Title)
}

// Count returns the number of messages whose title contains the text, excluding reminders.
func (m *Mailbox) Count(words string) (n int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, title := range m.titles {
		if strings.Contains(title, words) && !strings.Contains(title, ": still: ") {
			n++
		}
	}
	return n
}

// Alarms returns the number of critical messages, excluding reminders.
func (m *Mailbox) Alarms() int { return m.Count(": critical: ") }

// Open returns Alarms minus the number of resolved messages.
func (m *Mailbox) Open() int { return m.Alarms() - m.Count(": resolved: ") }

func (m *Mailbox) String() string {
	m.mu.Lock()
	defer m.mu.Unlock()
	return strings.Join(m.titles, "\n")
}
