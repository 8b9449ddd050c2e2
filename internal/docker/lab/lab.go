// Package lab creates real swarms on one machine, to try swarmdr and to test it.
// Each node is a real dockerd with its own containerd, data root, network
// namespace and UTS namespace. A veth pair connects it to a bridge, which has
// its own namespace too. No traffic leaves these namespaces; the Docker API of a
// node is a unix socket.
//
// Up creates a lab, Load opens an existing one, and Down removes it, even if Up
// was interrupted. A lab is stored in a directory:
//
//	DIR/lab.json       the lab's state; written before anything is created
//	DIR/unlock.key     the unlock key, mode 0600, with autolock only
//	DIR/bridge         the bridge's network namespace (a bind mount)
//	DIR/m1/net, uts    the node's namespaces (bind mounts)
//	DIR/m1/data        the data root; swarm below it
//	DIR/m1/docker.sock, dockerd.log, containerd.log
//	DIR/m1/swarmdr.yaml  swarmdr's configuration on that node
//
// Labs in different directories share nothing, not even a bridge, so they can
// use the same subnet. All functions need root.
package lab

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
)

// DefaultDir is the default directory of a lab.
const DefaultDir = "/var/lib/swarmdr/lab"

var (
	// ErrNotRoot is returned by Up, Load and Remnants: namespaces need root.
	ErrNotRoot = errors.New("a lab needs root")
	// ErrNotAllowed is returned by Up if root may not create namespaces, mounts or links.
	ErrNotAllowed = errors.New("a lab needs CAP_SYS_ADMIN and CAP_NET_ADMIN")
	// ErrNoLab is returned by Load when the directory holds no lab.
	ErrNoLab = errors.New("no lab")
	// ErrNotOurs is returned by Up when the directory holds something else.
	ErrNotOurs = errors.New("directory is not empty and not a lab")
	// ErrNoNode is returned for an unknown node name.
	ErrNoNode = errors.New("no such node")
	// ErrNotStatic is returned by Up if the executable for the task image needs a
	// dynamic loader.
	ErrNotStatic = errors.New("executable is not static")
	// ErrGone is returned by all functions that enter a node if its namespaces no
	// longer exist. A reboot removes them.
	ErrGone = errors.New("namespaces are gone")
	// ErrInside is returned by Up and Down when called on a node of the lab.
	ErrInside = errors.New("this process runs inside the lab")
)

// Lab is a swarm on this machine. Several processes may call its methods at
// once, except Up and Down.
type Lab struct {
	// Report is called with one line about things that take time or went wrong. It
	// may be nil. Several goroutines may call it.
	Report func(line string)

	state state
	dir   string
	nodes []*Node
}

// Load opens the lab in dir.
func Load(dir string) (*Lab, error) {
	if err := requireRoot(); err != nil {
		return nil, err
	}
	dir, err := resolve(dir)
	if err != nil {
		return nil, err
	}
	st, err := readState(dir)
	if err != nil {
		return nil, err
	}
	return newLab(dir, st), nil
}

// Remnants opens a lab in dir that has lost its lab.json. The Lab has no nodes. Its Down kills the
// processes and removes the mounts, but leaves the files.
func Remnants(dir string) (*Lab, error) {
	if err := requireRoot(); err != nil {
		return nil, err
	}
	dir, err := resolve(dir)
	if err != nil {
		return nil, err
	}
	return newLab(dir, state{Version: stateVersion, Dir: dir}), nil
}

func newLab(dir string, st state) *Lab {
	l := &Lab{state: st, dir: dir}
	for i := range st.Nodes {
		l.nodes = append(l.nodes, &Node{nodeState: st.Nodes[i], lab: l})
	}
	return l
}

// Dir returns the lab's directory, absolute and without symbolic links.
func (l *Lab) Dir() string { return l.dir }

// Autolock reports whether the managers lock their keys.
func (l *Lab) Autolock() bool { return l.state.Autolock }

// UnlockKeyFile returns the path of the unlock key, which exists only with
// autolock.
func (l *Lab) UnlockKeyFile() string { return filepath.Join(l.dir, "unlock.key") }

// Nodes returns all nodes, managers first.
func (l *Lab) Nodes() []*Node { return slices.Clone(l.nodes) }

// Node returns the node with that name, or ErrNoNode.
func (l *Lab) Node(name string) (*Node, error) {
	for _, n := range l.nodes {
		if n.Name == name {
			return n, nil
		}
	}
	return nil, fmt.Errorf("%w: %q", ErrNoNode, name)
}

// nodesNamed resolves all names before anything is done to the first node.
func (l *Lab) nodesNamed(names []string) ([]*Node, error) {
	var nodes []*Node
	for _, name := range names {
		n, err := l.Node(name)
		if err != nil {
			return nil, err
		}
		nodes = append(nodes, n)
	}
	return nodes, nil
}

func (l *Lab) managers() []*Node { return l.withRole(Manager) }

func (l *Lab) workers() []*Node { return l.withRole(Worker) }

func (l *Lab) withRole(r Role) []*Node {
	return slices.DeleteFunc(l.Nodes(), func(n *Node) bool { return n.Role != r })
}

func (l *Lab) bridgePath() string { return filepath.Join(l.dir, "bridge") }

func (l *Lab) reportf(format string, args ...any) {
	if l.Report != nil {
		l.Report(fmt.Sprintf(format, args...))
	}
}
