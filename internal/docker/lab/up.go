package lab

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/swarmdr/swarmdr/internal/docker/sandbox"
	"github.com/swarmdr/swarmdr/internal/sys/units"
)

// Up creates a lab and returns it when its swarm is ready. It first removes an earlier lab in the same
// directory. After an error, or if ctx is done, it removes the new lab, unless KeepOnError is set.
func Up(ctx context.Context, o Options) (*Lab, error) {
	if err := errors.Join(requireRoot(), o.Validate()); err != nil {
		return nil, err
	}
	o = o.withDefaults()
	l, err := prepare(ctx, o)
	if err != nil {
		return nil, err
	}
	if err := l.build(ctx); err != nil {
		return nil, l.abandon(err, o.KeepOnError)
	}
	return l, nil
}

// prepare finds everything that is needed, clears the directory and writes
// lab.json. Nothing else is created yet.
func prepare(ctx context.Context, o Options) (*Lab, error) {
	dir, err := resolve(o.Dir)
	if err != nil {
		return nil, err
	}
	st := state{Version: stateVersion, Dir: dir, Subnet: o.Subnet, Autolock: o.Autolock, TaskProgram: o.TaskProgram, DaemonEnv: o.DaemonEnv}
	if st.Swarmdr, err = findSwarmdr(o.Swarmdr); err != nil {
		return nil, err
	}
	dockerd, err := sandbox.Find(o.Dockerd)
	if err != nil {
		return nil, err
	}
	version, err := sandbox.Version(ctx, dockerd)
	if err != nil {
		return nil, err
	}
	if st.Nodes, err = o.plan(dockerd, version); err != nil {
		return nil, err
	}
	if err := clearDir(ctx, dir, o.Report); err != nil {
		return nil, err
	}
	if st.MadeDir, err = makeDir(dir); err != nil {
		return nil, fmt.Errorf("make directory: %w", err)
	}
	if err := st.write(); err != nil {
		return nil, err
	}
	l := newLab(dir, st)
	l.Report = o.Report
	return l, nil
}

// clearDir removes an earlier lab from dir and refuses a directory with other
// files.
func clearDir(ctx context.Context, dir string, report func(string)) error {
	old, err := Load(dir)
	if errors.Is(err, ErrNoLab) {
		return checkDir(dir)
	}
	if err != nil {
		return err
	}
	old.Report = report
	old.reportf("removing the existing lab")
	if err := old.Down(ctx); err != nil {
		return err
	}
	return checkDir(dir)
}

func findSwarmdr(path string) (string, error) {
	var err error
	if path == "" {
		path, err = os.Executable()
	} else {
		path, err = filepath.Abs(path)
	}
	if err != nil {
		return "", fmt.Errorf("find executable: %v", err)
	}
	return path, checkStatic(path)
}

// build creates the parts of the recorded lab.
func (l *Lab) build(ctx context.Context) error {
	steps := []struct {
		name string
		do   func(context.Context) error
	}{
		{"connecting the hosts", l.makeHosts},
		{"starting dockerd", func(ctx context.Context) error { return l.onAll(ctx, (*Node).start) }},
		{"importing the task image", func(ctx context.Context) error { return l.onAll(ctx, (*Node).importImage) }},
		{"forming the swarm", l.formSwarm},
		{"saving the unlock key", l.saveUnlockKey},
	}
	begin := time.Now()
	for _, step := range steps {
		l.reportf("%s", step.name)
		err := step.do(ctx)
		if cause := context.Cause(ctx); err != nil && cause != nil {
			return fmt.Errorf("%s: %w", step.name, cause)
		}
		if err != nil {
			return err
		}
	}
	l.reportf("ready after %s", units.Seconds(time.Since(begin)))
	return nil
}

func (l *Lab) onAll(ctx context.Context, f func(*Node, context.Context) error) error {
	return each(l.nodes, func(n *Node) error { return f(n, ctx) })
}

func (l *Lab) makeHosts(context.Context) error {
	err := l.makeBridge()
	if errors.Is(err, os.ErrPermission) {
		return fmt.Errorf("%w: %v", ErrNotAllowed, err)
	}
	if err != nil {
		return err
	}
	for _, n := range l.nodes {
		if err := n.make(); err != nil {
			return err
		}
	}
	return nil
}

// make creates the node's directory, namespaces, link and files.
func (n *Node) make() error {
	for _, dir := range []string{n.Dir(), n.DataRoot()} {
		if err := os.Mkdir(dir, 0o711); err != nil {
			return fmt.Errorf("make %s: %w", n.Name, err)
		}
	}
	if err := makeNetNS(n.NetNS()); err != nil {
		return err
	}
	if err := makeUTS(n.utsPath(), n.Name); err != nil {
		return err
	}
	if err := n.connect(); err != nil {
		return err
	}
	if err := n.engine().WriteConfigs(); err != nil {
		return err
	}
	return n.writeConfig()
}

// abandon removes an incomplete lab. The context of Up may have ended.
func (l *Lab) abandon(err error, keep bool) error {
	if keep {
		l.reportf("left for inspection: %s", l.dir)
		return err
	}
	return errors.Join(err, l.Down(context.Background()))
}
