// Package worker makes a worker find managers that have new addresses. It runs on the
// worker's host.
package worker

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/durable"
	"github.com/swarmdr/swarmdr/internal/sys/nodecert"
	"github.com/swarmdr/swarmdr/internal/sys/textfile"
	"github.com/swarmdr/swarmdr/pkg/recover/internal/fault"
	"github.com/swarmdr/swarmdr/pkg/recover/internal/hostport"
	"github.com/swarmdr/swarmdr/pkg/recover/internal/nodedir"
)

var (
	// ErrNotWorker is returned by Redirect for the directory of a manager.
	ErrNotWorker = errors.New("not a worker's swarm directory")
	// ErrNoManagerReachable is returned by Redirect when no manager of the worker's swarm answers.
	ErrNoManagerReachable = errors.New("no manager of the swarm is reachable")
	// ErrNeedsRestart means that the worker's list of managers is unreadable. A restart replaces it.
	ErrNeedsRestart = errors.New("cannot redirect the worker without a restart")
)

// findTimeout bounds how long a worker may take to find a manager: it waits up to 8 s between two
// attempts (swarmkit agent.go).
const findTimeout = 90 * time.Second

// Remote is a manager as a worker knows it, in the format of state.json.
type Remote struct {
	NodeID string `json:"node_id"`
	Addr   string `json:"addr"`
}

// Identity is read from a manager's certificate; zero if no manager answers.
type Identity struct{ NodeID, ClusterID string }

// Control stops and starts the worker's dockerd.
type Control interface {
	Stop(ctx context.Context) error
	Start(ctx context.Context) error
}

// Options are the new addresses, and the means to pass them to the worker.
type Options struct {
	Dir      string   // the swarm directory of the worker
	Managers []string // HOST:PORT, or HOST
	// Probe identifies the manager at each address.
	Probe func(ctx context.Context, addrs []string) []Identity
	// Relay forwards the old addresses to the new ones on this host until done returns true or ctx is
	// done. Without Relay, Control restarts dockerd, and with it the worker's containers.
	Relay    func(ctx context.Context, from, to []string, done func() (bool, error)) error
	Control  Control
	Progress func(text string)
}

// Result lists the managers that the worker knows now. Changed is false if it knew them
// before.
type Result struct {
	NodeID   string   `json:"node_id"`
	Managers []Remote `json:"managers"`
	Changed  bool     `json:"changed"`
}

// Redirect makes a worker find its managers at new addresses. It identifies the managers
// by the certificates that they present there; the worker still checks them itself. It can
// be repeated at any time.
func Redirect(ctx context.Context, o Options) (*Result, error) {
	leaf, err := nodedir.ReadLeaf(os.DirFS(o.Dir))
	if err != nil {
		return nil, err
	}
	if !slices.Contains(leaf.Subject.OrganizationalUnit, nodecert.WorkerRole) {
		return nil, fmt.Errorf("%s: %w", o.Dir, ErrNotWorker)
	}
	known, err := ReadRemotes(o.Dir)
	if err != nil && o.Relay != nil { // a restart replaces the file, which a full disk may have emptied
		return nil, fmt.Errorf("%w: %w", ErrNeedsRestart, err)
	}
	want, err := o.findManagers(ctx, leaf.Subject.Organization)
	if err != nil {
		return nil, err
	}
	r := &Result{NodeID: leaf.Subject.CommonName, Managers: known}
	if knowsAny(known, want) {
		return r, nil
	}
	r.Changed = true
	if o.Relay == nil {
		err = o.restart(ctx, want)
	} else {
		err = o.relay(ctx, known, want)
	}
	if err != nil {
		return nil, err
	}
	r.Managers, err = ReadRemotes(o.Dir)
	return r, err
}

// findManagers returns the managers that answer. A manager of another swarm is an error.
func (o Options) findManagers(ctx context.Context, cluster []string) ([]Remote, error) {
	var addrs []string
	for _, m := range o.Managers {
		host, port := hostport.Split(m)
		if port == "" {
			port = hostport.DefaultPort
		}
		addrs = append(addrs, net.JoinHostPort(host, port))
	}
	var found []Remote
	for i, a := range o.Probe(ctx, addrs) {
		switch {
		case a.NodeID == "":
			o.Progress(addrs[i] + " is unreachable")
		case !slices.Contains(cluster, a.ClusterID):
			return nil, fmt.Errorf("%s is node %s of swarm %s: %w", addrs[i], a.NodeID, a.ClusterID, fault.ErrOtherSwarm)
		default:
			found = append(found, Remote{a.NodeID, addrs[i]})
		}
	}
	if len(found) == 0 {
		return nil, fmt.Errorf("%w: tried %v", ErrNoManagerReachable, addrs)
	}
	return found, nil
}

// knowsAny reports whether the worker has connected to a manager in want. That is enough, because
// dockerd records the other managers that this manager lists.
func knowsAny(known, want []Remote) bool {
	return slices.ContainsFunc(known, func(r Remote) bool { return slices.Contains(want, r) })
}

// ReadRemotes reads dockerd's last known list of managers. The list is not encrypted (swarmkit
// node/node.go, persistentRemotes).
func ReadRemotes(dir string) (known []Remote, err error) {
	data, err := textfile.Read(filepath.Join(dir, nodedir.RemotesFile))
	if err != nil {
		return nil, fmt.Errorf("read the worker's list of managers: %w", err)
	}
	if err := json.Unmarshal(data, &known); err != nil {
		return nil, fmt.Errorf("read %s: %v", nodedir.RemotesFile, err)
	}
	return known, nil
}

// relay lets the running worker reach a new manager at an old address. That manager lists the others,
// and dockerd records them.
func (o Options) relay(ctx context.Context, known, want []Remote) error {
	ctx, cancel := context.WithTimeoutCause(ctx, findTimeout, fault.ErrTimeout)
	defer cancel()
	from := o.unreachableAddrs(ctx, addrsOf(known))
	to := addrsOf(want)
	o.Progress(fmt.Sprintf("redirecting the worker from %v to %v", from, to))
	err := o.Relay(ctx, from, to, func() (bool, error) {
		now, err := ReadRemotes(o.Dir)
		if err != nil {
			return false, nil //nolint:nilerr // dockerd replaces the file
		}
		return knowsAny(now, want), nil
	})
	if err != nil && context.Cause(ctx) != nil {
		return fmt.Errorf("wait until the worker has the manager addresses %v: %w", to, context.Cause(ctx))
	}
	return err
}

func (o Options) unreachableAddrs(ctx context.Context, addrs []string) []string {
	var unreachable []string
	for i, a := range o.Probe(ctx, addrs) {
		if a.NodeID == "" {
			unreachable = append(unreachable, addrs[i])
		}
	}
	return unreachable
}

func addrsOf(remotes []Remote) []string {
	var addrs []string
	for _, r := range remotes {
		addrs = append(addrs, r.Addr)
	}
	return addrs
}

// restart replaces the list of managers while dockerd is stopped.
func (o Options) restart(ctx context.Context, want []Remote) error {
	o.Progress("restarting dockerd, which restarts the containers on this worker")
	if err := o.Control.Stop(ctx); err != nil {
		return err
	}
	err := replaceRemotes(o.Dir, want)
	return errors.Join(err, fault.LeftDown(o.Control.Start(context.WithoutCancel(ctx))))
}

// replaceRemotes keeps the old file beside the new one.
func replaceRemotes(dir string, want []Remote) error {
	path := filepath.Join(dir, nodedir.RemotesFile)
	old, err := textfile.Read(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	data, err := json.Marshal(want)
	if err != nil {
		return err
	}
	if err := durable.WriteFile(path+".swarmdr-old", old, 0o600); err != nil {
		return err
	}
	return durable.WriteFile(path, data, 0o600)
}
