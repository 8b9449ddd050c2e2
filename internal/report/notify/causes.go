package notify

import (
	"maps"
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/sys/words"
)

// Groups of codes that have common causes.
var (
	healedByBackup = []string{quorum.CodeDataFailed, quorum.CodeDataStale, quorum.CodeNoDataBackup, quorum.CodeNoImageBackup}
	needSnapshot   = []string{quorum.CodeBackup, quorum.CodeNoBackup, quorum.CodeOutdated, quorum.CodeSpooled, quorum.CodeUnverified}
	needStore      = slices.Concat(healedByBackup, needSnapshot, []string{
		quorum.CodeSchedule, quorum.CodeShipping, quorum.CodeKitOutdated, quorum.CodeKitIncomplete, quorum.CodeNoEscrow,
	})
	needManager = []string{
		quorum.CodeNoMargin, quorum.CodeZoneNow, quorum.CodeAgent, quorum.CodeLag, quorum.CodePort, quorum.CodeCut, quorum.CodeOneWay,
	}
)

// explains reports whether a finding is the likely cause of another one. No code may lead back to itself.
func explains(r *health.Report, cause, f finding) bool {
	among := func(codes ...string) bool { return slices.Contains(codes, f.code) }
	switch cause.code {
	case quorum.CodeLost:
		return among(needStore...) || among(needManager...) || among(quorum.CodeUnreachable, quorum.CodeDataNode)
	case quorum.CodeStore:
		return among(needStore...)
	case quorum.CodeCause, quorum.CodeLocked, quorum.CodeHeld:
		return isUnreachable(r, cause.subject) && among(quorum.CodeUnreachable) && r.Quorum.Voters-r.Quorum.Reachable == 1
	case quorum.CodeUnreachable:
		isAboutIt := f.subject == "" || isUnreachable(r, f.subject)
		return isAboutIt && (among(needManager...) || among(quorum.CodeDataNode))
	case quorum.CodeAgent:
		return f.subject == cause.subject && among(quorum.CodeDataNode)
	case quorum.CodeDataNode, quorum.CodeRestic:
		return among(healedByBackup...) && hasDataOn(r, f.subject, cause.subject)
	case quorum.CodeServiceHeld, quorum.CodeDataLabels, quorum.CodeDataDamaged:
		return among(healedByBackup...) && f.subject == cause.subject
	case quorum.CodeDataFailed:
		return among(healedByBackup...) && f.code != cause.code && f.subject == cause.subject
	case quorum.CodeDataUnscheduled:
		return among(quorum.CodeDataStale)
	case quorum.CodeSchedule:
		if cause.isStoreFailure && among(healedByBackup...) {
			return true
		}
		command := cause.subject + " "
		switch {
		case strings.HasPrefix(command, "backup "):
			return among(needSnapshot...)
		case strings.HasPrefix(command, "volume backup "):
			return among(quorum.CodeDataStale, quorum.CodeNoDataBackup, quorum.CodeNoImageBackup)
		case strings.HasPrefix(command, "drill "):
			return among(quorum.CodeDrill, quorum.CodeDrillFailed)
		}
	}
	return false
}

func isUnreachable(r *health.Report, hostname string) bool {
	return slices.ContainsFunc(r.Quorum.Managers, func(m health.Member) bool { return m.Hostname == hostname && m.Reach == "unreachable" })
}

func hasDataOn(r *health.Report, service, hostname string) bool {
	return slices.ContainsFunc(r.Data.All(), func(b health.DataBackup) bool { return b.Service == service && b.Hostname == hostname })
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
	group.text = "warning: the backups of all services on " + words.ListSome(nodes, 5) + " fail\n" + strings.TrimPrefix(group.text, "warning: ")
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
