package recover

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/swarmdr/swarmdr/internal/sys/durable"
	"github.com/swarmdr/swarmdr/pkg/recover/internal/hostport"
	"github.com/swarmdr/swarmdr/pkg/recover/internal/nodedir"
)

// segmentSize is the space that dockerd allocates in advance for its next log file (etcd wal,
// SegmentSizeBytes).
const segmentSize = 64 << 20

// Room is the free space on the file system of the swarm directory, and the space that the copies and
// dockerd need, in bytes.
type Room struct {
	Free   uint64 `json:"free"`
	Needed uint64 `json:"needed"`
}

func measureSpace(dir string, src fs.FS, copies uint64) (*Room, error) {
	size, err := nodedir.CopySize(src)
	if err != nil {
		return nil, fmt.Errorf("measure the copy: %w", err)
	}
	free, err := freeSpaceAbove(dir)
	if err != nil {
		return nil, err
	}
	return &Room{Free: free, Needed: copies*size + segmentSize}, nil
}

// freeSpaceAbove returns the free space where dir will be. The directory and its parents may
// not exist yet.
func freeSpaceAbove(dir string) (uint64, error) {
	for {
		parent := filepath.Dir(dir)
		free, err := durable.Free(parent)
		if !errors.Is(err, fs.ErrNotExist) || parent == dir {
			return free, err
		}
		dir = parent
	}
}

// checkOwnDir records whether this host's dockerd uses another swarm directory than the one that was
// read, and whether the directory can be renamed.
func (e *Evidence) checkOwnDir(ctx context.Context, o GatherOptions) {
	if err := durable.CheckRenamable(e.Dir); err != nil {
		e.Fixed = err.Error()
	}
	st := e.Engine
	if slow, ok := o.Survivor.(SlowStatuser); ok && e.hangs && o.DirUnverified { // dockerd always hangs without a leader
		st, _ = slow.PatientStatus(ctx) // if it stays unreachable, the run checks after the restart
	}
	e.OwnDir = st.dirOtherThan(e.Dir)
}

// dirOtherThan returns dockerd's swarm directory if it is known and is not dir.
func (s Status) dirOtherThan(dir string) string {
	own := filepath.Join(s.DataRoot, "swarm")
	if s.DataRoot == "" || resolveLinks(own) == resolveLinks(pathInRoot(dir)) || isSameFile(own, dir) {
		return ""
	}
	return own
}

// isSameFile reports whether two paths lead to the same file or directory, even through a bind mount.
func isSameFile(a, b string) bool {
	x, errX := os.Stat(a)
	y, errY := os.Stat(b)
	return errX == nil && errY == nil && os.SameFile(x, y)
}

// pathInRoot returns the path of a directory as a process inside /proc/PID/root sees it. A
// drill sees its sandbox that way.
func pathInRoot(dir string) string {
	if _, path, found := strings.Cut(dir, "/root/"); found && strings.HasPrefix(dir, "/proc/") {
		return "/" + path
	}
	return dir
}

// resolveLinks follows symbolic links, also for a path whose last parts do not exist.
func resolveLinks(path string) string {
	if followed, err := filepath.EvalSymlinks(path); err == nil {
		return followed
	}
	if _, err := os.Lstat(path); err == nil || filepath.Dir(path) == path {
		return path
	}
	return filepath.Join(resolveLinks(filepath.Dir(path)), filepath.Base(path))
}

// Taken is a manager that already answers at the recovered manager's address.
type Taken struct {
	Addr   string `json:"addr"`
	Answer Answer `json:"answer"`
}

// probeNewAddress checks which node answers at this host's new address. If the swarm was already
// recovered there, two managers would be one node. An answer from this host itself is its own dockerd.
func (e *Evidence) probeNewAddress(ctx context.Context, p Prober, advertise string) {
	addr, err := hostport.Parse(advertise, e.Contents.Address)
	if advertise == "" || err != nil { // NewPlan reports that error
		return
	}
	a := p.Probe(ctx, []string{addr})[0]
	here := len(e.Addrs) > 0 && isHere(addr, e.Addrs)
	own := a.NodeID == e.Engine.NodeID || (e.Snapshot == nil && a.NodeID == e.Contents.NodeID)
	if a.NodeID != "" && !here && !own {
		e.Taken = &Taken{addr, a}
	}
}
