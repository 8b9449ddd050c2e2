package recover

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// fencedElsewhere returns the fenced names except this host's, which needs no fence. It
// is among the old managers, so an operator who names them all names it too.
func (e *Evidence) fencedElsewhere(fenced []string) []string {
	return slices.DeleteFunc(slices.Clone(fenced), func(name string) bool {
		isPeer := slices.ContainsFunc(e.Peers, func(p Peer) bool { return p.hasName(name) })
		return e.isOtherVoter() && e.Snapshot.Here && e.Snapshot.Manager.hasName(name) && !isPeer
	})
}

// runsHere reports whether the voter that this host becomes answers from this host's own dockerd. The
// run checks again after it has stopped that dockerd.
func (e *Evidence) runsHere() bool {
	if !e.isOtherVoter() {
		return e.Snapshot != nil && e.HasSurvivor()
	}
	mayRunNode := e.hangs || e.Engine.NodeID != ""
	return e.Snapshot.Here || (e.isSelf(e.Contents.NodeID) && mayRunNode)
}

// ErrSharedID is returned by NewPlan and Run while another host runs with the node ID that this host gets.
var ErrSharedID = errors.New("two hosts cannot share a node ID")

func refuseSharedID(text string) error { return &multiError{text, []error{ErrSharedID}} }

// refuseDuplicate refuses if another host runs with the node ID that this host gets.
func refuseDuplicate(e *Evidence) error {
	refuse := func(where string) error {
		return refuseSharedID(fmt.Sprintf("%s is still running at %s. Stop it, because %v", e.Hostname, where, ErrSharedID))
	}
	self := e.Snapshot.Manager
	if self.Alive && !e.runsHere() {
		return refuse(self.Addr)
	}
	for _, p := range e.Peers {
		if p.AnswersAs == self.NodeID && (p.Addr != self.Addr || !e.runsHere()) {
			return refuse(p.Addr)
		}
	}
	for _, m := range e.Managers {
		if e.isOtherVoter() && m.Status.NodeID == self.NodeID {
			return refuse(m.Host)
		}
	}
	return nil
}

var errForceKeepsID = errors.New("force-new-cluster keeps the node ID")

// chooseForSnapshot chooses the method. Only a new log can belong to another voter.
func (p *Plan) chooseForSnapshot() error {
	e := &p.Evidence
	switch {
	case !e.isOtherVoter():
	case p.Method == ForceNewCluster:
		return fmt.Errorf("this host is %s, but %w of %s. Use the method %s", e.Hostname, errForceKeepsID, e.Snapshot.TakenFrom.Hostname, Rebuild)
	case p.Method == Auto:
		p.Method, p.Why = Rebuild, fmt.Sprintf("this host is %s, and force-new-cluster keeps the node ID of %s", e.Hostname, e.Snapshot.TakenFrom.Hostname)
		return nil
	}
	return p.choose(p.moved())
}

// warnOtherHost explains what happens to labels and constraints if the node ID of the
// snapshot's manager goes to another host.
func (p *Plan) warnOtherHost() {
	e := &p.Evidence
	h := e.Snapshot.OtherHost
	if h == nil {
		return
	}
	warn := func(format string, args ...any) { p.Warnings = append(p.Warnings, fmt.Sprintf(format, args...)) }
	if h.NodeID == "" {
		warn("this host gets the node ID of %s, without its labels, and will be active. %[1]s joins as a new node, with its labels. To keep its node ID, run the recovery on %[1]s.", e.Hostname)
	} else {
		warn("this host is %s, but cannot keep that node ID (%s). It gets the node ID of %s, and keeps the labels and the availability of %[1]s. To avoid that, recover from a snapshot of %[1]s.", h.Hostname, h.Reason, e.Hostname)
	}
	for _, name := range h.Pinned[h.NodeID] {
		warn("the run changes node ID %s, which this host had, to %s in the constraints of service %s", h.NodeID, e.Contents.NodeID, name)
	}
	if _, named := e.snapshotHost(); named {
		for _, name := range h.Pinned[e.Contents.NodeID] {
			warn("the run changes node ID %s to the new ID of %s in the constraints of service %s", e.Contents.NodeID, e.Hostname, name)
		}
		return
	}
	if len(h.ManagerLabels) > 0 {
		warn("the labels of %s are not restored: %s. When %[1]s has joined, add them with `docker node update --label-add`. `swarmdr log state node --reveal` shows their values in the snapshot.", e.Hostname, strings.Join(h.ManagerLabels, ", "))
	}
	if h.ManagerAvailability != "active" {
		warn("%s will join as an active node. Then run `docker node update --availability %s %[1]s`.", e.Hostname, h.ManagerAvailability)
	}
	for _, name := range h.Pinned[e.Contents.NodeID] {
		warn("a constraint of service %s names node %s, which was %s and will be this host. When %[3]s has joined, put its new node ID in that constraint with `docker service update`.", name, e.Contents.NodeID, e.Hostname)
	}
}
