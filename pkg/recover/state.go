package recover

import (
	"cmp"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/find"
)

// runState answers questions about the plan and its progress. All layers of a run share it. Of the journal, it writes
// only Problems.
type runState struct {
	o       RunOptions
	journal *Journal
	initial *initialSwarm // read on first use
}

func (r *runState) plan() *Plan { return &r.journal.Plan }

// here returns the name of the host that runs the recovery.
func (r *runState) here() string {
	e := &r.plan().Evidence
	return cmp.Or(e.Engine.Hostname, e.Hostname, "this host")
}

// servesHere reports whether the plan relies on this host's manager.
func (r *runState) servesHere() bool {
	_, broken := r.brokenManager(r.plan().Evidence.Hostname)
	return r.plan().serves() && !broken
}

func (r *runState) namedManager(name string) (Manager, Daemon, error) {
	for _, m := range r.plan().Evidence.Managers {
		for _, d := range r.o.Gather.Managers {
			if m.Name == name && d.Name == name {
				return m, d.Daemon, nil
			}
		}
	}
	return Manager{}, nil, fmt.Errorf("the plan rejoins %s, but its Docker host is %w", name, ErrNotSpecified)
}

func (r *runState) brokenManager(hostname string) (Broken, bool) {
	return find.First(r.plan().Broken, func(b Broken) bool { return b.Hostname == hostname })
}

func (r *runState) newDir() string { return r.journal.newDir() }

func (r *runState) asideDir() string {
	return fmt.Sprintf("%s.swarmdr-old-%s", r.plan().Evidence.Dir, r.plan().Token)
}

// isAside reports whether this recovery has renamed the directory. The name alone is not enough, as an
// earlier recovery with the same token may have used it. The journal is written before the rename.
func (r *runState) isAside() bool { return r.journal.Aside != "" && pathExists(r.asideDir()) }

// source returns the directory that the new one is prepared from.
func (r *runState) source() string {
	if r.plan().Situation == AllLost {
		return r.journal.fetchedDir()
	}
	return r.plan().Evidence.Dir
}

// origin returns the same directory after the swap.
func (r *runState) origin() string {
	if r.plan().Situation == AllLost {
		return r.journal.fetchedDir()
	}
	return r.journal.Aside
}

const (
	// minLoadRate is the lowest rate, in bytes a second, at which a dockerd loads its log. It is a
	// seventh of the measured rate: Docker 28.5.2 took 135 s on two busy cores to load 240 MB with
	// 96,192 tasks and to check all tasks as the new leader.
	minLoadRate = 256 << 10
	// preallocatedSize is the size of the last file of a log, which dockerd allocates in advance.
	preallocatedSize = 64 << 20
)

// loadTimeout returns the extra time that the survivor may take to load the contents of its
// log.
func (r *runState) loadTimeout() time.Duration {
	held := max(0, logBytes(r.plan().Evidence.Dir)-preallocatedSize)
	return time.Duration(held/minLoadRate) * time.Second
}

// logBytes returns the size of the log in a swarm directory, 0 if there is none. The real
// size is smaller, as the last file is mostly empty.
func logBytes(dir string) int64 {
	var total int64
	for _, pattern := range []string{"raft/*/*.snap", "raft/*/*.wal"} {
		files, _ := fs.Glob(os.DirFS(dir), pattern) // fails only for a malformed pattern
		for _, name := range files {
			if info, err := os.Stat(filepath.Join(dir, name)); err == nil {
				total += info.Size()
			}
		}
	}
	return total
}
