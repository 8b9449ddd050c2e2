package cli

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"
	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/report/logview"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

type undeleteOptions struct {
	sourceOptions
	outputOptions
	vouchOptions
	at, token  string
	stack      string
	again      string // see flagsAgain
	selection  recovery.Selection
	otherSwarm bool
}

func newRecoverUndeleteCommand(s *terminal.Streams) *cobra.Command {
	o := undeleteOptions{}
	c := &cobra.Command{
		Use:   "undelete",
		Short: "Put removed secrets, configs, networks and services back into the running swarm",
		Long: `Use the API of the running swarm to recreate removed objects from a snapshot or an
earlier moment of a log: networks, secrets, configs, then the services that refer
to them, using their new ids. Services bring with them what they refer to. Nothing
else is touched: existing objects are left alone, and another object of the same
name is never overwritten. Jobs would run again: they come back only if --service
names them.

Without --confirm nothing is done: it prints what it would create, in order, what
is left alone, what cannot come back and why, and a token. Objects are matched by
name: a second run creates nothing, and the same command resumes an interrupted
run.

The API never reveals a secret's content, so swarmdr reads this manager's log to
compare secrets of the same name.

` + momentHelp + `
` + shippedHelp + exitHelp,
		Example: `  swarmdr recover undelete --stack shop --at "2026-11-21 14:02"
  swarmdr recover undelete --secret db-pass --snapshot latest -i /root/identity.txt
  swarmdr recover undelete --all-missing --at 4711 --confirm k3jx7wq2ma`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			o.again = flagsAgain(c, c)
			return runRecoverUndelete(c.Context(), s, &o)
		},
	}
	o.AddFlags(c)
	return c
}

func (o *undeleteOptions) AddFlags(c *cobra.Command) {
	o.sourceOptions.AddFlags(c)
	o.outputOptions.AddFlags(c)
	o.vouchOptions.AddFlags(c)
	f := c.Flags()
	f.StringVar(&o.at, "at", "", "the state at this `INDEX|TIME` (default: the end of the log)")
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
		return usagef("nothing is selected: give --secret, --config-object, --network, --service, --stack, --all-secrets or --all-missing")
	}
	return o.outputOptions.Validate()
}

func runRecoverUndelete(ctx context.Context, s *terminal.Streams, o *undeleteOptions) error {
	if err := o.Validate(); err != nil {
		return err
	}
	cfg, err := o.Load()
	if err != nil {
		return err
	}
	state, err := o.state(ctx, s, cfg)
	if err != nil {
		return err
	}
	client, err := engine.Connect(o.dockerHostOptions.Resolve(cfg), engine.Options{})
	if err != nil {
		return err
	}
	defer client.Close()
	contents := livingSecrets{options: o.sourceOptions}
	contents.options.dir, contents.options.snapshot = "", ""
	return o.undelete(ctx, s, recovery.UndeleteOptions{
		State: state, Select: o.selection, OtherSwarm: o.otherSwarm,
		Living: engine.Living{Client: client, SecretData: contents.data},
	})
}

// state replays the source up to the moment of --at.
func (o *undeleteOptions) state(ctx context.Context, s *terminal.Streams, cfg config.Config) (*raftlog.State, error) {
	at, err := parseMoment(o.at, time.Now())
	if err != nil {
		return nil, err
	}
	reading := logOptions{sourceOptions: o.sourceOptions, outputOptions: o.outputOptions}
	reading.anyDelta = o.anySigner
	src, log, err := reading.openLog(ctx, at)
	if err != nil {
		return nil, err
	}
	if opened, ok := src.FS.(*host.OpenedSnapshot); ok {
		if err := o.vouchOptions.check(ctx, cfg, opened, src.Key); err != nil {
			return nil, closeAfter(src, err)
		}
	}
	through, err := at.resolve(log)
	if err != nil {
		return nil, closeAfter(src, err)
	}
	logview.WarnOfDamage(s, log)
	state, err := log.State(raftlog.StateOptions{Through: through})
	return state, closeAfter(src, err)
}

func (o *undeleteOptions) undelete(ctx context.Context, s *terminal.Streams, u recovery.UndeleteOptions) error {
	var answer *recovery.Undelete
	var err error
	if o.token == "" {
		answer, err = recovery.NewUndelete(ctx, u)
	} else {
		answer, err = recovery.RunUndelete(ctx, o.token, u, func(text string) { fmt.Fprintln(s.Err, text) })
	}
	if errors.Is(err, recovery.ErrEvidenceChanged) {
		return hinted{err, "run it again without --confirm: it shows what would come back now, and the token"}
	}
	if answer == nil {
		return err
	}
	return errors.Join(o.print(s, answer), err, answer.Refused())
}

func (o *undeleteOptions) print(s *terminal.Streams, u *recovery.Undelete) error {
	if o.json() {
		return terminal.WriteJSON(s.Out, u)
	}
	return printUndelete(s.Out, u, o.token != "", o.again)
}
