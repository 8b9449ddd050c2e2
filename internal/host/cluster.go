package host

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/durable"
	"github.com/swarmdr/swarmdr/internal/sys/textfile"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// ErrSwarmReplaced means that this host is in a swarm other than the recorded one.
var ErrSwarmReplaced = errors.New("the swarm was replaced")

// ClusterRecord names the swarm that this host is expected to be in. It is zero if none is known.
type ClusterRecord struct {
	ID string `json:"cluster_id"`
	// KitAnchor is the anchor that was configured when ID last changed, and KitCluster is the
	// swarm of that recovery kit.
	KitAnchor  string `json:"kit_anchor,omitempty"`
	KitCluster string `json:"kit_cluster,omitempty"`
}

// IsReplacedBy reports whether a host in the swarm current has left the recorded one.
func (r ClusterRecord) IsReplacedBy(current string) bool {
	return r.ID != "" && current != "" && r.ID != current
}

// HasOtherKit reports whether the kit with this anchor belongs to a swarm other than current.
func (r ClusterRecord) HasOtherKit(current, anchor string) bool {
	if anchor != "" && anchor == r.KitAnchor {
		return r.KitCluster != current
	}
	return anchor != "" && r.IsReplacedBy(current)
}

func clusterFile(stateDir string) string { return filepath.Join(stateDir, "cluster.json") }

// ReadClusterRecord returns the zero value if the record is missing or unreadable.
func ReadClusterRecord(stateDir string) ClusterRecord {
	r, err := durable.ReadJSON[ClusterRecord](clusterFile(stateDir), "cluster record")
	if err != nil {
		slog.Info("cannot read which swarm this host belonged to", "err", err)
	}
	if r == nil {
		return ClusterRecord{}
	}
	return *r
}

// ExpectedCluster returns the record of a host that is now in the swarm current. Earlier releases kept
// no record, so if it is missing, ExpectedCluster searches the stores. It writes nothing.
func (h *Host) ExpectedCluster(ctx context.Context, current string) (r ClusterRecord, err error) {
	if r = ReadClusterRecord(h.Config.StateDir); r.ID == "" && current != "" {
		r.ID, err = h.clusterInStores(ctx, current)
	}
	return r, err
}

// RememberCluster is ExpectedCluster, and saves the result if there is no record yet. Call it before
// a snapshot of current is stored.
func (h *Host) RememberCluster(ctx context.Context, current string) (ClusterRecord, error) {
	r, err := h.ExpectedCluster(ctx, current)
	if err != nil || r == ReadClusterRecord(h.Config.StateDir) {
		return r, err
	}
	return r, h.writeClusterRecord(r)
}

// AcceptCluster makes current the expected swarm, in place of the one in old.
func (h *Host) AcceptCluster(old ClusterRecord, current string) error {
	if !old.IsReplacedBy(current) {
		return nil
	}
	next := old
	next.ID = current
	if old.KitAnchor != h.Config.Kit.Anchor {
		next.KitAnchor = h.Config.Kit.Anchor
		next.KitCluster = old.ID
	}
	return h.writeClusterRecord(next)
}

func (h *Host) writeClusterRecord(r ClusterRecord) error {
	dir, err := h.StateDir()
	if err != nil {
		return err
	}
	return durable.WriteJSON(clusterFile(dir), r)
}

const clusterSearchTimeout = 10 * time.Second

// clusterInStores returns current, unless no store has a snapshot of it and this host has signed a
// snapshot of another swarm. Several swarms may share a store, so only the signature counts.
func (h *Host) clusterInStores(ctx context.Context, current string) (string, error) {
	own, err := textfile.Read(h.VerifierFile())
	if errors.Is(err, fs.ErrNotExist) {
		return current, nil
	}
	stores, storesErr := h.WithStores().Stores()
	if err := errors.Join(err, storesErr); err != nil {
		return "", err
	}
	ctx, cancel := context.WithTimeout(ctx, clusterSearchTimeout)
	defer cancel()
	var last snapshot.Name
	for _, store := range stores {
		names, err := snapshot.List(ctx, store, "")
		if err != nil {
			return "", fmt.Errorf("find the earlier backups of this host: %w", err)
		}
		for _, name := range newestOfEachNode(names) {
			if name.Cluster() == current {
				return current, nil
			}
			if _, _, err := snapshot.Load(ctx, store, name, []string{strings.TrimSpace(string(own))}); err == nil && (last == "" || name.Time().After(last.Time())) {
				last = name
			}
		}
	}
	if last == "" {
		return current, ctx.Err()
	}
	return last.Cluster(), nil
}

func newestOfEachNode(names []snapshot.Name) map[string]snapshot.Name {
	newest := map[string]snapshot.Name{}
	for _, name := range names {
		node := name.Cluster() + "/" + name.Node()
		newest[node] = max(newest[node], name)
	}
	return newest
}

// clusterForLatest returns the swarm that `latest` means for a swarm directory of the cluster id. On a
// host whose swarm was replaced, that is the earlier swarm.
func (h *Host) clusterForLatest(ctx context.Context, id string) string {
	r := ReadClusterRecord(h.Config.StateDir)
	if !r.IsReplacedBy(id) || id != h.ClusterID(ctx) {
		return id
	}
	h.Noticef("warning: the swarm of this host was replaced, so `latest` means the earlier swarm %s. For the new swarm, add --cluster %s.", r.ID, id)
	return r.ID
}

// grownFile exists if the swarm has had several managers since single_manager was set.
func (h *Host) grownFile() string { return filepath.Join(h.Config.StateDir, "single-manager-ended") }

// IsSingleManager reports whether this host is intended to be the only manager.
func (h *Host) IsSingleManager() bool {
	if !h.Config.SingleManager {
		return false
	}
	_, err := os.Lstat(h.grownFile())
	return errors.Is(err, fs.ErrNotExist)
}

// NoteManagers disables single_manager if the swarm has several managers, so that their loss is
// reported.
func (h *Host) NoteManagers(count int) error {
	if count < 2 || !h.IsSingleManager() {
		return nil
	}
	if _, err := h.StateDir(); err != nil {
		return err
	}
	return durable.WriteFile(h.grownFile(), nil, 0o600)
}

// ForgetManagers undoes NoteManagers.
func (h *Host) ForgetManagers() error {
	if err := os.Remove(h.grownFile()); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
