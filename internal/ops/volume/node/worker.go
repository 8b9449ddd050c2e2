package node

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/restic"
	"github.com/swarmdr/swarmdr/internal/sys/durable"
	"github.com/swarmdr/swarmdr/internal/sys/mounts"
	"github.com/swarmdr/swarmdr/internal/sys/textfile"
	"github.com/swarmdr/swarmdr/internal/sys/units"
)

// Engine is the part of engine.Client that a node uses.
type Engine interface {
	Status(ctx context.Context) (engine.Status, error)
	Image(ctx context.Context, name string) (*engine.Image, error)
	SaveImage(ctx context.Context, id string, to io.Writer) error
	LoadImage(ctx context.Context, from io.Reader) (id string, err error)
	TagImage(ctx context.Context, id, name string) error
	Volume(ctx context.Context, name string) (*engine.Volume, error)
	VolumeNames(ctx context.Context) ([]string, error)
	CreateVolume(ctx context.Context, name string, options map[string]string) (*engine.Volume, error)
	Containers(ctx context.Context) ([]engine.Container, error)
	AllContainers(ctx context.Context) ([]engine.Container, error)
	ContainerState(ctx context.Context, id string) (engine.ContainerState, error)
	Pause(ctx context.Context, id string) error
	Unpause(ctx context.Context, id string) error
	Kill(ctx context.Context, id string) error
	Exec(ctx context.Context, id string, argv []string, in io.Reader, out io.Writer) error
}

// Node is the host that serves requests. Several requests may run at once, in any number of processes.
type Node struct {
	Host   *host.Host
	Engine Engine
	// StartGuard makes sure that Guard runs, even if this process is killed.
	StartGuard func() error
	// FindLayer is engine.Client.Layer. Without it, no container is searched for databases.
	FindLayer func(ctx context.Context, id string) (engine.Layer, error)
	// Restricted means that the caller has not logged in as root, so that volumes.bind_paths limits
	// restores as well as backups.
	Restricted bool
	// executable serves a request in another process. Without it, no volume is mounted from a share.
	executable string
}

// New returns the node with the dockerd of h.
func New(h *host.Host) (Node, error) {
	client, err := h.Engine()
	return Node{Host: h, Engine: client, FindLayer: client.Layer, StartGuard: func() error { return startGuard(h) }, executable: "/proc/self/exe"}, err
}

// worker carries out one request. It has what all jobs share, and answers the questions about the host itself.
// The types backup, restorer and maintainer embed it, and do one job each.
type worker struct {
	Node
	Request
	step    func(format string, args ...any)
	ask     Ask
	program restic.Program
	result  Result
	// locks are released when the request ends.
	locks []io.Closer
	// proposes means that a path counts as mounted by a container.
	proposes bool
	// hasState means that the request may write to the state directory.
	hasState  bool
	isPausing atomic.Bool
	// usedVolumes has the *engine.Volume of each name that hostPath has asked for.
	usedVolumes sync.Map
	needed      neededMounts
}

func (w *worker) run(ctx context.Context) (err error) {
	if w.needsOwnNamespace(ctx) {
		return w.runInOwnNamespace(ctx)
	}

	backups := &backup{worker: w}
	restores := &restorer{worker: w}
	upkeep := &maintainer{worker: w}
	switch w.Op {
	case Diagnose:
		w.result.Health, err = health.InspectNode(ctx, w.Host)
		return err
	case Survey:
		return w.survey(ctx)
	case Look:
		return w.look(ctx)
	case DateChanges:
		return w.dateChanges(ctx)
	case Grant:
		return w.grant()
	case Clean:
		return errors.Join(w.clean(ctx), w.removeSharedCache())
	case Inspect:
		return restores.inspect(ctx)
	case CheckPorts:
		return w.checkPorts(ctx)
	case AwaitExit:
		return restores.awaitExit(ctx)
	case Check:
		return restores.checkHost(ctx)
	}
	if w.program, err = restic.Find(ctx, w.Host.Config.Volumes.Restic); err != nil {
		return err
	}
	do := map[Op]func(context.Context) error{
		Backup: backups.backUp,

		Fetch:     restores.fetch,
		Discard:   restores.discard,
		Stage:     restores.restore,
		Restore:   restores.restore,
		Load:      restores.load,
		LoadImage: restores.loadImage,

		Verify: upkeep.verify,
		Forget: upkeep.forget,
		Repair: upkeep.repair,
	}[w.Op]
	if do == nil {
		return fmt.Errorf("unknown operation %q: %w", w.Op, ErrOtherVersion)
	}
	if _, err := w.Host.StateDir(); err != nil {
		return err
	}
	w.hasState = true
	if err := w.clean(ctx); err != nil {
		return err
	}
	w.weighUnit()
	defer func() {
		for _, lock := range w.locks {
			lock.Close()
		}
	}()
	if w.SharesCache {
		return w.withSharedCache(ctx, do)
	}
	_ = w.removeSharedCache() // a killed recovery has left it, and it only takes space
	return do(ctx)
}

// The locks in the state directory. Only a prune and a repair need the repositories for themselves.
const (
	restoreLock    = "volume.lock"
	journalLock    = "volume-locks/journal"
	repositoryLock = "volume-repository.lock"
	initLock       = "volume-init.lock"
)

type lockFunc func(ctx context.Context, path string) (io.Closer, error)

func tryLock(path string, lock lockFunc) (io.Closer, error) {
	expired, cancel := context.WithCancel(context.Background())
	cancel()
	return lock(expired, path)
}

// hold takes a lock for the rest of the request.
func (w *worker) hold(ctx context.Context, name string, lock lockFunc) error {
	path := statePath(w.Host, name)
	if err := durable.MkdirAll(filepath.Dir(path)); err != nil {
		return err
	}
	f, err := tryLock(path, lock)
	if errors.Is(err, durable.ErrLocked) {
		w.step("waiting for another backup or restore on this host")
		f, err = lock(ctx, path)
	}
	if err == nil {
		w.locks = append(w.locks, f)
	}
	return err
}

// holdMounts keeps a backup and a restore of the same data apart. The order prevents a deadlock.
func (w *worker) holdMounts(ctx context.Context, lock lockFunc) error {
	names := map[string]bool{}
	for _, m := range w.Mounts {
		names[mountLock(m.Data)] = true
	}
	if w.Method == workload.Dump {
		names["volume-locks/"+digest(w.ServiceID)] = true
	}
	for _, name := range slices.Sorted(maps.Keys(names)) {
		if err := w.hold(ctx, name, lock); err != nil {
			return err
		}
	}
	return nil
}

func mountLock(d workload.Data) string { return "volume-locks/" + digest(d.String()) }

func digest(text string) string { return fmt.Sprintf("%.8x", sha256.Sum256([]byte(text))) }

func statePath(h *host.Host, name string) string { return filepath.Join(h.Config.StateDir, name) }

const keyFile = "volume.key"

// ownPassword returns the password of this host's repositories, and creates it on the first call.
func (w *worker) ownPassword() (string, error) {
	path := statePath(w.Host, keyFile)
	if !pathExists(path) {
		if err := durable.CreateSecret(path, []byte(rand.Text()+rand.Text()+"\n")); err != nil && !pathExists(path) {
			return "", err
		}
	}
	text, err := textfile.Read(path)
	if password := strings.TrimSpace(string(text)); password != "" || err != nil {
		return password, err
	}
	return "", fmt.Errorf("%s is empty: remove it to begin a new repository", path)
}

func (w *worker) newRepository(path, password string) *restic.Repository {
	r := &restic.Repository{
		Program: w.program, Path: path, Password: password,
		Retrying: func(message string) { w.step("restic repeats a request: %s", message) },
	}
	if w.hasState {
		r.Admit = w.admit
	}
	return r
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

// exec runs a command in a container, and keeps its error output apart from the error.
func (w *worker) exec(ctx context.Context, id string, argv []string, in io.Reader, out io.Writer) error {
	err := w.Engine.Exec(ctx, id, argv, in, out)
	if exit, hasExited := errors.AsType[engine.ExitError](err); hasExited {
		w.result.CommandCode = exit.Code
		w.result.CommandOutput = exit.Output
	}
	return err
}

// tasks returns the running containers of the service.
func (w *worker) tasks(ctx context.Context) ([]engine.Container, error) {
	all, err := w.Engine.Containers(ctx)
	return slices.DeleteFunc(all, func(c engine.Container) bool { return c.ServiceID != w.ServiceID || c.ServiceID == "" }), err
}

// location is where the files of a mount are on this host.
type location struct {
	// path has no symbolic links. It is empty for a volume that does not exist.
	path string
	// named is the path that a container asks for, if onHost is true.
	named string
	// onHost means that the path is not Docker's own: it is a bind mount, or a volume that binds a directory.
	onHost bool
	// onDevice means that Docker mounts a device on the path while a container uses the volume.
	onDevice bool
	// volumeDir is Docker's directory of a volume, which no container can reach.
	volumeDir string
	// options are those that a volume has, or will get if isMissing is set. They may contain a password.
	options   map[string]string
	isMissing bool
	share     share
}

// volume returns nil for a volume that does not exist, and for Inspect, which has no dockerd.
func (w *worker) volume(ctx context.Context, name string) (*engine.Volume, error) {
	if w.Op == Inspect {
		return nil, nil
	}
	if blocked := mountsOfVolume(mounts.Read(), name).Check(ctx, mounts.Timeout); len(blocked) > 0 {
		return nil, blocked[0]
	}
	return w.Engine.Volume(ctx, name)
}

func (w *worker) locate(ctx context.Context, m Mount) (l location, err error) {
	if m.Kind != workload.Volume {
		err = w.locateOnHost(ctx, &l, m, m.Source)
		return l, err
	}
	v, err := w.volume(ctx, m.Source)
	if err != nil {
		return l, err
	}
	if v != nil && v.Driver != "local" {
		return l, fmt.Errorf("it has the driver %s, and only local volumes are supported", v.Driver)
	}
	l = location{options: m.Options, isMissing: v == nil}
	if v != nil {
		l.options = v.Options
	}
	if v != nil && workload.BoundDirectory(l.options) == "" { // Docker may have mounted a share there
		if err := w.needed.add(ctx, v.Mountpoint); err != nil {
			return l, err
		}
	}
	switch {
	case workload.BoundDirectory(l.options) != "":
		err = w.locateOnHost(ctx, &l, m, l.options["device"])
	case m.Shared && workload.IsShareVolume(l.options):
		if err = l.mountVolume(ctx, m.Source, v); err == nil {
			err = w.needed.add(ctx, l.path)
		}
	case m.Shared:
		err = notMounted(m)
	default:
		err = l.locateInDataRoot(m, v)
	}
	return l, err
}

func (l *location) locateInDataRoot(m Mount, v *engine.Volume) (err error) {
	l.onDevice = l.options["device"] != ""
	if v == nil {
		return nil
	}
	l.volumeDir = filepath.Dir(v.Mountpoint)
	l.path, err = resolve(v.Mountpoint)
	if workload.IsShareVolume(l.options) {
		l.share = mountedShare(l.path)
		l.share.name = m.Source
	}
	return err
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
