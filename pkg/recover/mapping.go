package recover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/sys/find"
)

// MappedHost is a host that takes the place of a node: its labels, its availability, the constraints that
// name it, and its data.
type MappedHost struct {
	// NodeID and Name identify the node before the recovery. NodeID is empty for a host that replaces none.
	NodeID string `json:"node_id,omitempty"`
	Name   string `json:"name,omitempty"`
	// Option and Host are NamedDaemon.Name and NamedDaemon.Host. Both are empty for this host.
	Option string `json:"option,omitempty"`
	Host   string `json:"host,omitempty"`
	// Hostname is the host's own name. It is empty if its dockerd did not answer.
	Hostname string `json:"hostname,omitempty"`
	Worker   bool   `json:"worker,omitempty"`
	// Member means that the host is another node of the swarm already.
	Member bool `json:"member,omitempty"`
	// Shares is set if the host takes the place of another node too. Worker is then true, whatever the role of the node was.
	Shares *SharedHost `json:"shares,omitempty"`
}

func (h MappedHost) sharesThisHost() bool { return h.Shares != nil && h.Shares.Name == "" }

// subject returns the Problem.Node of its steps.
func (h MappedHost) subject() string {
	if h.Shares != nil {
		return h.Name
	}
	return h.String()
}

// IsHere reports whether it is the host that runs the recovery.
func (h MappedHost) IsHere() bool { return h.Option == "" }

// String returns the name by which the operator knows the host now.
func (h MappedHost) String() string { return cmp.Or(h.Hostname, h.Option, h.Name, "this host") }

// mapping returns this host, the named managers and the new workers.
func (e *Evidence) mapping() []MappedHost {
	self := MappedHost{NodeID: e.Contents.NodeID, Name: e.Hostname, Hostname: e.Engine.Hostname}
	switch {
	case e.Serving != nil:
		self.NodeID = e.Serving.Self
	case e.isOtherHost():
		self.NodeID = e.Snapshot.OtherHost.NodeID
		self.Name = e.Snapshot.OtherHost.Hostname
	}
	if e.Snapshot == nil {
		self.Hostname = cmp.Or(self.Hostname, self.Name)
	}
	all := []MappedHost{self}
	for _, m := range e.Managers {
		h := MappedHost{NodeID: m.NodeID, Name: m.Hostname, Option: m.Name, Host: m.Host, Hostname: m.Status.Hostname}
		switch {
		case h.NodeID != "":
		case e.Serving != nil:
			nodes := slices.DeleteFunc(e.Serving.nodesNamed(m.Name), func(n Node) bool { return !n.Manager && !n.Voter })
			n, isLost := find.First(nodes, func(n Node) bool { return !n.Reachable })
			if !isLost && len(nodes) > 0 {
				n = nodes[0]
			}
			h.NodeID = n.ID
			h.Name = n.Hostname
		case e.isOtherHost() && e.Snapshot.Manager.hasName(m.Name):
			h.NodeID = e.Contents.NodeID
			h.Name = e.Hostname
		}
		all = append(all, h)
	}
	for _, w := range e.NewWorkers {
		all = append(all, MappedHost{
			NodeID: w.NodeID, Name: w.Hostname, Option: w.Name, Host: w.Host, Hostname: w.Status.Hostname, Worker: true,
			Member: w.Status.NodeID != "" && w.Shares == nil, Shares: w.Shares,
		})
	}
	return all
}

func (e *Evidence) isOtherHost() bool { return e.Snapshot != nil && e.Snapshot.OtherHost != nil }

// swapsID reports whether a node ID ends up on another host than the node's labels and data.
func (e *Evidence) swapsID(id string) bool {
	return e.isOtherHost() && (id == e.Contents.NodeID || id == e.Snapshot.OtherHost.NodeID)
}

// daemonOf returns the dockerd of a host, or the zero value if the options lack the host.
func (o GatherOptions) daemonOf(h MappedHost) NamedDaemon {
	named := o.Managers
	switch {
	case h.IsHere(), h.sharesThisHost():
		return NamedDaemon{Name: h.String(), Host: h.Host, Daemon: o.Survivor, IsEmptyDir: isEmptyDir}
	case h.Worker:
		named = o.Workers
	}
	d, _ := find.First(named, func(d NamedDaemon) bool { return d.Name == h.Option })
	return d
}

// queryWorkers finds the node that each new worker replaces, and asks its dockerd.
func (e *Evidence) queryWorkers(ctx context.Context, named []NamedDaemon) {
	named = slices.DeleteFunc(slices.Clone(named), e.isOwnNode)
	e.NewWorkers = make([]Manager, len(named))
	var wg sync.WaitGroup
	for i, d := range named {
		w := &e.NewWorkers[i]
		w.Name = d.Name
		w.Host = d.Host
		w.Shares = d.Shares
		if found := e.workersNamed(*w); len(found) == 1 {
			w.NodeID, w.Hostname = found[0].NodeID, found[0].Hostname
		}
		wg.Go(func() {
			var err error
			if w.Status, err = d.Daemon.Status(ctx); err != nil {
				w.Error = err.Error()
				w.HostKeyChanged = errors.Is(err, ErrHostKeyChanged)
			}
		})
	}
	wg.Wait()
}

// workersNamed returns the nodes with a host name or node ID. If some of them are not ready, it returns only these.
func (e *Evidence) workersNamed(named Manager) []Worker {
	all := slices.Clone(e.Workers)
	for _, n := range e.nonVoters { // the role changes some seconds after the vote is removed
		if e.isDemoted(n.NodeID) && e.worker(n.NodeID).NodeID == "" {
			all = append(all, Worker{NodeID: n.NodeID, Hostname: n.Hostname})
		}
	}
	if named.Shares != nil && e.Rewind == nil {
		for _, p := range append(slices.Clone(e.Peers), Peer{NodeID: e.Contents.NodeID, Hostname: e.Hostname}) {
			all = append(all, Worker{NodeID: p.NodeID, Hostname: p.Hostname})
		}
		for _, n := range e.nonVoters {
			if e.isStale(n.NodeID) {
				all = append(all, Worker{NodeID: n.NodeID, Hostname: n.Hostname})
			}
		}
	}
	all = slices.DeleteFunc(all, func(w Worker) bool { return w.Hostname != named.Name && w.NodeID != named.Name })
	if lost := slices.DeleteFunc(slices.Clone(all), func(w Worker) bool { return e.isReady(w.NodeID) }); len(lost) > 0 {
		return lost
	}
	return all
}

func (e *Evidence) isReady(nodeID string) bool {
	return e.Serving != nil && slices.ContainsFunc(e.Serving.Nodes, func(n Node) bool { return n.ID == nodeID && n.Ready })
}

// Replaces reports whether a new host takes the place of the worker with this node ID.
func (e *Evidence) Replaces(nodeID string) bool {
	return slices.ContainsFunc(e.NewWorkers, func(w Manager) bool { return w.NodeID == nodeID })
}

// refuseWorkers reports everything that is wrong with the new workers.
func (e *Evidence) refuseWorkers(o PlanOptions) (failed error) {
	for i, w := range e.NewWorkers {
		var ids []string
		for _, old := range e.workersNamed(w) {
			ids = append(ids, old.NodeID)
		}
		isTaken := func(other Manager) bool { return other.Host == w.Host }
		err := refuseAmbiguous(w.Name, ids)
		st := w.Status
		switch {
		case err != nil:
		case len(ids) == 0 && len(e.managersNamed(w.Name)) > 0:
			err = fmt.Errorf("%s was a manager, so name its host as that of a manager: %w", w.Name, ErrUnknownWorker)
		case len(ids) == 0:
			err = fmt.Errorf("%s: %w", w.Name, ErrUnknownWorker)
		case e.isReady(w.NodeID), st.NodeID == w.NodeID:
			err = fmt.Errorf("%s is not a lost worker: %w", w.Name, ErrAlive)
		case slices.ContainsFunc(e.NewWorkers[:i], func(other Manager) bool { return other.NodeID == w.NodeID }):
			err = fmt.Errorf("worker %s is named twice", w.Name)
		case slices.ContainsFunc(o.Promote, func(name string) bool { return name == w.Hostname || name == w.NodeID }):
			err = fmt.Errorf("worker %s cannot be both replaced and promoted", w.Name)
		case w.Shares != nil:
			err = e.refuseSharing(w)
		case st.State == StateInactive && (slices.ContainsFunc(e.Managers, isTaken) || slices.ContainsFunc(e.NewWorkers[:i], isTaken)):
			err = fmt.Errorf("the host %s is named for two nodes", w.Host)
		case e.isDemoted(w.NodeID) && isStuckAs(st, w.Hostname): // it leaves, and joins as a worker
		case w.Error == "" && st.State != StateInactive && !e.hasNode(st.NodeID):
			err = fmt.Errorf("the host %s for worker %s is in a swarm already: %w", w.Host, w.Name, ErrOtherSwarm)
		}
		failed = errors.Join(failed, err)
	}
	return failed
}

// isStuckAs reports whether dockerd has that host name, and cannot start its node. It reports no node ID then.
func isStuckAs(st Status, hostname string) bool {
	return st.Hostname == hostname && (st.State == StateLocked || st.State == StateError)
}

func (e *Evidence) hasNode(id string) bool {
	if e.Serving != nil {
		return e.Serving.hasNode(id)
	}
	return slices.ContainsFunc(e.Workers, func(w Worker) bool { return w.NodeID == id })
}

// mapping returns the hosts of Evidence.mapping, without the managers that keep working and take no further place.
func (p *Plan) mapping() []MappedHost {
	return slices.DeleteFunc(p.Evidence.mapping(), func(h MappedHost) bool {
		isShared := slices.ContainsFunc(p.Evidence.NewWorkers, func(w Manager) bool { return w.Shares != nil && w.Shares.Name == h.Option })
		return p.serves() && !h.Worker && !p.joins(h.NodeID) && !isShared
	})
}

// planMapping adds the hosts and the replacements of workers to a plan whose other steps are complete.
func (p *Plan) planMapping() {
	p.Mapping = p.mapping()
	for _, h := range p.Mapping {
		if h.Worker {
			p.insertBeforeVerify(h.replaceStep())
			p.Identities = append(p.Identities, Identity{Name: h.Name, NodeID: h.NodeID, Why: "another host replaces it"})
		}
	}
}

func (h MappedHost) replaceStep() Step {
	if h.Shares != nil {
		return Step{StepReplaceWorker, h.NodeID, fmt.Sprintf("remove %s, and move its services to %s", h.Name, h.Shares)}
	}
	text := "join %s as a worker, give it the place of %s, and remove that node"
	if h.Member {
		text = "give %s the place of %s, and remove that node"
	}
	return Step{StepReplaceWorker, h.NodeID, fmt.Sprintf(text, h.Host, h.Name)}
}

func (p *Plan) insertBeforeVerify(s Step) {
	verify := slices.IndexFunc(p.Steps, func(s Step) bool { return s.Kind == StepVerify || s.Kind == StepVerifyRepair })
	p.Steps = slices.Insert(p.Steps, verify, s)
}

// HostOf returns the host that takes the place of a node.
func (p *Plan) HostOf(nodeID string) (MappedHost, bool) {
	return find.First(p.Mapping, func(h MappedHost) bool { return h.NodeID == nodeID && nodeID != "" })
}

// Renaming is a change of the node.hostname constraints of a service.
type Renaming struct {
	Service string                     `json:"service"`
	Changes workload.ConstraintChanges `json:"changes"`
	// Manual means that the run leaves it to the operator.
	Manual bool `json:"manual,omitempty"`
}

// planRenaming adds a step if constraints name a host whose name changes, or is not known yet.
func (p *Plan) planRenaming(model *workload.Model) {
	pinned := model.PinnedByName()
	p.Services.Pinned = pinned
	changes := p.constraintChanges(func(h MappedHost) string { return cmp.Or(h.Hostname, "(its new name)") })
	for _, s := range model.Services() {
		if len(changes[s.ID]) > 0 {
			p.Services.Renamings = append(p.Services.Renamings, Renaming{s.Name, changes[s.ID], !p.mayRewrite(s)})
		} else {
			delete(pinned, s.ID)
		}
	}
	if len(p.Services.Renamings) > 0 {
		p.insertBeforeVerify(Step{Kind: StepRenameHosts, Text: "change the node.hostname constraints to the new host names"})
	}
}
