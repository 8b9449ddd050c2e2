package recover

import (
	"errors"
	"os"
	"path/filepath"
	"slices"

	"golang.org/x/sys/unix"

	"github.com/swarmdr/swarmdr/internal/sys/durable"
)

// IsUnfinished reports whether the recovery or its rollback has steps left, or steps that have failed.
func (j *Journal) IsUnfinished() bool {
	switch {
	case j.Undo != nil:
		return j.Undo.Finished.IsZero()
	case j.isDone(StepRevive) && j.isGone():
		return false
	}
	return j.Finished.IsZero() || slices.ContainsFunc(j.Problems, func(p Problem) bool { return p.Step != "" })
}

// IsRunning reports whether a process is running the recovery or its rollback now. It creates no file.
func (j *Journal) IsRunning() bool {
	f, err := os.Open(lockPath(filepath.Dir(j.path)))
	if err != nil {
		return false
	}
	defer durable.Unlock(f)
	return errors.Is(unix.Flock(int(f.Fd()), unix.LOCK_SH|unix.LOCK_NB), unix.EWOULDBLOCK)
}

func lockPath(stateDir string) string { return filepath.Join(stateDir, "recover.lock") }
