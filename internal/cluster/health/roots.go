package health

import (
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
