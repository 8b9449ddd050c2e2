package cli

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/undo"
	"github.com/swarmdr/swarmdr/internal/report/logview"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

type undeleteOptions struct {
	sourceOptions
	outputOptions
	anySignerOptions
	atOptions
	token      string
	stack      string
	selection  recovery.Selection
	otherSwarm bool
}

func newRecoverUndeleteCommand(s *terminal.Streams) *cobra.Command {
	o := undeleteOptions{}
	c := &cobra.Command{
		Use:   "undelete",
		Short: "Restore removed secrets, configs, networks and services to the running swarm",
		Long: `Recreate removed objects through the API of the running swarm, from a snapshot or an
earlier point in a log. Networks, secrets and configs are created first, then the
services that refer to them, using their new IDs. Selecting a service also selects
the objects that it refers to. Existing objects are not changed, and an object of the
same name is never overwritten. A recreated job runs again, so jobs are recreated only
if --service names them.

Without --confirm, nothing is changed. The command prints what it would create, in
order, what it skips, what it cannot restore and why, and a token. Objects are matched
by name, so a second run creates nothing, and the same command resumes an interrupted
run.

The plan names the nodes that had each service's local data, and the constraints that
match no node today. A service that could start without its data is created held: it
may run only on those nodes, and gets its own spec back when it runs there. If such a
node has left the swarm, or the tasks do not start, the service stays held until you
run "swarmdr services release". Volumes are looked up only on this host.

The API never reveals a secret's content, so swarmdr reads this manager's log to
compare secrets of the same name.

` + pointInTimeHelp + `
` + shippedHelp + furthestHelp + exitHelp + `  8    the objects are back, but a service stays held
`,
		Example: `  swarmdr recover undelete --stack shop --at "2026-11-21 14:02"
  swarmdr recover undelete --secret db-pass --snapshot latest --kit swarmdr-kit.txt
  swarmdr recover undelete --all-missing --at 4711 --confirm k3jx7wq2ma`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, args []string) error {
			return o.hostRun(s, o.Validate, func(ctx context.Context, h *host.Host, _ []string) error {
				return o.run(ctx, s, h, c)
			})(c, args)
		},
	}
	o.AddFlags(c)
	return c
}

func (o *undeleteOptions) AddFlags(c *cobra.Command) {
	addFlags(c, &o.sourceOptions, &o.outputOptions, &o.anySignerOptions, &o.atOptions)
	f := c.Flags()
	f.StringArrayVar(&o.selection.Secrets, "secret", nil, "`NAME` of a secret (repeatable)")
	f.StringArrayVar(&o.selection.Configs, "config-object", nil, "`NAME` of a config (repeatable)")
	f.StringArrayVar(&o.selection.Networks, "network", nil, "`NAME` of a network (repeatable)")
	f.StringArrayVar(&o.selection.Services, "service", nil, "`NAME` of a service (repeatable)")
	f.StringVar(&o.stack, "stack", "", "only objects of the stack of this `NAME`")
	f.BoolVar(&o.selection.AllMissing, "all-missing", false, "everything that the swarm no longer has")
	f.BoolVar(&o.selection.AllSecrets, "all-secrets", false, "all secrets that the swarm no longer has")
	f.BoolVar(&o.otherSwarm, "other-swarm", false, "continue even if the source belongs to a different swarm")
	f.StringVar(&o.token, "confirm", "", "`TOKEN` of the plan")
}

// Validate refuses an empty selection.
func (o *undeleteOptions) Validate() error {
	if o.stack != "" {
		o.selection.Stacks = []string{o.stack}
	}
	s := o.selection
	if len(s.Secrets)+len(s.Configs)+len(s.Networks)+len(s.Services)+len(s.Stacks) == 0 && !s.AllMissing && !s.AllSecrets {
		return usagef("nothing is selected: use --secret, --config-object, --network, --service, --stack, --all-secrets or --all-missing")
	}
	return o.outputOptions.Validate()
}

// run prints the flags of c in the command that confirms the plan.
func (o *undeleteOptions) run(ctx context.Context, s *terminal.Streams, h *host.Host, c *cobra.Command) error {
	source := o.sourceAt(o.at.PointInTime)
	source.AnySigner = o.anySigner
	u, err := undo.Undelete(ctx, h, undo.UndeleteOptions{
		Source: source, Select: o.selection, OtherSwarm: o.otherSwarm, Token: o.token,
		Opened: func(log *raftlog.Log) { logview.WarnOfDamage(s, log) },
	})
	if u == nil || errors.Is(err, recovery.ErrEvidenceChanged) {
		return withUndeleteHint(err)
	}
	if o.json() {
		return errors.Join(terminal.WriteJSON(s.Out, u), err, u.Refused())
	}
	pinFlag(c, "at", fmt.Sprint(u.Index))
	pinFlag(c, "store", u.Store)
	pinFlag(c, "timeline", u.Timeline) // the printed command has an index
	return errors.Join(printUndelete(s.Out, u.Undelete, o.token != "", repeatFlags(c, c)), err, u.Refused())
}

// withUndeleteHint replaces the hint of a recovery, which names `recover plan`.
func withUndeleteHint(err error) error {
	if errors.Is(err, recovery.ErrEvidenceChanged) {
		return hinted{err, "run the command again without --confirm to see the current plan and its token"}
	}
	return err
}
