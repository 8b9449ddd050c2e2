package notify_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swarmdr/swarmdr/internal/report/notify"
)

// recorder is a fake target that records its messages at once.
type recorder struct {
	mutex  sync.Mutex
	titles []string
	texts  []string
	err    error
}

func (r *recorder) deliver(_ context.Context, _ notify.Target, m notify.Message) error {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	if r.err != nil {
		return r.err
	}
	r.titles, r.texts = append(r.titles, m.Title), append(r.texts, m.Text)
	return nil
}

func (r *recorder) messages() []string {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	titles := r.titles
	r.titles = nil
	return titles
}

func (r *recorder) fail(err error) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	r.err = err
}

func quiet() *slog.Logger { return slog.New(slog.NewTextHandler(io.Discard, nil)) }

// start runs a notifier in a synctest bubble. Call the returned function to stop it.
func start(t *testing.T, o notify.Options) (*notify.Notifier, func()) {
	t.Helper()
	if o.Log == nil {
		o.Log = quiet()
	}
	n := notify.New(o)
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() {
		n.Run(ctx)
		close(done)
	}()
	return n, func() {
		cancel()
		<-done
	}
}

// TestRetries checks that a target that fails for hours gets the message in the
// end, once, and that the agent never waits. The errors come from a fake.
func TestRetries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		to := &recorder{err: errors.New("refused")}
		n, stop := start(t, notify.Options{Targets: []notify.Target{target(t, "ntfy://127.0.0.1/x")}, Deliver: to.deliver})
		begin := time.Now()
		for i := range 10_000 {
			n.Update(report(t, []string{fmt.Sprint(i, "s"), "fail=hot:1"}))
		}
		if took := time.Since(begin); took != 0 {
			t.Errorf("looks took %s", took)
		}
		time.Sleep(3 * time.Hour)
		to.fail(nil)
		time.Sleep(11 * time.Minute)
		if titles := to.messages(); len(titles) != 1 {
			t.Errorf("sent %q", titles)
		}
		stop()
	})
}

// TestQueueIsBounded checks that a full queue keeps the lost quorum and the newest messages.
func TestQueueIsBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		to := &recorder{err: errors.New("refused")}
		n, stop := start(t, notify.Options{Targets: []notify.Target{target(t, "ntfy://127.0.0.1/x")}, Deliver: to.deliver})
		n.Update(report(t, []string{"0s", "quorum=critical"}))
		n.Update(report(t, []string{"59s", "quorum=critical"}))
		for i := range 500 { // an unknown quorum neither ends that alarm nor accounts for a missed slot
			n.Update(report(t, []string{fmt.Sprint(60+2*i, "s"), "quorum=unknown", fmt.Sprintf("missed=s%d:1", i)}))
			n.Update(report(t, []string{fmt.Sprint(61+2*i, "s"), "quorum=unknown", fmt.Sprint("runs=s", i)}))
		}
		to.fail(nil)
		time.Sleep(time.Hour)
		titles := to.messages()
		all := strings.Join(titles, "\n")
		if len(titles) < 60 || len(titles) > 66 || !strings.Contains(all, "s499 ran") || !strings.Contains(all, "critical") {
			t.Errorf("%d messages: %s", len(titles), all)
		}
		stop()
	})
}

// TestGivesUp checks that a message is dropped after a day, and the next one is
// sent.
func TestGivesUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		to := &recorder{err: errors.New("refused")}
		var log strings.Builder
		n, stop := start(t, notify.Options{
			Targets: []notify.Target{target(t, "ntfy://127.0.0.1/"+canary)}, Deliver: to.deliver, Log: slog.New(slog.NewTextHandler(&log, nil)),
		})
		n.Update(report(t, []string{"0s", "fail=hot:1"}))
		time.Sleep(25 * time.Hour)
		to.fail(nil)
		n.Update(report(t, []string{"1s", "runs=hot"}))
		synctest.Wait()
		if titles := to.messages(); len(titles) != 1 || !strings.Contains(titles[0], "resolved") {
			t.Errorf("sent %q", titles)
		}
		stop()
		if !strings.Contains(log.String(), "notification abandoned") || strings.Contains(log.String(), canary) {
			t.Errorf("log: %s", log.String())
		}
	})
}

// TestHostileTexts uses names and errors from untrusted nodes.
func TestHostileTexts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		to := &recorder{}
		n, stop := start(t, notify.Options{Targets: []notify.Target{target(t, "ntfy://127.0.0.1/x")}, Deliver: to.deliver})
		r := report(t, []string{"0s", "fail=a\r\nBcc:x@example.org:1"})
		r.Schedules[0].Name = "a\r\nBcc: x@example.org\x1b[2J\xff"
		r.Schedules[0].Failures, r.Schedules[0].Last.Error = 1, strings.Repeat("ä", 1<<20)
		n.Update(r)
		synctest.Wait()
		stop()
		if len(to.titles) != 1 || strings.ContainsAny(to.titles[0], "\r\n\x1b") || len(to.titles[0]) > 140 || len(to.texts[0]) > 2000 {
			t.Errorf("%q", to.titles)
		}
		if !strings.Contains(to.texts[0], "\nRunbook: backup-failing\n") {
			t.Errorf("%q", to.texts[0])
		}
	})
}

// The command that fails decides which runbook is named.
func TestRunbookOfASchedule(t *testing.T) {
	for command, want := range map[string]string{
		"backup --mode hot": "backup-failing",
		"drill":             "rehearsal",
		"snapshot verify --all --sample 10% --mark": "snapshot-bad",
		"snapshot expire --delete":                  "backup-failing",
	} {
		synctest.Test(t, func(t *testing.T) {
			to := &recorder{}
			n, stop := start(t, notify.Options{Targets: []notify.Target{target(t, "ntfy://127.0.0.1/x")}, Deliver: to.deliver})
			r := report(t, []string{"0s", "fail=daily:1"})
			r.Schedules[0].Command = command
			r.Schedules[0].Last.Exit = 5 // something is damaged
			n.Update(r)
			synctest.Wait()
			stop()
			if len(to.texts) != 1 || !strings.Contains(to.texts[0], "\nRunbook: "+want+"\n") {
				t.Errorf("%s: %q", command, to.texts)
			}
		})
	}
}
