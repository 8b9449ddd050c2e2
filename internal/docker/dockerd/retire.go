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
// another host. It is written before anything stops. Renaming Dir to Kept keeps dockerd out of the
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
	// WorkerData is what the operator must copy if its worker moves too.
	WorkerData []LocalData `json:"worker_data,omitempty"`
	// BacksUpData means that the data of the services gets a last backup. Stops names the services that are held for it.
	BacksUpData bool     `json:"backs_up_data,omitempty"`
	Stops       []string `json:"stops,omitempty"`
	// Snapshot is the last backup.
	Snapshot string    `json:"snapshot,omitempty"`
	Begun    time.Time `json:"begun,omitzero"`
	Finished time.Time `json:"finished,omitzero"`
}

// LocalData is a volume, a bound path or an image that no backup covers.
type LocalData struct {
	// Service is empty for a volume that no task on this host is known to use.
	Service string `json:"service,omitempty"`
	Kind    string `json:"kind"`
	Source  string `json:"source"`
	// Path is empty for an image, for a volume that has driver options, and on a worker.
	Path string `json:"path,omitempty"`
	// Hostname is set for a worker.
	Hostname string `json:"hostname,omitempty"`
	// Shared means that the data is on a network or cluster file system.
	Shared bool `json:"shared,omitempty"`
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

// StartRetired starts and unlocks dockerd, whose swarm directory must be in place.
func (o *Outage) StartRetired(ctx context.Context, r *Retirement) error {
	return o.bringUp(ctx, &record{NodeID: r.NodeID})
}

// EndRetirement removes the journal.
func (o *Outage) EndRetirement() error {
	return durable.Remove(retirementPath(o.StateDir))
}
