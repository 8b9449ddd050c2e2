package notify

import (
	"context"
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
}

// SendTests sends a test message to each configured target, through `swarmdr notify deliver`,
// and pings each heartbeat. A failed delivery is a result, not an error.
func SendTests(ctx context.Context, cfg config.Notify) ([]TestResult, error) {
	targets, pings, err := ReadTargets(ctx, cfg)
	if err != nil {
		return nil, err
	}
	if len(targets)+len(pings) == 0 {
		return nil, ErrNoTargets
	}
	self, err := os.Executable()
	if err != nil {
		return nil, fmt.Errorf("find the swarmdr executable: %w", err)
	}
	hostname, err := os.Hostname()
	if err != nil {
		return nil, fmt.Errorf("get the host name: %w", err)
	}
	var all []TestResult
	add := func(name string, err error) {
		all = append(all, TestResult{Target: name, Taken: err == nil, Error: errlist.Text(err)})
	}
	deliver := Child(self, "notify", "deliver")
	for _, t := range targets {
		add(t.String(), deliver(ctx, t, Test(hostname, time.Now())))
	}
	for _, p := range pings {
		add(p.String(), p.Send(ctx))
	}
	return all, ctx.Err()
}
