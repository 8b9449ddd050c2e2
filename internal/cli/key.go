package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"

	"github.com/spf13/cobra"
	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/sys/durable"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

func newKeyCommand(s *terminal.Streams) *cobra.Command {
	return group("key", "The unlock keys of the swarm, and those that open snapshots",
		newKeyCheckCommand(s),
		newKeyUnlockCommand(s),
		newKeyRotateCommand(s),
		newKeyEscrowCommand(s),
		newKeyOpenCommand(s),
		newKeyStripCommand(s),
		newKeyNewCommand(s),
	)
}

func newKeyNewCommand(s *terminal.Streams) *cobra.Command {
	out, hybrid := outputOptions{}, false
	c := &cobra.Command{
		Use:   "new FILE",
		Short: "Make an age identity, and print its recipient",
		Long: `Make an age identity in FILE (0600, never overwritten), and print its recipient.

Give the recipient to the managers: they seal to it and cannot open. Keep two
copies of the identity, away from the managers: without it no snapshot opens.
` + exitHelp,
		Example: `  swarmdr key new identity.txt
  swarmdr key new --post-quantum identity.txt`,
		Args: oneArg("FILE"),
		RunE: func(_ *cobra.Command, args []string) error {
			if err := out.Validate(); err != nil {
				return err
			}
			generate := snapshot.GenerateIdentity
			if hybrid {
				generate = snapshot.GenerateHybridIdentity
			}
			return runKeyNew(s, args[0], generate, out.json())
		},
	}
	out.AddFlags(c)
	c.Flags().BoolVar(&hybrid, "post-quantum", false, "make a quantum-resistant identity; age 1.3 or later opens its files")
	return c
}

func runKeyNew(s *terminal.Streams, path string, generate func() (identity, recipient string, err error), asJSON bool) error {
	identity, recipient, err := generate()
	if err != nil {
		return err
	}
	err = durable.CreateFile(path, 0o600, func(w io.Writer) error {
		_, err := fmt.Fprintf(w, "# recipient: %s\n%s\n", recipient, identity)
		return err
	})
	if errors.Is(err, fs.ErrExist) {
		return fmt.Errorf("%s exists and is not overwritten", path)
	}
	if err != nil {
		return err
	}
	if asJSON {
		return terminal.WriteJSON(s.Out, map[string]string{"file": path, "recipient": recipient})
	}
	_, err = fmt.Fprintln(s.Out, recipient)
	return err
}

// oneArg requires one argument, and names it in the error.
func oneArg(what string) cobra.PositionalArgs {
	return func(_ *cobra.Command, args []string) error {
		if len(args) != 1 {
			return usagef("want %s, got %d arguments", what, len(args))
		}
		return nil
	}
}

var errOtherSwarm = errors.New("the daemon that was asked is in another swarm")

// swarmKey is the unlock key of a running swarm. Without autolock, the fingerprint in
// known is empty.
type swarmKey struct {
	clusterID string
	key       unlock.Key
	known     unlock.Known
}

// readSwarmKey asks the daemon at host for the unlock key. If clusterID is set, it
// refuses any other swarm.
func readSwarmKey(ctx context.Context, host, clusterID string) (*swarmKey, error) {
	client, err := engine.Connect(host, engine.Options{})
	if err != nil {
		return nil, err
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(ctx, apiLimit)
	defer cancel()
	c, err := client.Cluster(ctx)
	if err != nil {
		return nil, err
	}
	if clusterID != "" && c.ID != clusterID {
		return nil, errOtherSwarm
	}
	key, err := engine.Daemon{Client: client}.UnlockKey(ctx)
	if err != nil {
		return nil, err
	}
	return &swarmKey{c.ID, key, unlock.Known{Fingerprint: key.Fingerprint(), Version: c.Version}}, nil
}

// lockNewState locks a state directory that may not exist yet.
func lockNewState(ctx context.Context, cfg config.Config) (*os.File, error) {
	if _, err := host.StateDir(cfg); err != nil {
		return nil, err
	}
	return host.Lock(ctx, cfg, 0)
}
