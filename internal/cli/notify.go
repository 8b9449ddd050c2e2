package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/spf13/cobra"
	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/report/notify"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
)

// errNoTargets means that `notify test` has no URL to send to.
var errNoTargets = errors.New("no notifications are configured")

// newNotifyCommand includes the hidden command that the agent starts for each message.
func newNotifyCommand(s *terminal.Streams) *cobra.Command {
	return group("notify", "Try out notifications", newNotifyTestCommand(s), newNotifyDeliverCommand(s))
}

type notifyTestOptions struct {
	configOptions
	outputOptions
	urlsFile string
}

func newNotifyTestCommand(s *terminal.Streams) *cobra.Command {
	o := notifyTestOptions{}
	c := &cobra.Command{
		Use:   "test",
		Short: "Send a test message to everybody who is notified",
		Long: `Send a test message to each target of the configuration, and ping each heartbeat.
URLs hold passwords: a target is named by its scheme and, where that is a server,
its host.

Exit codes:
  0    all have taken it
  1    one or more have not
  2    bad usage or bad configuration, or nobody is configured
  130  interrupted
`,
		Example: `  swarmdr notify test
  swarmdr notify test --urls-file /root/new-urls`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error { return runNotifyTest(c.Context(), s, &o) },
	}
	o.configOptions.AddFlags(c)
	o.outputOptions.AddFlags(c)
	c.Flags().StringVar(&o.urlsFile, "urls-file", "", "`FILE` with other URLs, one a line, to try before they are configured")
	return c
}

type sent struct {
	Target string `json:"target"`
	Taken  bool   `json:"taken"`
	Error  string `json:"error,omitempty"`
}

func runNotifyTest(ctx context.Context, s *terminal.Streams, o *notifyTestOptions) error {
	if err := o.Validate(); err != nil {
		return err
	}
	cfg, err := o.Load()
	if err != nil {
		return err
	}
	if o.urlsFile != "" {
		cfg.Notify = config.Notify{URLsFile: o.urlsFile}
	}
	targets, pings, err := notifyTargets(ctx, cfg)
	if err != nil {
		return err
	}
	if len(targets)+len(pings) == 0 {
		return errNoTargets
	}
	all, err := sendTests(ctx, targets, pings)
	if err != nil {
		return err
	}
	return errors.Join(printSent(s, all, o.json()), failedAny(all))
}

// notifyTargets reads all configured URLs. They are secret, so errors identify them by
// position.
func notifyTargets(ctx context.Context, cfg config.Config) ([]notify.Target, []notify.Ping, error) {
	urls, err := cfg.Notify.ReadURLs(ctx)
	if err != nil {
		return nil, nil, host.UsageError{Err: err}
	}
	var targets []notify.Target
	for i, url := range urls {
		t, err := notify.ParseTarget(url)
		if err != nil {
			return nil, nil, fmt.Errorf("notification URL %d: %w", i+1, err)
		}
		targets = append(targets, t)
	}
	var pings []notify.Ping
	for _, h := range cfg.Notify.Heartbeats {
		url, err := h.ReadURL()
		if err != nil {
			return nil, nil, host.UsageError{Err: err}
		}
		p, err := notify.ParsePing(h.Schedule, "", url)
		if err != nil {
			return nil, nil, fmt.Errorf("heartbeat of schedule %s: %w", h.Schedule, err)
		}
		pings = append(pings, p)
	}
	return targets, pings, nil
}

// notifyChild delivers a message in a process of its own.
func notifyChild() (notify.Deliver, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, fmt.Errorf("find own program: %w", err)
	}
	return notify.Child(self, "notify", "deliver"), nil
}

func sendTests(ctx context.Context, targets []notify.Target, pings []notify.Ping) ([]sent, error) {
	deliver, err := notifyChild()
	if err != nil {
		return nil, err
	}
	host, err := os.Hostname()
	if err != nil {
		return nil, fmt.Errorf("name this host: %w", err)
	}
	var all []sent
	note := func(name string, err error) {
		done := sent{Target: name, Taken: err == nil}
		if err != nil {
			done.Error = err.Error()
		}
		all = append(all, done)
	}
	for _, t := range targets {
		note(t.String(), deliver(ctx, t, notify.Test(host, time.Now())))
	}
	for _, p := range pings {
		note(p.String(), p.Send(ctx))
	}
	return all, ctx.Err()
}

func printSent(s *terminal.Streams, all []sent, asJSON bool) error {
	if asJSON {
		return terminal.WriteJSON(s.Out, all)
	}
	t := terminal.NewTable(s.Out, "TARGET", "RESULT")
	for _, one := range all {
		result := "taken"
		if !one.Taken {
			result = one.Error
		}
		t.Row(one.Target, result)
	}
	return t.Flush()
}

func failedAny(all []sent) error {
	for _, one := range all {
		if !one.Taken {
			return exitStatus{exitFailed}
		}
	}
	return nil
}

// newNotifyDeliverCommand reads one message and its URL from stdin.
func newNotifyDeliverCommand(s *terminal.Streams) *cobra.Command {
	return &cobra.Command{
		Use:    "deliver",
		Short:  "Deliver one message for the agent",
		Hidden: true,
		Args:   cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			if err := notify.Serve(s.In, s.Out); err != nil {
				return exitStatus{exitFailed}
			}
			return nil
		},
	}
}
