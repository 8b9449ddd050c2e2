package recover

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"os"
	"slices"
	"strings"

	"github.com/moby/swarmkit/v2/api"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/sys/find"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
	"github.com/swarmdr/swarmdr/pkg/recover/internal/hostport"
	"github.com/swarmdr/swarmdr/pkg/recover/internal/nodedir"
	"github.com/swarmdr/swarmdr/pkg/recover/internal/swarmstate"
)

// OtherHost describes a host that gets the node ID of the snapshot's manager although it is
// known to be another host. It does not get that manager's labels and availability.
type OtherHost struct {
	// NodeID and Hostname identify the voter that this host was, and Reason explains why it cannot
	// keep that ID. All three are empty for a new host.
	NodeID   string `json:"node_id,omitempty"`
	Hostname string `json:"hostname,omitempty"`
	Reason   string `json:"reason,omitempty"`
	// ManagerLabels are the names of the labels that the snapshot's manager had, and
	// ManagerAvailability is the availability that it had.
	ManagerLabels       []string `json:"manager_labels,omitempty"`
	ManagerAvailability string   `json:"manager_availability"`
	// Pinned lists, by node ID, the services whose constraints name one of the two nodes.
	Pinned map[string][]string `json:"pinned,omitempty"`
}

// identifyHost decides which node of the snapshot this host becomes.
func (e *Evidence) identifyHost(o GatherOptions, opened fs.FS) error {
	s := e.Snapshot
	addrs := slices.Clone(o.Snapshot.Addrs)
	advertised, _ := hostport.Parse(o.Advertise, s.Manager.Addr) // NewPlan reports the error
	if at, err := netip.ParseAddrPort(advertised); err == nil {  // behind NAT no interface has that address
		addrs = append(addrs, at.Addr())
	}
	if o.Snapshot.As == "" && (s.Here || isHere(s.Manager.Addr, addrs)) {
		return nil
	}
	voter, by, err := e.chooseVoter(o, addrs)
	switch {
	case err != nil:
		return err
	case voter.NodeID == s.Manager.NodeID:
		return nil
	case by == "" && namesManager(o.Managers, s.Manager):
		return e.relabel(&OtherHost{})
	case by == "":
		return nil
	}
	name := e.hostname(voter.NodeID)
	cert, err := nodedir.CertificateAs(opened, e.state, voter.NodeID)
	if err != nil {
		return e.relabel(&OtherHost{NodeID: voter.NodeID, Hostname: name, Reason: err.Error()})
	}
	o.Snapshot.Certificate = cert
	from := s.Manager
	s.TakenFrom = &from
	s.RecognizedBy = by
	s.Manager, s.Here = Peer{NodeID: voter.NodeID, Hostname: name, Addr: voter.Addr}, isHere(voter.Addr, o.Snapshot.Addrs)
	e.Contents.NodeID, e.Contents.RaftID, e.Contents.Address = voter.NodeID, fmt.Sprintf("%x", voter.RaftID), voter.Addr
	e.Hostname = name
	return e.readCertificates(opened)
}

// The values of Fetched.RecognizedBy for a host that has nothing of its manager.
const (
	ByOption      = "option"
	ByElimination = "elimination"
)

// ErrAmbiguousHost is returned by Gather for SnapshotSource.Infer.
var ErrAmbiguousHost = errors.New("this host could take the place of several managers")

// chooseVoter returns the voter that this host becomes, and the evidence for that choice. by is empty if nothing
// identifies one voter.
func (e *Evidence) chooseVoter(o GatherOptions, addrs []netip.Addr) (voter raftlog.Member, by string, err error) {
	var unnamed []raftlog.Member
	var names []string
	for _, m := range e.state.Members {
		p := Peer{NodeID: m.NodeID, Hostname: e.hostname(m.NodeID)}
		isElsewhere := namesManager(o.Managers, p) || (o.Snapshot.As == "" && namesManager(o.Workers, p))
		if e.staysManager(m.NodeID) && !isElsewhere && (o.Snapshot.As == "" || p.hasName(o.Snapshot.As)) {
			unnamed = append(unnamed, m)
			names = append(names, m.NodeID)
		}
	}
	if as := o.Snapshot.As; as != "" {
		if len(unnamed) != 1 {
			return voter, "", cmp.Or(refuseAmbiguous(as, names), fmt.Errorf("this host cannot be %s: %w, or another host is named for it", as, ErrUnknownManager))
		}
		return unnamed[0], ByOption, nil
	}
	if voter, by = e.recognize(o, addrs); by != "" || !o.Snapshot.Infer {
		return voter, by, nil
	}
	if len(unnamed) == 1 {
		return unnamed[0], ByElimination, nil
	}
	return voter, "", e.refuseGuess(unnamed)
}

// refuseGuess refuses if services have data on a candidate other than the snapshot's manager, which is the default.
func (e *Evidence) refuseGuess(candidates []raftlog.Member) error {
	swarm, _ := decodeWorkloads(e.state) // the plan warns if the services cannot be read
	needs := workload.New(swarm).Requirements()
	var all []string
	matters := false
	for _, m := range candidates {
		text := e.hostname(m.NodeID)
		if r, has := find.First(needs[m.NodeID], func(r workload.Requirement) bool { return r.Kind != workload.Image }); has {
			text += " (with data of service " + r.Service + ")"
			matters = matters || m.NodeID != e.Contents.NodeID
		}
		all = append(all, text)
	}
	if !matters {
		return nil
	}
	slices.Sort(all)
	return fmt.Errorf("%w: %s", ErrAmbiguousHost, strings.Join(all, ", "))
}

// recognize returns the voter that this host was, and the evidence for it. The certificate comes
// first, because it is on the same disk as the volumes. recognize does not query dockerd: a run that
// was interrupted with dockerd stopped must arrive at the same token.
func (e *Evidence) recognize(o GatherOptions, addrs []netip.Addr) (voter raftlog.Member, by string) {
	for _, sign := range []struct {
		name    string
		matches func(raftlog.Member) bool
	}{
		{"node certificate", func(m raftlog.Member) bool { return hasCertificateOf(e.Dir, m.NodeID) }},
		{"address", func(m raftlog.Member) bool { return isHere(m.Addr, addrs) }},
		{"host name", func(m raftlog.Member) bool { return e.hostname(m.NodeID) == o.Snapshot.Hostname }},
	} {
		found := slices.DeleteFunc(slices.Clone(e.state.Members), func(m raftlog.Member) bool { return !sign.matches(m) })
		if len(found) != 1 {
			continue
		}
		id := found[0].NodeID
		if e.staysManager(id) && !namesManager(o.Managers, Peer{NodeID: id, Hostname: e.hostname(id)}) {
			return found[0], sign.name
		}
	}
	return raftlog.Member{}, ""
}

func hasCertificateOf(dir, nodeID string) bool {
	leaf, err := nodedir.ReadLeaf(os.DirFS(dir))
	return err == nil && leaf.Subject.CommonName == nodeID
}

// staysManager is false for a voter that is being demoted.
func (e *Evidence) staysManager(nodeID string) bool {
	n, err := e.state.Node(nodeID)
	return err == nil && n != nil && n.Role == api.NodeRoleManager && n.Spec.DesiredRole == api.NodeRoleManager
}

// namesManager reports whether the operator specified that the manager is on another host.
func namesManager(named []NamedDaemon, p Peer) bool {
	return slices.ContainsFunc(named, func(d NamedDaemon) bool { return p.hasName(d.Name) })
}

// relabel records that this host is not the snapshot's host. It also changes the labels in the state,
// so that the plan evaluates the services against the labels after the recovery.
func (e *Evidence) relabel(h *OtherHost) error {
	self := e.Contents.NodeID
	node, err := e.state.Node(self)
	if err != nil || node == nil {
		return err
	}
	swarm, err := workload.Decode(nil, e.state.OfKind(raftlog.KindService), nil)
	if err != nil {
		return err
	}
	h.ManagerAvailability = availability(node)
	h.Pinned = map[string][]string{}
	h.ManagerLabels = slices.DeleteFunc(e.labels(self), func(name string) bool { return strings.HasPrefix(name, workload.DataLabelPrefix) })
	for _, s := range swarm.Services {
		for _, id := range []string{self, h.NodeID} {
			if id != "" && slices.ContainsFunc(s.Constraints, func(c string) bool { return strings.Contains(strings.ToLower(c), id) }) {
				h.Pinned[id] = append(h.Pinned[id], s.Name)
			}
		}
	}
	e.Snapshot.OtherHost = h
	return swarmstate.Repairs{Relabel: e.relabeling()}.Apply(e.state)
}

func (e *Evidence) relabeling() swarmstate.Relabel {
	if e.Snapshot == nil || e.Snapshot.OtherHost == nil {
		return swarmstate.Relabel{}
	}
	return swarmstate.Relabel{NodeID: e.Contents.NodeID, From: e.Snapshot.OtherHost.NodeID}
}

// isOtherVoter reports whether this host becomes another voter than the snapshot's manager.
func (e *Evidence) isOtherVoter() bool { return e.Snapshot != nil && e.Snapshot.TakenFrom != nil }

// sourceNodeID returns the node whose directory the recovery starts from.
func (e *Evidence) sourceNodeID() string {
	if e.isOtherVoter() {
		return e.Snapshot.TakenFrom.NodeID
	}
	return e.Contents.NodeID
}
