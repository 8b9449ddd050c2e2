package cli

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"runtime/debug"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/docker/swarmdir"
	"github.com/swarmdr/swarmdr/internal/report/logview"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
)

// point names a state: a source, and a moment in its log. The source is a directory or
// a snapshot, or "" for the one that the flags name.
type point struct {
	source string
	moment moment
}

// parsePoint treats anything but an index or a time as a source.
func parsePoint(text string, now time.Time) (point, error) {
	if m, err := parseMoment(text, now); err == nil && text != "" {
		return point{moment: m}, nil
	}
	at := strings.LastIndexByte(text, '@')
	if at < 0 || isDir(text) {
		return point{source: text}, nil
	}
	m, err := parseMoment(text[at+1:], now)
	return point{text[:at], m}, err
}

func isDir(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}

func parsePoints(args []string) ([2]point, error) {
	now := time.Now()
	var points [2]point
	for i, arg := range args {
		if arg == "" {
			return points, usagef("a state without a name: want an index, a time, a directory or a snapshot")
		}
		var err error
		if points[i], err = parsePoint(arg, now); err != nil {
			return points, err
		}
	}
	if len(args) == 1 && points[0].moment != (moment{}) {
		points[1].source = points[0].source
	}
	return points, nil
}

// at returns the options for another source, with the keys that the flags name.
func (o *sourceOptions) at(source string) (*sourceOptions, error) {
	if source == "" {
		return o, nil
	}
	other := *o
	other.dir, other.snapshot = "", source
	switch _, err := os.Stat(source); {
	case err == nil:
		other.dir, other.snapshot = source, ""
	case !errors.Is(err, fs.ErrNotExist):
		return nil, fmt.Errorf("open swarm directory: %w", err)
	case strings.HasPrefix(source, "/") || strings.HasPrefix(source, "."):
		return nil, fmt.Errorf("%s does not exist: %w", source, raftlog.ErrNotSwarmDir)
	}
	return &other, nil
}

func (o *logDiffOptions) readPoints(ctx context.Context, points [2]point, kinds []raftlog.Kind) (before, after logview.Side, err error) {
	r := pointReader{o: o, kinds: kinds}
	defer func() { err = errors.Join(err, r.close()) }()
	if before, err = r.read(ctx, points[0]); err == nil {
		after, err = r.read(ctx, points[1])
	}
	return before, after, err
}

// pointReader keeps a log open for a second point in the same directory. In a
// store, each moment has its own snapshot and deltas.
type pointReader struct {
	o      *logDiffOptions
	kinds  []raftlog.Kind
	source string // the name of src
	src    *swarmdir.Source
	log    *raftlog.Log
}

func (r *pointReader) read(ctx context.Context, p point) (logview.Side, error) {
	if err := r.open(ctx, p.source, p.moment); err != nil {
		return logview.Side{}, err
	}
	through, err := p.moment.resolve(r.log)
	if err != nil {
		return logview.Side{}, err
	}
	state, err := r.log.State(raftlog.StateOptions{Through: through})
	if err != nil {
		return logview.Side{}, err
	}
	side, err := logview.NewSide(r.log.Self().NodeID, state, r.kinds)
	debug.FreeOSMemory() // the next state needs as much memory
	return side, err
}

func (r *pointReader) open(ctx context.Context, source string, to moment) error {
	if r.src != nil && r.source == source && r.src.Live {
		return nil
	}
	if err := r.close(); err != nil {
		return err
	}
	options, err := r.o.at(source)
	if err != nil {
		return err
	}
	other := logOptions{sourceOptions: *options, outputOptions: r.o.outputOptions}
	src, log, err := other.openLog(ctx, to)
	if err != nil && options.dir == "" && source != "" {
		return fmt.Errorf("open %s, which is not a directory here: %w", source, err)
	}
	if err != nil {
		return err
	}
	r.source, r.src, r.log = source, src, log
	return nil
}

func (r *pointReader) close() error {
	if r.src == nil {
		return nil
	}
	src := r.src
	r.src, r.log = nil, nil
	return src.Close()
}
