package cli

import (
	"context"
	"errors"
	"slices"

	"github.com/spf13/cobra"

	"github.com/swarmdr/swarmdr/internal/agent"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/setup"
	"github.com/swarmdr/swarmdr/internal/report/notify"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
)

// newNotifyCommand includes the hidden command that the agent starts for each message.
func newNotifyCommand(s *terminal.Streams) *cobra.Command {
	return group("notify", "Test notifications", newNotifyTestCommand(s), newNotifyDeliverCommand(s))
}

type notifyTestOptions struct {
	hostOptions
	outputOptions
	urlsFile string
}

func newNotifyTestCommand(s *terminal.Streams) *cobra.Command {
	o := notifyTestOptions{}
	c := &cobra.Command{
		Use:   "test",
		Short: "Send a test message to every notification target",
		Long: `Send a test message to each configured target, and ping each heartbeat. URLs contain
passwords, so a target is shown only by its scheme and, for a server, its host. Each
recipient of a URL gets its own message and its own line.

The agent of this host sends the messages, with its own environment and sandbox. Without
an agent, this command sends them, and prints a warning. In JSON, by_agent is then false.

Exit codes:
  0    all messages were delivered
  1    a delivery failed, or the agent is stopped or needs a reload
  2    invalid usage or configuration, or no target is configured
  130  interrupted
`,
		Example: `  swarmdr notify test
  swarmdr notify test --urls-file /root/new-urls`,
		Args: cobra.NoArgs,
		RunE: o.hostRun(s, o.Validate, func(ctx context.Context, h *host.Host, _ []string) error {
			return runNotifyTest(ctx, s, h, &o)
		}),
	}
	o.hostOptions.AddFlags(c, configOnly)
	o.outputOptions.AddFlags(c)
	c.Flags().StringVar(&o.urlsFile, "urls-file", "", "`FILE` with other URLs, one per line, to test before they are configured")
	return c
}

func runNotifyTest(ctx context.Context, s *terminal.Streams, h *host.Host, o *notifyTestOptions) error {
	check, err := agent.CheckNotifications(ctx, h, o.urlsFile)
	if len(check.Tests) == 0 || errors.Is(err, context.Canceled) {
		return err
	}
	if err := printNotifyTests(s, check.Tests, o.json()); err != nil {
		return err
	}
	byAgent := check.WithoutAgent == ""
	if !byAgent && !o.json() {
		h.Noticef("warning: this command sent the test itself, so the agent's alarms are untested. %s", check.WithoutAgent)
	}
	if !slices.ContainsFunc(check.Tests, func(r notify.TestResult) bool { return !r.Taken }) {
		return err
	}
	if !byAgent {
		return exitStatus{exitFailed}
	}
	if advice := setup.EnvironmentAdvice(ctx); advice != "" {
		return hinted{errors.New("the agent could not deliver every test message"), advice}
	}
	return exitStatus{exitFailed}
}

func printNotifyTests(s *terminal.Streams, all []notify.TestResult, asJSON bool) error {
	if asJSON {
		return terminal.WriteJSON(s.Out, all)
	}
	t := terminal.NewTable(s.Out, "TARGET", "RESULT")
	for _, one := range all {
		result := "delivered"
		if !one.Taken {
			result = one.Error
		}
		t.Row(one.Target, result)
	}
	return t.Flush()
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
