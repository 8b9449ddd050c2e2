package notify_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/report/notify"
)

// postOffice is a fake for hours of failures in virtual time. Its recipients are "ntfy a" and "ntfy b".
type postOffice struct {
	mutex    sync.Mutex
	errs     map[string]error // by a substring of "RECIPIENT: TITLE"
	attempts int
	got      []string
	saved    notify.State
}

func (p *postOffice) options(t *testing.T) notify.Options {
	return notify.Options{
		Targets: []notify.Target{target(t, "ntfy://a/x"), target(t, "ntfy://b/x")}, Deliver: p.deliver, State: p.saved,
		Save: func(s notify.State) error { return copyState(&p.saved, s) },
	}
}

func (p *postOffice) deliver(_ context.Context, to notify.Target, m notify.Message) error {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	p.attempts++
	line := to.String() + ": " + m.Title
	for part, err := range p.errs {
		if strings.Contains(line, part) {
			return fmt.Errorf("%s: %w", to, err)
		}
	}
	if m.Critical {
		line += " !"
	}
	p.got = append(p.got, line)
	return nil
}

func (p *postOffice) repair() {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	p.errs = nil
}

// want expects exactly these messages since the last call, in any order, each identified by a
// substring.
func (p *postOffice) want(t *testing.T, parts ...string) {
	t.Helper()
	synctest.Wait()
	p.mutex.Lock()
	defer p.mutex.Unlock()
	all, ok := strings.Join(p.got, "\n"), len(p.got) == len(parts)
	for _, part := range parts {
		ok = ok && strings.Contains(all, part)
	}
	p.got = nil
	if !ok {
		t.Errorf("got\n%s\nwant %q", all, parts)
	}
}

var errDown = errors.New("down")

func TestOldMessageDoesNotBlockANewOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := &postOffice{errs: map[string]error{"schedule": errDown}}
		n, stop := start(t, p.options(t))
		defer stop()
		n.Update(report(t, []string{"0s", "fail=hot:1"}))
		n.Update(report(t, []string{"1s", "fail=hot:1", "quorum=critical"}))
		time.Sleep(5 * time.Minute)
		n.Update(report(t, []string{"5m", "fail=hot:1", "quorum=critical"}))
		p.want(t, "a: swarmdr m1: critical: the sentence of critical !", "b: swarmdr m1: critical")
		p.repair()
		time.Sleep(time.Hour)
		p.want(t, "a: delayed: swarmdr m1: the schedule hot fails", "b: delayed: ")
	})
}

func TestAlarmNeverFollowsItsAllClear(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := &postOffice{errs: map[string]error{"b: ": errDown}}
		n, stop := start(t, p.options(t))
		defer stop()
		n.Update(report(t, []string{"0s", "fail=hot:1"}))
		p.want(t, "a: swarmdr m1: the schedule hot fails")
		p.repair()
		n.Update(report(t, []string{"1s", "runs=hot"}))
		time.Sleep(time.Hour)
		p.want(t, "a: swarmdr m1: resolved", "b: swarmdr m1: resolved")
	})
}

func TestRefusalIsReportedAndNotRetried(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := &postOffice{errs: map[string]error{"b: ": notify.ErrRefused}}
		n, stop := start(t, p.options(t))
		defer stop()
		n.Update(report(t, []string{"0s", "fail=hot:1", "fail=cold:1"}))
		time.Sleep(time.Hour)
		p.want(t, "a: swarmdr m1: the schedule hot", "a: swarmdr m1: the schedule cold", "a: swarmdr m1: notifications cannot be delivered to ntfy b")
		if got := fmt.Sprint(p.attempts, n.Failing()); got != "5 [ntfy b: a permanent refusal]" {
			t.Errorf("attempts and failures: %s", got)
		}
		p.repair()
		n.Update(report(t, []string{"1s", "runs=hot", "fail=cold:1"}))
		p.want(t, "a: swarmdr m1: resolved", "b: swarmdr m1: resolved")
		if got := n.Failing(); len(got) != 0 {
			t.Errorf("still failing: %q", got)
		}
	})
}

func TestLastingFailureIsReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := &postOffice{errs: map[string]error{"b: ": errDown}}
		n, stop := start(t, p.options(t))
		defer stop()
		n.Update(report(t, []string{"0s", "fail=hot:1"}))
		time.Sleep(14 * time.Minute)
		p.want(t, "a: swarmdr m1: the schedule hot fails")
		time.Sleep(5 * time.Hour)
		p.want(t, "a: swarmdr m1: notifications cannot be delivered to ntfy b")
	})
}

func TestRestartKeepsWhatARecipientLacks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := &postOffice{errs: map[string]error{"b: ": errDown, "cold": errDown}}
		n, stop := start(t, p.options(t))
		n.Update(report(t, []string{"0s", "fail=hot:1", "fail=cold:1"}))
		p.want(t, "a: swarmdr m1: the schedule hot fails")
		stop()
		p.repair()
		n, stop = start(t, p.options(t))
		defer stop()
		p.want(t, "b: swarmdr m1: the schedule hot fails")
		n.Update(report(t, []string{"1s", "fail=hot:1", "fail=cold:1"}))
		p.want(t, "a: swarmdr m1: the schedule cold", "b: swarmdr m1: the schedule cold")
	})
}

func TestStateOfTheRelease(t *testing.T) {
	const state = `{"conditions": {
		"failing hot": {"since": "2026-03-01T11:00:00Z", "seen": "2026-03-01T11:00:00Z", "told": "2026-03-01T11:00:00Z", "delivered": true},
		"failing cold": {"since": "2026-03-01T11:00:00Z", "seen": "2026-03-01T11:00:00Z", "told": "0001-01-01T00:00:00Z", "delivered": false}
	}, "pinged": {}}`
	synctest.Test(t, func(t *testing.T) {
		p := &postOffice{}
		require.NoError(t, json.Unmarshal([]byte(state), &p.saved))
		n, stop := start(t, p.options(t))
		defer stop()
		n.Update(report(t, []string{"0s", "fail=hot:1", "fail=cold:1"}))
		p.want(t, "a: swarmdr m1: the schedule cold", "b: swarmdr m1: the schedule cold")
	})
}

func TestRefusedPingIsReported(t *testing.T) {
	var requests atomic.Int32
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		requests.Add(1)
		http.NotFound(w, r)
	}))
	t.Cleanup(s.Close)
	texts := make(chan string, 10)
	n, stop := start(t, notify.Options{
		Pings: []notify.Ping{ping(t, s.URL)}, Targets: []notify.Target{target(t, "ntfy://a/x")},
		Deliver: func(_ context.Context, _ notify.Target, m notify.Message) error { texts <- m.Text; return nil },
	})
	defer stop()
	n.Update(succeeded(1))
	if text := receive(t, texts); !strings.HasPrefix(text, "ping of nightly to 127.0.0.1: it answered 404") || requests.Load() != 1 {
		t.Errorf("after %d requests: %s", requests.Load(), text)
	}
}
