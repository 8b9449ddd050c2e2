package health

import (
	"context"
	"crypto/x509"
	"fmt"

	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/sys/nodecert"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// LoggedRoots returns the CA certificates in the log, in PEM. During a rotation they include
// the next one, which the API does not show.
func LoggedRoots(dir string, key unlock.Key) (string, error) {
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

// SwarmRoots returns the CA certificates of a swarm that has a leader. It calls key only
// during a rotation of the CA.
func SwarmRoots(ctx context.Context, client *engine.Client, dir string, key func() (unlock.Key, error)) ([]*x509.Certificate, error) {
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
		if pem, err = LoggedRoots(dir, key); err != nil {
			return nil, err
		}
	}
	roots, err := nodecert.Parse([]byte(pem))
	if err != nil {
		return nil, fmt.Errorf("read the CA of the swarm: %v", err)
	}
	return roots, nil
}
