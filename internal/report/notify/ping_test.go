package notify_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/report/notify"
)

func ping(t *testing.T, url string) notify.Ping {
	t.Helper()
	p, err := notify.ParsePing("nightly", url)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// succeeded returns a report in which the schedule last succeeded at that
// second.
func succeeded(second int64) *health.Report {
	at := time.Unix(1_800_000_000+second, 0)
	return &health.Report{At: at, Schedules: []health.Schedule{{Name: "nightly", LastSuccess: at}, {Name: "hot", LastSuccess: at.Add(time.Hour)}}}
}

// TestPings checks that a real server gets one ping for each success, and none
// for other schedules, for the same success or after a restart.
func TestPings(t *testing.T) {
	asked := make(chan string, 10)
	s := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { asked <- r.Method + " " + r.URL.Path }))
	t.Cleanup(s.Close)
	saved := make(chan notify.State, 10)
	o := notify.Options{Pings: []notify.Ping{ping(t, s.URL+"/"+canary)}, Save: func(s notify.State) error { saved <- s; return nil }}
	n, stop := start(t, o)
	n.Update(&health.Report{Schedules: []health.Schedule{{Name: "nightly"}}}) // it never ran
	n.Update(succeeded(1))
	if got := receive(t, asked); got != "GET /"+canary {
		t.Errorf("asked for %s", got)
	}
	o.State = receive(t, saved)
	n.Update(succeeded(1))
	n.Update(succeeded(2))
	receive(t, asked)
	stop()

	n, stop = start(t, o) // only the first success was saved
	n.Update(succeeded(1))
	n.Update(succeeded(3))
	receive(t, asked)
	stop()
	if len(asked) != 0 {
		t.Errorf("asked %d times more", len(asked))
	}
}

func receive[V any](t *testing.T, from chan V) (v V) {
	t.Helper()
	select {
	case v = <-from:
	case <-time.After(tier.Timeout):
		t.Fatal("nothing came")
	}
	return v
}

func TestPingFails(t *testing.T) {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { http.Error(w, canary, http.StatusBadGateway) }))
	t.Cleanup(s.Close)
	hanging := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }))
	t.Cleanup(hanging.Close)
	for _, c := range []struct {
		timeout   time.Duration
		url, want string
	}{
		{time.Minute, s.URL + "/" + canary, "ping of nightly to 127.0.0.1: it answered 502 Bad Gateway"},
		{time.Minute, "http://" + canary + ":" + canary + "@127.0.0.1:1/" + canary, "ping of nightly to 127.0.0.1: the connection was refused"},
		{time.Second, hanging.URL + "/" + canary, "ping of nightly to 127.0.0.1: it did not answer in time"},
	} {
		ctx, cancel := context.WithTimeout(t.Context(), c.timeout)
		err := ping(t, c.url).Send(ctx)
		cancel()
		if err == nil || err.Error() != c.want {
			t.Errorf("got %v, want %s", err, c.want)
		}
	}
}

func TestPingURLs(t *testing.T) {
	for _, url := range []string{"", canary, "ftp://h/" + canary, "https:///" + canary, "https://%zz" + canary} {
		if _, err := notify.ParsePing("nightly", url); !errors.Is(err, notify.ErrPing) || strings.Contains(err.Error(), canary) {
			t.Errorf("%s: %v", url, err)
		}
	}
	p := ping(t, "https://hc.example.org/"+canary)
	for _, verb := range []string{"%s", "%v", "%+v", "%#v", "%q"} {
		if text := fmt.Sprintf(verb, p) + fmt.Sprintf(verb, []any{&p, p}); strings.Contains(text, canary) {
			t.Errorf("%s shows %s", verb, text)
		}
	}
}

func TestPingMustBeRecorded(t *testing.T) {
	pages := map[string]string{"/right": "OK", "/unknown": "OK (not found)", "/busy": "OK (rate limited)", "/page": "<html>Sign in</html>"}
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if target, isMoved := strings.CutPrefix(r.URL.Path, "/moved"); isMoved {
			http.Redirect(w, r, target, http.StatusFound)
			return
		}
		fmt.Fprint(w, pages[r.URL.Path])
	}))
	t.Cleanup(s.Close)
	for path, want := range map[string]string{
		"/right": "", "/moved/right": "", "/page": "", "/unknown": "knows no check", "/busy": "too many", "/moved/page": "redirects to a web page",
	} {
		err := ping(t, s.URL+path).Send(t.Context())
		if (err == nil) != (want == "") || !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %q", path, err, want)
		}
	}
}
