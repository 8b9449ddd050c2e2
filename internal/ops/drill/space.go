package drill

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"time"

	"golang.org/x/sys/unix"

	"github.com/swarmdr/swarmdr/internal/docker/sandbox"
	"github.com/swarmdr/swarmdr/internal/sys/await"
	"github.com/swarmdr/swarmdr/internal/sys/durable"
	"github.com/swarmdr/swarmdr/internal/sys/units"
)

// space is what the tasks of a drill may use. The kernel frees all but the empty cgroup if the drill is killed.
type space struct {
	// Memory limits the tasks, and Files limits their images and data. Both are in bytes.
	Memory int64 `json:"memory"`
	Files  int64 `json:"files"`
	// Device has a file system for the files. If it is empty, they are in memory.
	Device string `json:"device,omitempty"`
	Cgroup string `json:"cgroup"`

	limit *sandbox.Limit
	loop  *os.File
}

// newSpace gives the tasks a third of the available memory. Their files get another third, or most of the free space
// in scratch.
func newSpace(ctx context.Context, scratch string) (*space, error) {
	available, err := sandbox.AvailableMemory()
	if err != nil {
		return nil, err
	}
	s := &space{Memory: available / 3, Files: available / 3}
	if scratch != "" {
		if err := s.useDisk(ctx, scratch); err != nil {
			s.close()
			return nil, fmt.Errorf("create scratch space in %s: %w", scratch, err)
		}
	}
	if s.limit, err = sandbox.NewLimit(s.Memory); err != nil {
		s.close()
		return nil, err
	}
	s.Cgroup = s.limit.Parent
	return s, nil
}

// watch stands in for a limit that the kernel cannot enforce. It cancels the context when the tasks and their files have
// left less of the host's memory than the tasks may use.
func (s *space) watch(ctx context.Context) (_ context.Context, stop func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	go func() {
		for s.limit.Unenforced && await.Sleep(ctx, 100*time.Millisecond) == nil {
			if available, err := sandbox.AvailableMemory(); err == nil && available < s.Memory {
				cancel(fmt.Errorf("%w: only %s of this host's memory is left", ErrNotTested, units.Size(available)))
			}
		}
	}()
	return ctx, func() { cancel(nil) }
}

// useDisk creates a file system in a sparse file that has no name.
func (s *space) useDisk(ctx context.Context, dir string) error {
	free, err := durable.Free(dir)
	if err != nil {
		return err
	}
	file, err := durable.Scratch(dir)
	if err != nil {
		return err
	}
	defer file.Close()
	const maxFile = 8 << 40 // ext4 allows no file of 16 TiB
	s.Files = min(int64(free)/5*4, maxFile)
	if err := file.Truncate(s.Files); err != nil {
		return err
	}
	if s.loop, err = attachLoop(file); err != nil {
		return fmt.Errorf("attach a loop device: %w", err)
	}
	s.Device = s.loop.Name()
	mkfs, err := sandbox.LookPath(sandbox.SystemPath, "mkfs.ext4")
	if err != nil {
		return err
	}
	if out, err := exec.CommandContext(ctx, mkfs, "-q", "-m0", "-O", "^has_journal", "-E", "nodiscard,lazy_itable_init", s.Device).CombinedOutput(); err != nil {
		return fmt.Errorf("mkfs.ext4: %w: %s", err, bytes.TrimSpace(out))
	}
	return nil
}

// attachLoop returns a device that the kernel detaches when it is neither open nor mounted.
func attachLoop(file *os.File) (*os.File, error) {
	control, err := os.Open("/dev/loop-control")
	if err != nil {
		return nil, err
	}
	defer control.Close()
	for {
		n, err := unix.IoctlRetInt(int(control.Fd()), unix.LOOP_CTL_GET_FREE)
		if err != nil {
			return nil, err
		}
		loop, err := os.OpenFile(fmt.Sprint("/dev/loop", n), os.O_RDWR, 0)
		if err != nil {
			return nil, err
		}
		err = unix.IoctlLoopConfigure(int(loop.Fd()), &unix.LoopConfig{Fd: uint32(file.Fd()), Info: unix.LoopInfo64{Flags: unix.LO_FLAGS_AUTOCLEAR}})
		if err == nil {
			return loop, nil
		}
		loop.Close()
		if !errors.Is(err, unix.EBUSY) { // another program has taken the device first
			return nil, err
		}
	}
}

// close needs the sandbox to have exited. s may be nil.
func (s *space) close() {
	if s == nil {
		return
	}
	s.loop.Close()
	if s.limit != nil {
		s.limit.Remove()
	}
}
