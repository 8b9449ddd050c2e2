package keys

import (
	"context"
	"errors"
	"path/filepath"

	"github.com/swarmdr/swarmdr/internal/docker/swarmdir"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/sys/durable"
	"github.com/swarmdr/swarmdr/internal/sys/nodecert"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// Stripped describes a node key that was written unencrypted.
type Stripped struct {
	File       string `json:"file"`
	WasLocked  bool   `json:"was_locked"`
	KEKVersion uint64 `json:"kek_version"`
	ClusterID  string `json:"cluster_id,omitempty"`
}

// Strip writes the node key of a source unencrypted to out: a new file, or a directory. It
// returns swarmdir.ErrInside if that is inside the source.
func Strip(ctx context.Context, h *host.Host, source host.Source, out string) (_ *Stripped, err error) {
	src, err := h.OpenSource(ctx, source)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, src.Close()) }()
	file, info, err := swarmdir.ReadNodeKey(src)
	if err != nil {
		return nil, err
	}
	nodeKey, err := unlock.OpenNodeKey(file, src.Key)
	if err != nil {
		return nil, err
	}
	plain, err := nodeKey.Strip()
	if err != nil {
		return nil, err
	}
	out = durable.OutputPath(out, filepath.Base(nodecert.KeyFile))
	if err := src.RefuseInside(out); err != nil {
		return nil, err
	}
	return &Stripped{out, info.Locked, info.KEKVersion, swarmdir.ClusterID(src)}, durable.CreateSecret(out, plain)
}
