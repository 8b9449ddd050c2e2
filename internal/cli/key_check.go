package cli

import (
	"cmp"
	"context"

	"github.com/spf13/cobra"

	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/keys"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// exitOlder is the exit code for a key that decrypts the source but is out of date.
const exitOlder = 3

type keyCheckOptions struct {
	sourceOptions
	outputOptions
}

func newKeyCheckCommand(s *terminal.Streams) *cobra.Command {
	o := keyCheckOptions{}
	c := &cobra.Command{
		Use:   "check",
		Short: "Check an unlock key against a manager or a snapshot",
		Long: `Check whether a manager's directory or a snapshot is locked, whether the unlock key
decrypts it, and whether that key is the swarm's current key or an older one.

swarmdr gets the current key from the running swarm, if the Docker host is one of
its managers and has a leader. Otherwise it uses the raft log, if the key decrypts
it, or else the history that ` + "`swarmdr key rotate`" + ` keeps in the state directory. The
newest of these keys counts as current. A key is identified by its fingerprint and
never shown. Nothing is written.

A manager that was down when the key was rotated needs the older key once more, and
a snapshot always needs the key that was current when it was taken. Its manifest
names that key. With an identity, the snapshot is decrypted as well.

Exit codes:
  0    the key matches and is not known to be out of date, or the source is not locked
  1    failed
  2    invalid usage or configuration
  3    the key matches, but the swarm now has a newer one
  4    unlock key missing or wrong, or no identity decrypts the snapshot
  5    data is damaged or fails verification
  6    the store cannot be read
  130  interrupted
`,
		Example: `  swarmdr key check
  swarmdr key check --dir /mnt/copy/swarm --unlock-key-file /root/old.key -o json
  swarmdr key check --snapshot latest`,
		Args: cobra.NoArgs,
		RunE: o.hostRun(s, o.outputOptions.Validate, func(ctx context.Context, h *host.Host, _ []string) error {
			r, err := keys.Check(ctx, h, o.source())
			if r == nil {
				return err
			}
			return cmp.Or(printKeyReport(s, r, o.json()), err, keyVerdictError(r.Verdict))
		}),
	}
	addFlags(c, &o.sourceOptions, &o.outputOptions)
	return c
}

func keyVerdictError(verdict unlock.Verdict) error {
	switch verdict {
	case unlock.VerdictOlder:
		return exitStatus{exitOlder}
	case unlock.VerdictMissing:
		return unlock.ErrLocked
	case unlock.VerdictWrong:
		return unlock.ErrWrongKey
	}
	return nil
}
