package node

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/restic"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/durable"
	"github.com/swarmdr/swarmdr/internal/sys/textfile"
	"github.com/swarmdr/swarmdr/internal/sys/units"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// Options describe the host that serves a request.
type Options struct {
	Host *host.Host
	// Restricted means that the caller has not logged in as root, so that volumes.bind_paths limits
	// restores as well as backups.
	Restricted bool
}

// worker carries out one request.
type worker struct {
	Options
	Request
	step    func(format string, args ...any)
	engine  *engine.Client
	program restic.Program
	result  Result
}

func (w *worker) run(ctx context.Context) (err error) {
	if w.engine, err = w.Host.Engine(); err != nil {
		return err
	}
	if w.program, err = restic.Find(ctx, w.Host.Config.Volumes.Restic); err != nil {
		return err
	}
	if w.Op == Check {
		return w.check(ctx)
	}
	do := map[Op]func(context.Context) error{Backup: w.backUp, Forget: w.forget, Restore: w.restore, Load: w.load}[w.Op]
	if do == nil {
		return fmt.Errorf("unknown operation %q: install the same version of swarmdr on both hosts", w.Op)
	}
	if _, err := w.Host.StateDir(); err != nil {
		return err
	}
	lock, err := w.lock(ctx)
	if err != nil {
		return err
	}
	defer lock.Close()
	if err := Resume(ctx, w.Host); err != nil {
		return err
	}
	return do(ctx)
}

func (w *worker) lock(ctx context.Context) (*os.File, error) {
	path := statePath(w.Host, "volume.lock")
	expired, cancel := context.WithCancel(ctx)
	cancel()
	if lock, err := durable.LockFile(expired, path); err == nil {
		return lock, nil
	}
	w.step("waiting for another backup or restore on this host")
	return durable.LockFile(ctx, path)
}

func statePath(h *host.Host, name string) string { return filepath.Join(h.Config.StateDir, name) }

// ownPassword returns the password of this host's repositories, and creates it on the first call.
func (w *worker) ownPassword() (string, error) {
	path := statePath(w.Host, "volume.key")
	if !pathExists(path) { // the caller holds the lock
		if err := durable.CreateSecret(path, []byte(rand.Text()+rand.Text()+"\n")); err != nil {
			return "", err
		}
	}
	text, err := textfile.Read(path)
	if password := strings.TrimSpace(string(text)); password != "" || err != nil {
		return password, err
	}
	return "", fmt.Errorf("%s is empty: remove it to begin a new repository", path)
}

// ownRepository opens this host's repository in a store.
func (w *worker) ownRepository(store snapshot.Store, password string) (*restic.Repository, error) {
	backend, err := host.ResticBackend(store)
	return &restic.Repository{
		Program: w.program, Backend: backend, Path: volumes.RepositoryPath(w.Cluster, w.Hostname, password),
		Password: password, CacheDir: statePath(w.Host, "restic-cache"),
	}, err
}

// reportProgress announces a transfer, and makes the repository report how far it is.
func (w *worker) reportProgress(r *restic.Repository, what string) {
	w.step("%s", what)
	r.Progress = func(done, total int64) {
		if total > 0 {
			w.step("%s: %s of %s", what, units.Size(done), units.Size(total))
		} else {
			w.step("%s: %s", what, units.Size(done))
		}
	}
}

// tasks returns the running containers of the service.
func (w *worker) tasks(ctx context.Context) ([]engine.Container, error) {
	all, err := w.engine.Containers(ctx)
	return slices.DeleteFunc(all, func(c engine.Container) bool { return c.ServiceID != w.ServiceID || c.ServiceID == "" }), err
}

// location is where the files of a mount are on this host.
type location struct {
	// path has no symbolic links. It is empty for a volume that does not exist.
	path string
	// onHost means that the path is not Docker's own: it is a bind mount, or a volume that binds a directory.
	onHost bool
	// onDevice means that Docker mounts a device on the path while a container uses the volume.
	onDevice bool
}

func (w *worker) locate(ctx context.Context, m Mount) (l location, err error) {
	l, options := location{path: m.Source, onHost: true}, m.Options
	if m.Kind == workload.Volume {
		v, err := w.engine.Volume(ctx, m.Source)
		if l = (location{}); err != nil {
			return l, err
		}
		if v != nil && v.Driver != "local" {
			return l, fmt.Errorf("it has the driver %s, and only local volumes are supported", v.Driver)
		}
		if v != nil {
			l.path, options = v.Mountpoint, v.Options
		}
		if l.onDevice = options["device"] != ""; l.onDevice && strings.Contains(options["o"], "bind") {
			l = location{path: options["device"], onHost: true}
		}
	}
	if l.path != "" {
		l.path, err = resolve(l.path)
	}
	return l, err
}

// resolve follows the symbolic links in the part of a path that exists.
func resolve(path string) (string, error) {
	if !filepath.IsAbs(path) {
		return "", fmt.Errorf("%q is not an absolute path", path)
	}
	resolved, err := filepath.EvalSymlinks(path)
	if !errors.Is(err, fs.ErrNotExist) {
		return resolved, err
	}
	if _, err := os.Lstat(path); err == nil {
		return "", fmt.Errorf("%s is a link to a path that does not exist", path)
	}
	parent, err := resolve(filepath.Dir(filepath.Clean(path)))
	return filepath.Join(parent, filepath.Base(path)), err
}

func (w *worker) checkAllowed(l location) error {
	isAbove := func(dir string) bool {
		dir, err := resolve(dir)
		return err == nil && strings.HasPrefix(l.path+"/", strings.TrimSuffix(dir, "/")+"/")
	}
	if l.onHost && !slices.ContainsFunc(w.Host.Config.Volumes.BindPaths, isAbove) {
		return ErrNotAllowed
	}
	return nil
}
