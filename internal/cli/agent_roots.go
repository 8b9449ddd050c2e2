package cli

import (
	"context"
	"crypto/x509"
	"fmt"

	"github.com/spf13/cobra"
	"github.com/swarmdr/swarmdr/internal/agent"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// newAgentRootsCommand reads the CA from the log for the agent. It is a child because the
// state of a swarm may be hundreds of MB.
func newAgentRootsCommand(s *terminal.Streams) *cobra.Command {
	cfg, keys, dir := configOptions{}, keyOptions{}, ""
	c := &cobra.Command{
		Use:    "roots",
		Short:  "Tell the agent the CA certificates that the log has",
		Hidden: true,
		Args:   cobra.NoArgs,
		RunE:   func(c *cobra.Command, _ []string) error { return runAgentRoots(c.Context(), s, &cfg, &keys, dir) },
	}
	cfg.AddFlags(c)
	keys.AddFlags(c)
	c.Flags().StringVar(&dir, "dir", host.UsualSwarmDir, "swarm `DIRECTORY`")
	return c
}

func runAgentRoots(ctx context.Context, s *terminal.Streams, o *configOptions, keys *keyOptions, dir string) error {
	cfg, err := o.Load()
	if err != nil {
		return err
	}
	key, err := keys.Read(ctx, cfg)
	if err != nil {
		return err
	}
	pem, err := loggedRoots(dir, key)
	if err != nil {
		return err
	}
	return terminal.WriteJSON(s.Out, agent.Observed{Roots: pem})
}

// loggedRoots returns the CA certificates in the log, in PEM. During a rotation they include
// the next one, which the API does not show.
func loggedRoots(dir string, key unlock.Key) (string, error) {
	proof, err := snapshot.VerifyLiveDir(dir, key)
	if err != nil {
		return "", err
	}
	cluster, err := proof.State.Cluster()
	if err != nil {
		return "", err
	}
	pem := string(cluster.RootCA.CACert)
	if next := cluster.RootCA.RootRotation; next != nil {
		pem += "\n" + string(next.CACert)
	}
	return pem, nil
}

// swarmRoots returns the CA certificates of a swarm that has a leader.
func swarmRoots(ctx context.Context, client *engine.Client, dir string, key func() (unlock.Key, error)) ([]*x509.Certificate, error) {
	cluster, err := client.Cluster(ctx)
	if err != nil {
		return nil, err
	}
	pem := cluster.Root
	if cluster.Rotating {
		key, err := key()
		if err != nil {
			return nil, err
		}
		if pem, err = loggedRoots(dir, key); err != nil {
			return nil, err
		}
	}
	roots, err := snapshot.ParseCertificates([]byte(pem))
	if err != nil {
		return nil, fmt.Errorf("read the CA of the swarm: %v", err)
	}
	return roots, nil
}
