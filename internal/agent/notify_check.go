package agent

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/rpc"
	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/report/notify"
	"github.com/swarmdr/swarmdr/internal/sys/await"
)

// This file has both sides of `swarmdr notify test`. The agent sends the tests, because its
// environment and its sandbox differ from those of a shell.

// Errors of CheckNotifications.
var (
	ErrTargetsUnreadable = errors.New("the agent cannot read its notification URLs")
	ErrTargetsNotLoaded  = errors.New("the agent has not loaded these notification settings, so its alarms do not use them")
	ErrNoAlarms          = errors.New("the agent of this host is not running, so it sends no alarms")
)

// reloadWait allows for a reload that is under way: `systemctl reload` only sends a signal.
const reloadWait = 5 * time.Second

var _ rpc.NotifyTester = (*Agent)(nil)

// TestNotify implements rpc.NotifyTester. It reads the targets as a reload would, and changes nothing.
func (a *Agent) TestNotify(ctx context.Context, r rpc.NotifyTestRequest) (result rpc.NotifyTestResult, err error) {
	options := a.host().Options()
	if !isSameFile(r.ConfigPath, options.ConfigPath()) && !isSameFile(r.ConfigPath, a.path(ConfigCopy)) {
		return rpc.NotifyTestResult{OtherConfig: options.ConfigPath()}, nil
	}
	cfg := config.Config{Notify: config.Notify{URLs: r.URLs}}
	isConfigured := len(r.URLs) == 0
	if isConfigured {
		if cfg, err = config.Load(options.ConfigPath()); err != nil {
			return result, err
		}
	}
	targets, pings, err := notify.ReadTargets(ctx, cfg.Notify)
	if err != nil {
		return rpc.NotifyTestResult{Unreadable: err.Error()}, ctx.Err()
	}
	if len(targets)+len(pings) == 0 {
		return result, nil
	}
	tests, err := notify.SendTests(ctx, a.program.deliver(), targets, pings)
	for _, t := range tests {
		result.Deliveries = append(result.Deliveries, rpc.Delivery{Target: t.Target, Error: t.Error})
	}
	if isConfigured {
		tested := notify.Fingerprint(targets, pings, kinds(&cfg))
		ctx, cancel := context.WithTimeout(ctx, reloadWait)
		defer cancel()
		result.NeedsReload = await.Done(ctx, func() (bool, error) { return a.notifier.uses(tested), nil }) != nil
	}
	return result, err
}

func isSameFile(a, b string) bool {
	one, oneErr := os.Stat(a)
	other, otherErr := os.Stat(b)
	return a == b || (oneErr == nil && otherErr == nil && os.SameFile(one, other))
}

// NotifyCheck is the result of CheckNotifications.
type NotifyCheck struct {
	Tests []notify.TestResult
	// WithoutAgent explains why this process has sent the tests itself.
	WithoutAgent string
}

// CheckNotifications has the agent send a test to each configured target, or to the URLs in urlsFile. If no agent
// can, this process sends them. The result is valid with ErrTargetsNotLoaded and ErrNoAlarms too.
func CheckNotifications(ctx context.Context, h *host.Host, urlsFile string) (c NotifyCheck, err error) {
	cfg := h.Config.Notify
	var r rpc.NotifyTestRequest
	if urlsFile != "" { // the sandbox may hide the file
		if r.URLs, err = (&config.Notify{URLsFile: urlsFile}).ReadURLs(ctx); err != nil {
			return c, host.UsageError{Err: err}
		}
		cfg = config.Notify{URLs: r.URLs}
	}
	if !cfg.IsSet() {
		return c, notify.ErrNoTargets
	}
	if r.ConfigPath, err = filepath.Abs(h.Options().ConfigPath()); err != nil {
		return c, err
	}
	socket := rpc.OpenSocket(h.Config.Agent.Socket)
	defer socket.Close()
	result, err := socket.TestNotify(ctx, r)
	isStopped := false
	switch {
	case errors.Is(err, rpc.ErrNoAgent):
		c.WithoutAgent = "No agent is running on this host."
		_, missing := os.Stat(filepath.Join(h.Config.StateDir, ConfigCopy))
		isStopped = missing == nil && urlsFile == "" && h.Config.Agent.Socket != ""
	case errors.Is(err, fs.ErrPermission) && os.Geteuid() != 0:
		c.WithoutAgent = "Only root can ask the agent. Repeat the test with sudo."
	case err != nil:
		return c, err
	case result.OtherConfig != "":
		c.WithoutAgent = "The agent uses another configuration, " + result.OtherConfig + "."
	default:
		c.Tests, err = testsOfAgent(ctx, cfg, result)
		return c, err
	}
	if c.Tests, err = sendOwnTests(ctx, cfg); err == nil && isStopped {
		err = ErrNoAlarms
	}
	return c, err
}

func testsOfAgent(ctx context.Context, cfg config.Notify, result rpc.NotifyTestResult) (tests []notify.TestResult, err error) {
	if result.Unreadable != "" {
		if _, _, err := notify.ReadTargets(ctx, cfg); err != nil && err.Error() == result.Unreadable {
			return nil, err // the sandbox is not the cause
		}
		return nil, fmt.Errorf("%w: %s", ErrTargetsUnreadable, result.Unreadable)
	}
	for _, d := range result.Deliveries {
		tests = append(tests, notify.TestResult{Target: d.Target, Taken: d.Error == "", Error: d.Error, ByAgent: true})
	}
	switch {
	case len(tests) == 0:
		return nil, notify.ErrNoTargets
	case result.NeedsReload:
		return tests, ErrTargetsNotLoaded
	}
	return tests, nil
}

func sendOwnTests(ctx context.Context, cfg config.Notify) ([]notify.TestResult, error) {
	targets, pings, err := notify.ReadTargets(ctx, cfg)
	if err != nil {
		return nil, err
	}
	self, err := ownProgram()
	if err != nil {
		return nil, err
	}
	return notify.SendTests(ctx, self.deliver(), targets, pings)
}
