package notify

import (
	"maps"
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/sys/words"
)

// explains extends Report.Explains to the faults of dockerd, to blocked mounts, and to the failing schedules, whose subject is their command here.
func explains(r *health.Report, cause, f finding) bool {
	among := func(codes ...string) bool { return slices.Contains(codes, f.code) }
	runs := func(command string) bool { return strings.HasPrefix(cause.subject+" ", command+" ") }
	switch {
	case cause.covers(r, f):
		return true
	case cause.code == quorum.CodeStore && f.code == quorum.CodeDataNode: // one NAS usually has both
		return cause.isMountBlocked && f.isMountBlocked
	case cause.code != quorum.CodeSchedule:
		return r.Explains(quorum.Finding{Code: cause.code, Subject: cause.subject, IsLatent: cause.isLatent}, quorum.Finding{Code: f.code, Subject: f.subject})
	case cause.isStoreFailure && health.IsHealedByBackup(f.code):
		return true
	case runs("backup"):
		return health.NeedsSnapshot(f.code)
	case runs("volume backup"):
		return among(quorum.CodeDataStale, quorum.CodeNoDataBackup, quorum.CodeNoImageBackup)
	case runs("drill"):
		return among(quorum.CodeDrill, quorum.CodeDrillFailed)
	}
	return false
}

// silence marks the findings that have a cause of which somebody is notified. wants is as Options.On.
func silence(r *health.Report, all []finding, wants func(Kind) bool) {
	peerStore := finding{code: quorum.CodeStore}
	hasPeerStore := peersOn(r, critical+quorum.CodeStore+" ").isActive
	for i := range all {
		f := &all[i]
		f.isSilenced = hasPeerStore && f.swarm && explains(r, peerStore, *f)
		for k := range all {
			if cause := &all[k]; wants(cause.kind) && explains(r, *cause, *f) {
				f.isSilenced = true
				cause.isUrgentCause = cause.isUrgentCause || (f.kind != Warning && !f.heals)
			}
		}
	}
}

// failingNodes is the key of the one finding for the nodes on which the backups of all services fail.
const failingNodes = critical + quorum.CodeDataFailed + " "

// groupByNode adds that finding if a node has several such services, because they most likely fail for one reason.
func groupByNode(r *health.Report, all []finding) []finding {
	failureOf := map[string]*finding{}
	for i, f := range all {
		if f.code == quorum.CodeDataFailed && !f.isSilenced {
			failureOf[f.subject] = &all[i]
		}
	}
	servicesOn := map[string][]string{}
	for _, b := range r.Data.All() {
		if b.Requested && b.Hostname != "" {
			servicesOn[b.Hostname] = append(servicesOn[b.Hostname], b.Service)
		}
	}
	maps.DeleteFunc(servicesOn, func(_ string, services []string) bool {
		return len(services) < 2 || slices.ContainsFunc(services, func(name string) bool { return failureOf[name] == nil })
	})
	nodes := slices.Sorted(maps.Keys(servicesOn))
	if len(nodes) == 0 {
		return all
	}
	group := *failureOf[servicesOn[nodes[0]][0]]
	group.key = failingNodes
	lines := []string{"the backups of all services on " + words.ListSome(nodes, maxNames) + " fail", group.text}
	group.text = strings.Join(append(lines, dataOn(r, "", nodes...)...), "\n")
	for _, services := range servicesOn {
		for _, name := range services {
			failureOf[name].isSilenced = true
			group.heals = group.heals && failureOf[name].heals
		}
	}
	return append(all, group)
}

// peers is what the other agents know of one problem.
type peers struct {
	// isActive means that one of them sees it, and comesFirst that such an agent has a lower node ID than this one.
	isActive, comesFirst bool
	// isDue means that it has lasted long enough for a message on one of them.
	isDue bool
	// sender has sent the message, or is nil.
	sender *health.Member
	// sent is the sender's view.
	sent health.Alert
}

func peersOn(r *health.Report, key string) (p peers) {
	self := ""
	if i := slices.IndexFunc(r.Quorum.Managers, func(m health.Member) bool { return m.Self }); i >= 0 {
		self = r.Quorum.Managers[i].NodeID
	}
	for _, m := range r.Quorum.Managers {
		if m.Self || m.Local == nil {
			continue
		}
		alert := m.Local.Alerts[key]
		p.isActive = p.isActive || alert.Active
		p.comesFirst = p.comesFirst || (alert.Active && m.NodeID < self)
		p.isDue = p.isDue || alert.Due
		if alert.Sent {
			p.sender = &m
			p.sent = alert
		}
	}
	return p
}

// hasPeer reports whether the agent of a manager answers. An empty ID stands for any other manager.
func hasPeer(r *health.Report, nodeID string) bool {
	return slices.ContainsFunc(r.Quorum.Managers, func(m health.Member) bool {
		return !m.Self && m.Local != nil && (nodeID == "" || m.NodeID == nodeID)
	})
}
