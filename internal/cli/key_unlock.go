package cli

import (
	"cmp"
	"context"
	"time"

	"github.com/spf13/cobra"

	"github.com/swarmdr/swarmdr/internal/cluster/keyring"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/keys"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
)

type keyUnlockOptions struct {
	hostOptions
	keyManagerOptions
	outputOptions
	// source is not the kit of hostOptions, which would need the stores.
	source  kitOptions
	timeout time.Duration
}

func newKeyUnlockCommand(s *terminal.Streams) *cobra.Command {
	o := keyUnlockOptions{}
	o.checksReplacement = true
	c := &cobra.Command{
		Use:   "unlock",
		Short: "Unlock all managers that are locked",
		Long: `Send the unlock key to this manager and those named with --manager, all at once,
and report each result. --lab unlocks all managers of a lab. A manager that is not
locked is left alone.

By default a manager has the key only in memory. After its reboot, pass the recovery kit,
or name that manager with --manager on one that still runs.

Name enough managers for a quorum, because an unlocked dockerd does not answer until
there is a leader. This command stops waiting after --timeout, but dockerd keeps
waiting, and accepts no other swarm request until the other managers are up or it is
killed.

A manager that was down when the key was rotated is locked with the older key.

If one of the hosts was replaced or removed, the command unlocks none: see "swarmdr status"
on that host. It can check another host only through an ssh:// address, and warns otherwise.
` + exitHelp,
		Example: `  swarmdr key unlock --kit swarmdr-kit.txt
  swarmdr key unlock --manager m2=ssh://root@10.0.0.2 --manager m3=ssh://root@10.0.0.3
  swarmdr key unlock --lab /var/lib/swarmdr/lab --unlock-key-file /var/lib/swarmdr/lab/unlock.key`,
		Args: cobra.NoArgs,
		RunE: o.hostRun(s, o.Validate, func(ctx context.Context, h *host.Host, _ []string) error {
			outcomes, err := keys.Unlock(ctx, h, o.source.kit(s), o.managers(), o.timeout)
			if outcomes == nil {
				return err
			}
			return cmp.Or(o.print(s, outcomes), err)
		}),
	}
	o.hostOptions.AddFlags(c, withEngine|withKey)
	o.source.addKitFlags(c)
	c.MarkFlagsMutuallyExclusive("kit", "unlock-key-file", "unlock-key-command")
	addFlags(c, &o.keyManagerOptions, &o.outputOptions)
	durationVar(c.Flags(), &o.timeout, "timeout", time.Minute, "how long to wait for the managers")
	return c
}

func (o *keyUnlockOptions) Validate() error {
	if o.timeout <= 0 {
		return usagef("--timeout %s: must be greater than 0", o.timeout)
	}
	return o.outputOptions.Validate()
}

type jsonUnlocked struct {
	Name  string `json:"name"`
	Host  string `json:"host"`
	State string `json:"state"`
	Error string `json:"error,omitempty"`
}

func (o *keyUnlockOptions) print(s *terminal.Streams, outcomes []keyring.Outcome) error {
	rows := []jsonUnlocked{}
	for _, out := range outcomes {
		row := jsonUnlocked{Name: out.Name, Host: out.Host, State: out.State}
		if out.Err != nil {
			row.Error = out.Err.Error()
		}
		rows = append(rows, row)
	}
	if o.json() {
		return terminal.WriteJSON(s.Out, rows)
	}
	t := terminal.NewTable(s.Out, "MANAGER", "STATE", "DOCKER HOST", "")
	for _, row := range rows {
		name := row.Name
		if name == "" {
			name = "this manager"
		}
		t.Row(name, row.State, row.Host, row.Error)
	}
	return t.Flush()
}
