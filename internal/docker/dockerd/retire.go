package dockerd

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/durable"
	"github.com/swarmdr/swarmdr/internal/sys/nodecert"
)

// ErrRetired refuses work on a host that has a Retirement.
var ErrRetired = errors.New("this manager is retired")

// Retirement is the journal of a sole manager that stops permanently, because its swarm moves to
// another host. It is written before dockerd stops. Renaming Dir to Kept keeps dockerd out of the
// swarm, even after a reboot.
type Retirement struct {
	Token     string `json:"token"`
	Hostname  string `json:"hostname"`
	NodeID    string `json:"node_id"`
	ClusterID string `json:"cluster_id"`
	// To is the manager's address on the new host.
	To   string `json:"to"`
	Dir  string `json:"dir"`
	Kept string `json:"kept"`
	// Workers are the host names of the workers.
	Workers []string `json:"workers"`
	// Data is what the operator must copy to the new host.
	Data []LocalData `json:"data"`
	// Snapshot is the last backup.
	Snapshot string    `json:"snapshot,omitempty"`
	Begun    time.Time `json:"begun,omitzero"`
	Finished time.Time `json:"finished,omitzero"`
}

// LocalData is a volume, a bound path or an image that exists only on this host.
type LocalData struct {
	// Service is empty for a volume that no task on this host is known to use.
	Service string `json:"service,omitempty"`
	Kind    string `json:"kind"`
	Source  string `json:"source"`
	// Path is empty for an image, and for a volume that has driver options.
	Path string `json:"path,omitempty"`
}

func retirementPath(stateDir string) string { return filepath.Join(stateDir, "retired.json") }

// ReadRetirement returns the retirement of this host, finished or not. It returns nil if there is
// none, or if the host has become a node of a swarm again since.
func ReadRetirement(stateDir string) (*Retirement, error) {
	r, err := durable.ReadJSON[Retirement](retirementPath(stateDir), "retirement")
	if r == nil || err != nil || (!r.Finished.IsZero() && r.isNodeAgain()) {
		return nil, err
	}
	return r, nil
}

// isNodeAgain compares the files, because the agent's unit mounts Dir, and so still sees the renamed
// directory there.
func (r *Retirement) isNodeAgain() bool {
	now, err := os.Stat(filepath.Join(r.Dir, nodecert.CertFile))
	if err != nil {
		return false
	}
	kept, err := os.Stat(filepath.Join(r.Kept, nodecert.CertFile))
	return err != nil || !os.SameFile(now, kept)
}

// Save writes the journal.
func (r *Retirement) Save(stateDir string) error {
	return durable.WriteJSON(retirementPath(stateDir), r)
}

// EndRetirement starts and unlocks dockerd, whose swarm directory must be in place. Then it removes
// the journal.
func (o *Outage) EndRetirement(ctx context.Context, r *Retirement) error {
	if err := o.bringUp(ctx, &record{NodeID: r.NodeID}); err != nil {
		return err
	}
	return durable.Remove(retirementPath(o.StateDir))
}
