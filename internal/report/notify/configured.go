package notify

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/sys/errlist"
)

// ErrNoTargets is returned by SendTests if there is no URL to send to.
var ErrNoTargets = errors.New("no notifications are configured")

// ReadTargets returns a target for each recipient of the configured URLs. They are secret, so
// errors identify them by position.
func ReadTargets(ctx context.Context, cfg config.Notify) ([]Target, []Ping, error) {
	urls, err := cfg.ReadURLs(ctx)
	if err != nil {
		return nil, nil, host.UsageError{Err: err}
	}
	var targets []Target
	for i, url := range urls {
		t, err := ParseTarget(url)
		if err != nil {
			return nil, nil, fmt.Errorf("notification URL %d: %w", i+1, err)
		}
		targets = append(targets, t.Recipients()...)
	}
	var pings []Ping
	for _, h := range cfg.Heartbeats {
		url, err := h.ReadURL()
		if err != nil {
			return nil, nil, host.UsageError{Err: err}
		}
		p, err := ParsePing(h.Schedule, url)
		if err != nil {
			return nil, nil, fmt.Errorf("heartbeat of schedule %s: %w", h.Schedule, err)
		}
		pings = append(pings, p)
	}
	return targets, pings, nil
}

// TestResult reports whether a target or a heartbeat accepted a test.
type TestResult struct {
	Target string `json:"target"`
	Taken  bool   `json:"taken"`
	Error  string `json:"error,omitempty"`
	// ByAgent is false if the command has sent the test itself, which shows nothing about the agent's environment.
	ByAgent bool `json:"by_agent"`
}

// Fingerprint changes with the URLs and the kinds of messages. It is as secret as the URLs.
func Fingerprint(targets []Target, pings []Ping, on []Kind) [sha256.Size]byte {
	text := fmt.Appendln(nil, on)
	for _, t := range targets {
		text = fmt.Appendln(text, t.url())
	}
	for _, p := range pings {
		text = fmt.Appendln(text, p.schedule, p.url())
	}
	return sha256.Sum256(text)
}

// SendTests sends a test message to each target, and pings each heartbeat. A failed delivery is a
// result, not an error.
func SendTests(ctx context.Context, deliver Deliver, targets []Target, pings []Ping) ([]TestResult, error) {
	if len(targets)+len(pings) == 0 {
		return nil, ErrNoTargets
	}
	hostname, err := os.Hostname()
	if err != nil {
		return nil, fmt.Errorf("get the host name: %w", err)
	}
	var all []TestResult
	add := func(name string, err error) {
		all = append(all, TestResult{Target: name, Taken: err == nil, Error: errlist.Text(err)})
	}
	for _, t := range targets {
		add(t.String(), deliver(ctx, t, Test(hostname, time.Now())))
	}
	for _, p := range pings {
		add(p.String(), p.Send(ctx))
	}
	return all, ctx.Err()
}
