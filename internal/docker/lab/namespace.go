package lab

import (
	"errors"
	"fmt"
	"os"

	"github.com/vishvananda/netns"
	"golang.org/x/sys/unix"

	"github.com/swarmdr/swarmdr/internal/docker/sandbox"
)

// InNetwork runs f in the network namespace at path. Sockets that f opens stay there;
// goroutines that it starts do not. The error has fs.ErrNotExist if path is gone.
func InNetwork(path string, f func() error) error {
	return sandbox.OnThread(func() error {
		if err := setns(path, unix.CLONE_NEWNET); err != nil {
			return err
		}
		return f()
	})
}

// inNamespaces runs f with the node's network and host name. A process that f
// starts stays there.
func (n *Node) inNamespaces(f func() error) error {
	return sandbox.OnThread(func() error {
		if err := setns(n.NetNS(), unix.CLONE_NEWNET); err != nil {
			return fmt.Errorf("enter %s: %w", n.Name, err)
		}
		if err := setns(n.utsPath(), unix.CLONE_NEWUTS); err != nil {
			return fmt.Errorf("enter %s: %w", n.Name, err)
		}
		return f()
	})
}

func setns(path string, kind int) error {
	f, err := openNamespace(path)
	if err != nil {
		return err
	}
	defer f.Close()
	if err := unix.Setns(int(f.Fd()), kind); err != nil {
		return fmt.Errorf("setns %s: %w", path, err)
	}
	return nil
}

func openNamespace(path string) (*os.File, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	fs := unix.Statfs_t{}
	if err := unix.Fstatfs(int(f.Fd()), &fs); err != nil {
		return nil, errors.Join(fmt.Errorf("statfs %s: %w", path, err), f.Close())
	}
	if fs.Type != unix.NSFS_MAGIC {
		return nil, errors.Join(fmt.Errorf("%w: %s", ErrGone, path), f.Close())
	}
	return f, nil
}

// makeNetNS creates a network namespace that exists as long as it is mounted on
// path.
func makeNetNS(path string) error {
	return sandbox.OnThread(func() error {
		ns, err := netns.New()
		if err != nil {
			return fmt.Errorf("create network namespace: %w", err)
		}
		return errors.Join(pin("net", path), ns.Close())
	})
}

// makeUTS does the same for a UTS namespace with that host name.
func makeUTS(path, hostname string) error {
	return sandbox.OnThread(func() error {
		if err := unix.Unshare(unix.CLONE_NEWUTS); err != nil {
			return fmt.Errorf("create UTS namespace: %w", err)
		}
		if err := unix.Sethostname([]byte(hostname)); err != nil {
			return fmt.Errorf("set host name: %w", err)
		}
		return pin("uts", path)
	})
}

// pin mounts a namespace of the calling thread on path.
func pin(kind, path string) error {
	if err := os.WriteFile(path, nil, 0o444); err != nil {
		return fmt.Errorf("create mount point: %w", err)
	}
	source := fmt.Sprintf("/proc/%d/task/%d/ns/%s", os.Getpid(), unix.Gettid(), kind)
	if err := unix.Mount(source, path, "", unix.MS_BIND, ""); err != nil {
		return fmt.Errorf("mount namespace on %s: %w", path, err)
	}
	return nil
}
