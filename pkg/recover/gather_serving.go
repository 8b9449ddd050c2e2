package recover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"golang.org/x/sys/unix"

	"github.com/swarmdr/swarmdr/pkg/recover/internal/nodedir"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// gatherWithoutLog collects the evidence that is available without a log. That is enough if another
// manager reports a quorum. Otherwise it returns cause.
func (e *Evidence) gatherWithoutLog(ctx context.Context, o GatherOptions, cause error) (*Evidence, error) {
	if errors.Is(cause, unlock.ErrLocked) || errors.Is(cause, unlock.ErrWrongKey) || errors.Is(cause, context.Canceled) {
		return nil, cause
	}
	e.DirError = cause.Error()
	status, err := o.Survivor.Status(ctx)
	if err != nil {
		e.EngineError, e.hangs = err.Error(), errors.Is(err, ErrTimeout)
	}
	e.Engine = status
	e.Hostname = status.Hostname
	e.queryManagers(ctx, o.Managers)
	e.findServing(ctx, o)
	if e.Serving == nil {
		return nil, cause
	}
	e.checkOwnDir(ctx, o)
	return e, nil
}

// findServing looks for a manager of this swarm that has a quorum: first this host's own, if
// its directory is intact, then the named ones.
func (e *Evidence) findServing(ctx context.Context, o GatherOptions) {
	clusterID, self := e.identity()
	candidates := append([]NamedDaemon{{Name: e.Hostname, Daemon: o.Survivor}}, o.Managers...)
	if e.DirError != "" || !e.Leads {
		candidates = candidates[1:]
	}
	for _, d := range candidates {
		if s := awaitStableServing(ctx, d, clusterID); s != nil {
			s.Self, s.Free = self, freeSpace(e.Dir)
			s.Strays = e.strays(s)
			e.Serving = s
			e.identifySelf()
			return
		}
	}
}

// awaitStableServing gives the leader the time to find out which of two voters with one address is
// gone. It returns nil if the list stays ambiguous.
func awaitStableServing(ctx context.Context, d NamedDaemon, clusterID string) (s *Serving) {
	err := poll(ctx, goneTimeout, "one voter of each address is down", func() (bool, error) {
		s = readServing(ctx, d, clusterID)
		return s == nil || !s.isAmbiguous(), nil
	})
	if err != nil {
		return nil
	}
	return s
}

// readStableServing returns nil while the list of nodes is ambiguous.
func readStableServing(ctx context.Context, d NamedDaemon, clusterID string) *Serving {
	s := readServing(ctx, d, clusterID)
	if s == nil || s.isAmbiguous() {
		return nil
	}
	return s
}

// readServing returns the swarm as dockerd lists it. It returns nil if dockerd is in another swarm, or
// lists no leader or no majority.
func readServing(ctx context.Context, d NamedDaemon, clusterID string) *Serving {
	st, err := d.Daemon.Status(ctx)
	if err != nil || !st.Control {
		return nil
	}
	isOtherSwarm := clusterID != "" && st.ClusterID != "" && st.ClusterID != clusterID
	if isOtherSwarm {
		return nil
	}
	nodes, err := d.Daemon.Nodes(ctx)
	s := &Serving{Through: d.Name, ClusterID: st.ClusterID, Nodes: nodes}
	s.correctReachable()
	if err != nil || !s.hasLeader() || !s.tally().hasQuorum() {
		return nil
	}
	return s
}

// correctReachable marks a dead voter as unreachable if another voter has its address.
// The leader reaches the other voter there and lists the dead one as reachable (seen on
// Docker 20.10.24, after a host was reinstalled and joined again).
func (s *Serving) correctReachable() {
	for i, n := range s.Nodes {
		heard := slices.ContainsFunc(s.Nodes, func(o Node) bool { return o.ID != n.ID && o.Voter && o.Ready && o.Addr == n.Addr })
		if n.Voter && n.Down && heard {
			s.Nodes[i].Reachable = false
		}
	}
}

// isAmbiguous reports whether two voters with one address both seem to be up. Only one of
// them can answer there. The other one's heartbeat expires soon.
func (s *Serving) isAmbiguous() bool {
	seen := map[string]bool{}
	for _, n := range s.Nodes {
		if !n.Voter || n.Addr == "" || (n.Down && !n.Reachable) {
			continue
		}
		if seen[n.Addr] {
			return true
		}
		seen[n.Addr] = true
	}
	return false
}

// identity returns the cluster ID and the node ID of this host, from the log, its certificate or its
// dockerd. An unknown ID is empty.
func (e *Evidence) identity() (clusterID, nodeID string) {
	if e.Contents.NodeID != "" {
		return e.Contents.ClusterID, e.Contents.NodeID
	}
	leaf, err := nodedir.ReadLeaf(os.DirFS(e.Dir))
	if err != nil || len(leaf.Subject.Organization) == 0 {
		return "", e.Engine.NodeID
	}
	return leaf.Subject.Organization[0], leaf.Subject.CommonName
}

// identifySelf finds this host among the managers. If the directory does not contain its
// node ID, the host name decides, but only if exactly one unreachable manager has it.
func (e *Evidence) identifySelf() {
	s := e.Serving
	if n, ok := s.node(s.Self); ok {
		e.Hostname = n.Hostname
		if e.duplicateOf(n) != "" {
			e.Hostname = cmp.Or(e.Engine.Hostname, n.Hostname)
		}
		return
	}
	lost := slices.DeleteFunc(s.nodesNamed(e.Hostname), func(n Node) bool { return n.alive() || (!n.Manager && !n.Voter) })
	if e.DirError != "" && e.Hostname != "" && len(lost) == 1 {
		s.Self = lost[0].ID
	}
}

// strays returns the voters of an intact log that have no node object in the swarm.
func (e *Evidence) strays(s *Serving) []string {
	if e.state == nil || !e.Leads {
		return nil
	}
	var strays []string
	for _, m := range e.state.Members {
		if _, ok := s.node(m.NodeID); !ok {
			strays = append(strays, fmt.Sprintf("%s at %s", m.NodeID, m.Addr))
		}
	}
	return strays
}

// freeSpace returns the free bytes on the file system of dir, 0 if they cannot be read.
func freeSpace(dir string) uint64 {
	var st unix.Statfs_t
	if unix.Statfs(dir, &st) != nil && unix.Statfs(filepath.Dir(dir), &st) != nil {
		return 0
	}
	return st.Bavail * uint64(st.Bsize)
}
