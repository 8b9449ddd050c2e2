package logview

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"runtime/debug"
	"strings"

	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/pkg/delta"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
)

// Point names a state: a source, and a point in time in its log.
type Point struct {
	Source string // a directory or a snapshot; empty for the default source
	At     delta.PointInTime
}

// Read sets Before and After. The default source also has the identities for other snapshots.
func (d *Diff) Read(ctx context.Context, h *host.Host, defaultSource host.Source, before, after Point) (err error) {
	r := pointReader{host: h, defaultSource: defaultSource, kinds: d.Kinds}
	defer func() { err = errors.Join(err, r.close()) }()
	if d.Before, err = r.read(ctx, before); err == nil {
		d.After, err = r.read(ctx, after)
	}
	return err
}

// pointReader keeps a log open for a second point in the same directory. In a
// store, each point has its own snapshot and deltas.
type pointReader struct {
	host          *host.Host
	defaultSource host.Source
	kinds         []raftlog.Kind
	name          string // the source that log was opened from
	log           *host.Log
}

func (r *pointReader) read(ctx context.Context, p Point) (Side, error) {
	if err := r.open(ctx, p); err != nil {
		return Side{}, err
	}
	state, err := r.log.StateAt(p.At)
	if err != nil {
		return Side{}, err
	}
	side, err := NewSide(r.log.Self().NodeID, state, r.kinds)
	debug.FreeOSMemory() // the next state needs as much memory
	return side, err
}

func (r *pointReader) open(ctx context.Context, p Point) error {
	if r.log != nil && r.name == p.Source && r.log.Source.Live {
		return nil
	}
	if err := r.close(); err != nil {
		return err
	}
	source, err := r.resolve(p)
	if err != nil {
		return err
	}
	r.name = p.Source
	r.log, err = r.host.OpenLog(ctx, source)
	if err != nil && source.Dir == "" && p.Source != "" {
		return fmt.Errorf("open %s, which is not a directory here: %w", p.Source, err)
	}
	return err
}

// resolve treats a source as a snapshot unless it exists or looks like a path.
func (r *pointReader) resolve(p Point) (host.Source, error) {
	source := r.defaultSource
	source.At = p.At
	if p.Source == "" {
		return source, nil
	}
	source.Dir = ""
	source.Name = p.Source
	_, err := os.Stat(p.Source)
	switch {
	case err == nil:
		source.Dir = p.Source
		source.Name = ""
	case !errors.Is(err, fs.ErrNotExist):
		return source, fmt.Errorf("open swarm directory: %w", err)
	case strings.HasPrefix(p.Source, "/") || strings.HasPrefix(p.Source, "."):
		return source, fmt.Errorf("%s does not exist: %w", p.Source, raftlog.ErrNotSwarmDir)
	}
	return source, nil
}

func (r *pointReader) close() error {
	if r.log == nil {
		return nil
	}
	src := r.log.Source
	r.log = nil
	return src.Close()
}
