// Package undo reverts a mistake by using a raft log. [Undelete] recreates removed objects in the
// running swarm. [Rewind] writes a swarm directory with an earlier state. Neither stops a manager, and
// both only read their source.
package undo

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/swarmdr/swarmdr/internal/docker/dockerd"
	"github.com/swarmdr/swarmdr/internal/docker/swarmdir"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/sys/durable"
	"github.com/swarmdr/swarmdr/pkg/delta"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// Rewound describes a directory that Rewind wrote, and compares it with the current state.
type Rewound struct {
	Dir       string `json:"dir"`
	NodeID    string `json:"node_id"`
	Address   string `json:"address"`
	Autolock  bool   `json:"autolock"`
	Index     uint64 `json:"index"`
	LastIndex uint64 `json:"last_index"`
	// Objects and Now count by kind.
	Objects map[string]int `json:"objects"`
	Now     map[string]int `json:"now"`
	recovery.Changes

	OtherManagers []string `json:"-"` // by host name
	SwarmDir      string   `json:"-"` // where dockerd expects the directory
}

// Rewind writes the state of a source at a point in time to the new directory out.
func Rewind(ctx context.Context, h *host.Host, source host.Source, to delta.PointInTime, out string) (_ *Rewound, err error) {
	src, err := h.OpenSource(ctx, source)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, src.Close()) }()
	if out, err = filepath.Abs(out); err != nil {
		return nil, err
	}
	err = src.RefuseInside(out)
	if errors.Is(err, swarmdir.ErrInside) {
		return nil, host.Usagef("--out %s is inside the swarm directory that is being read. Choose another path", out)
	}
	if err != nil {
		return nil, err
	}
	host.SaveMemory()
	r := recovery.Rewinding{Source: src, Key: src.Key}
	if r.Proof, err = snapshot.VerifyDir(src, src.Key); err != nil {
		return nil, err
	}
	if r.Index, err = host.IndexAt(src, r.Proof.Log, to); err != nil {
		return nil, err
	}
	result, err := describe(r)
	if err != nil {
		return nil, err
	}
	root := cmp.Or(h.EngineSettings(ctx).DataRoot, dockerd.DefaultDataRoot)
	result.Dir = out
	result.SwarmDir = cmp.Or(h.Config.SwarmDir, filepath.Join(root, "swarm"))
	if dir, err := filepath.Abs(source.Dir); err == nil && source.Dir != "" {
		result.SwarmDir = dir
	}
	return result, durable.ExplainExists(out, r.Write(ctx, out))
}

func describe(r recovery.Rewinding) (*Rewound, error) {
	then, err := r.State()
	if errors.Is(err, raftlog.ErrNoCluster) {
		return nil, fmt.Errorf("%w: the swarm did not exist yet at index %d", raftlog.ErrNotInLog, r.Index)
	}
	if err != nil {
		return nil, err
	}
	changes, err := r.Changes(then)
	if err != nil {
		return nil, err
	}
	now := r.Proof.State
	self := r.Proof.Log.Self()
	result := &Rewound{
		NodeID: self.NodeID, Address: self.Addr, Autolock: r.Proof.NodeKey.Locked(), Changes: changes,
		Index: then.Index, LastIndex: r.Proof.Log.LastIndex(), Objects: then.Counts(), Now: now.Counts(),
	}
	for _, m := range now.Members {
		if m.NodeID == self.NodeID {
			continue
		}
		name := m.NodeID
		if node, ok := now.Object(raftlog.KindNode, m.NodeID); ok {
			name = node.Name
		}
		result.OtherManagers = append(result.OtherManagers, name)
	}
	slices.Sort(result.OtherManagers)
	return result, nil
}
