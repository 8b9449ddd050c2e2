package systemd_test

import (
	"encoding/json"
	"net"
	"net/http"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
)

// requestLog records what the hosts send to a server on the switch.
type requestLog struct {
	mu  sync.Mutex
	all []loggedRequest
}

type loggedRequest struct {
	at   time.Time
	from string // an IP address
	text string
}

func (r loggedRequest) String() string {
	return r.at.Format(time.TimeOnly) + " from " + r.from + ": " + r.text
}

func (l *requestLog) add(r *http.Request, text string) {
	from, _, _ := net.SplitHostPort(r.RemoteAddr)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.all = append(l.all, loggedRequest{time.Now(), from, text})
}

func (l *requestLog) since(begin time.Time) []loggedRequest {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(l.all), func(r loggedRequest) bool { return r.at.Before(begin) })
}

// serveMailbox records the title and the text of each notification. It returns the flag for the first host's setup.
func (r *rack) serveMailbox(t *testing.T, mailbox *requestLog) string {
	url := r.serve(t, "2580", func(_ http.ResponseWriter, request *http.Request) {
		var m struct{ Title, Message string }
		if json.NewDecoder(request.Body).Decode(&m) == nil { // a power cut can interrupt a request
			mailbox.add(request, m.Title+"\n"+m.Message)
		}
	})
	require.WriteFile(t, r.hosts[0].path("/root/notify-urls"), "generic+"+url+"/?template=json\n")
	return " --notify-urls-file notify-urls"
}

// wantNoWrites checks that the host at an address has only read the stores.
func (r *rack) wantNoWrites(t *testing.T, addr string, begin time.Time) {
	t.Helper()
	for _, w := range r.writes.since(begin) {
		if w.from == addr {
			t.Errorf("a replaced host has written to the store at %s", w)
		}
	}
}
