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
// errors identify them by position. After an error, it still returns all that are usable.
func ReadTargets(ctx context.Context, cfg config.Notify) (targets []Target, pings []Ping, failed error) {
	urls, err := cfg.ReadURLs(ctx)
	if err != nil {
		failed = host.UsageError{Err: err}
	}
	var wrong errlist.List
	for i, url := range urls {
		t, err := ParseTarget(url)
		if err != nil {
			wrong.Add(fmt.Errorf("notification URL %d: %w", i+1, err))
			continue
		}
		targets = append(targets, t.Recipients()...)
	}
	failed = errors.Join(failed, wrong.Err())

	for _, h := range cfg.Heartbeats {
		p, err := ReadPing(h)
		if err != nil {
			failed = errors.Join(failed, err)
			continue
		}
		pings = append(pings, p)
	}
	return targets, pings, failed
}

// ReadPing reads the URL of a heartbeat.
func ReadPing(h config.Heartbeat) (Ping, error) {
	url, err := h.ReadURL()
	if err != nil {
		return Ping{}, host.UsageError{Err: err}
	}
	p, err := ParsePing(h.Schedule, url)
	if err != nil {
		return Ping{}, fmt.Errorf("heartbeat of schedule %s: %w", h.Schedule, err)
	}
	return p, nil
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
