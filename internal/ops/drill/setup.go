package drill

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"github.com/swarmdr/swarmdr/internal/docker/sandbox"
)

// expendable makes the kernel kill the drill's daemons, which inherit this value, before the machine's
// own daemons when memory runs out (proc(5)).
const expendable = "500"

// setUp sets up the sandbox. Its mounts are not visible outside.
func (h *hostProcess) setUp() (err error) {
	if err := unix.Sethostname([]byte(h.spec.Name)); err != nil {
		return fmt.Errorf("set host name: %w", err)
	}
	if err := unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, ""); err != nil {
		return fmt.Errorf("make mounts private: %w", err)
	}
	if h.spec.Space != nil {
		_ = os.Mkdir(scratchDir, 0o711) // it usually exists, and prepareTasks reports if it does not
	}
	if err := makeReadOnly("/"); err != nil {
		return err
	}
	if err := unix.Mount("proc", "/proc", "proc", unix.MS_NOSUID|unix.MS_NODEV|unix.MS_NOEXEC, ""); err != nil {
		return fmt.Errorf("mount /proc: %w", err)
	}
	if err := os.WriteFile("/proc/self/oom_score_adj", []byte(expendable), 0); err != nil {
		return fmt.Errorf("set the OOM score: %w", err)
	}
	resolver := readResolver()
	if err := mountMemory(memoryDir, "mode=0700"); err != nil {
		return err
	}
	for _, dir := range []string{dataRoot, stateDir, temporaryDir} {
		if err := os.MkdirAll(dir, 0o700); err != nil {
			return fmt.Errorf("create directory: %w", err)
		}
	}
	if h.spec.Space == nil {
		err = hidePrograms(programs(h.spec.Dockerd))
	} else {
		h.driver, err = prepareTasks(h.spec.Space, resolver)
	}
	if err != nil {
		return err
	}
	return setAddresses(h.spec.Addresses)
}

// mountMemory mounts a file system in memory, without swapping if the kernel
// supports that (Linux 6.4). It also hides the sockets of the machine's own
// daemons.
func mountMemory(dir, options string) error {
	var err error
	for _, options := range []string{options + ",noswap", options} {
		if err = unix.Mount("swarmdr-drill", dir, "tmpfs", unix.MS_NODEV, options); err == nil {
			return nil
		}
	}
	return fmt.Errorf("mount memory on %s: %w", dir, err)
}

// makeReadOnly makes all mounts read-only in the sandbox. Kernels before 5.12 cannot do that, but
// dockerd writes only to memory anyway.
func makeReadOnly(root string) error {
	attr := unix.MountAttr{Attr_set: unix.MOUNT_ATTR_RDONLY}
	err := unix.MountSetattr(unix.AT_FDCWD, root, unix.AT_RECURSIVE, &attr)
	if err != nil && !errors.Is(err, unix.ENOSYS) {
		return fmt.Errorf("make mounts read-only: %w", err)
	}
	return nil
}

// programs returns all programs with which dockerd starts containers.
func programs(dockerd string) []string {
	var found []string
	for _, dir := range filepath.SplitList(sandbox.Path(dockerd)) {
		for _, pattern := range []string{"*runc", "crun", "runsc", "youki", "kata-runtime", "containerd-shim*"} {
			matches, _ := filepath.Glob(filepath.Join(dir, pattern)) // the patterns are well formed
			found = append(found, matches...)
		}
	}
	return found
}

// hidePrograms masks files in the sandbox with a file that dockerd finds but the kernel does not
// execute (ENOEXEC).
func hidePrograms(files []string) error {
	if err := os.WriteFile(noProgram, []byte("a drill starts no container\n"), 0o555); err != nil {
		return fmt.Errorf("write %s: %w", noProgram, err)
	}
	for _, file := range files {
		target, err := filepath.EvalSymlinks(file)
		if errors.Is(err, os.ErrNotExist) {
			continue // a dangling link
		}
		if err == nil {
			err = unix.Mount(noProgram, target, "", unix.MS_BIND, "")
		}
		if err != nil {
			return fmt.Errorf("mask %s: %w", file, err)
		}
	}
	return nil
}
