package notify

import (
	"slices"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
)

// This file has the four rules that decide which message is sent, and by whom.

// Rule 1: a problem that is new, has got worse or has another cause is sent, whatever was sent before.

// isDue reports whether a problem, or an aspect of it, has lasted long enough for a message.
func (c Condition) isDue(r *health.Report, f finding, others peers) bool {
	if f.isSilenced || c.isSettling(r, f) {
		return false
	}
	if c.Notified.IsZero() {
		lasted := r.At.Sub(c.Since)
		// The others wait for this agent, which may have noticed the problem much later. They need time to see that it has.
		isAwaited := !f.heals && slices.ContainsFunc(others, func(p peer) bool { return p.Due })
		return lasted >= f.delay(r) || (lasted >= reportDelay && (isAwaited || f.isOverdueCause))
	}
	hasNews := slices.ContainsFunc(c.Aspects, func(a Aspect) bool { return !a.IsTold && r.At.Sub(a.Since) >= f.delay(r) })
	return hasNews || r.At.Sub(c.Notified) >= f.reminder()
}

// noteAspects remembers a told aspect for a while, so that one that comes and goes is not sent each time.
func (c *Condition) noteAspects(r *health.Report, f finding) {
	isTold := c.Aspects == nil && !c.Notified.IsZero()
	all := []Aspect{}
	for _, a := range c.Aspects {
		if slices.Contains(f.aspects, a.Name) {
			a.Seen = r.At
		} else if !a.IsTold || r.At.Sub(a.Seen) >= warningDelay {
			continue
		}
		all = append(all, a)
	}
	for _, name := range f.aspects {
		if !slices.ContainsFunc(all, func(a Aspect) bool { return a.Name == name }) {
			all = append(all, Aspect{Name: name, Since: r.At, Seen: r.At, IsTold: isTold})
		}
	}
	c.Aspects = all
}

func (c *Condition) noteTold(names []string) {
	for i, a := range c.Aspects {
		c.Aspects[i].IsTold = a.IsTold || slices.Contains(names, a.Name)
	}
}

func (c Condition) told() []string { return c.aspectsWith(true) }

func (c Condition) news() []string { return c.aspectsWith(false) }

func (c Condition) aspectsWith(isTold bool) (names []string) {
	for _, a := range c.Aspects {
		if a.IsTold == isTold {
			names = append(names, a.Name)
		}
	}
	return names
}

// Rule 2: an all-clear needs a fresh observation that the subject is healthy. A finding that has merely vanished is none.

// isOver takes a condition that the report no longer shows. gone means that it needs no all-clear.
func (s *State) isOver(r *health.Report, key string, c Condition) (gone, isOver bool) {
	gone, known := ended(r, key)
	if rest, isLatent := strings.CutPrefix(key, latent); isLatent {
		if outage, hasStruck := s.Conditions[critical+rest]; hasStruck { // the alarm about the outage takes its place
			gone = true
			known = !outage.Notified.IsZero()
		}
	}
	switch {
	case !known:
		return false, false
	case c.Notified.IsZero():
		return gone, true
	case isOfSwarm(key) && r.At.Sub(c.Seen) < resolveDelay:
		return false, false
	}
	return gone, gone || !isHidden(r, key)
}

// Rule 3: a consequence is suppressed only by a message that was sent and that names it.

// silence marks the findings that have a cause of which somebody is notified. The message about that cause names them with
// Report.Consequences. If it is not sent by the time that one of them would be, it is sent then. wants is as Options.On.
func (s *State) silence(r *health.Report, all []finding, wants func(Kind) bool) {
	isAbsent := isReportedAbsent(r)
	for i := range all {
		f := &all[i]
		f.isSilenced = f.swarm && (isAbsent || s.followsFromPeerStore(r, *f))
		for k := range all {
			if cause := &all[k]; wants(cause.kind) && explains(r, *cause, *f) {
				f.isSilenced = true
				cause.isUrgentCause = cause.isUrgentCause || (f.kind != Warning && !f.heals)
				cause.isOverdueCause = cause.isOverdueCause || s.hasWaited(r, *f, max(f.delay(r), warningDelay))
			}
		}
	}
}

func explains(r *health.Report, cause, f finding) bool {
	return cause.covers(r, f) || r.Explains(cause.Finding, f.Finding)
}

func (s *State) hasWaited(r *health.Report, f finding, d time.Duration) bool {
	c, isOpen := s.Conditions[f.key]
	return isOpen && c.Notified.IsZero() && r.At.Sub(c.Since) >= d
}

// followsFromPeerStore allows the other agent the time that its reading of the stores and its warning take.
func (s *State) followsFromPeerStore(r *health.Report, f finding) bool {
	others := peersOn(r, critical+quorum.CodeStore+" ")
	_, hasSent := others.sender()
	isInTime := hasSent || !s.hasWaited(r, f, 2*warningDelay)
	return others.areActive() && isInTime && r.Explains(quorum.Finding{Code: quorum.CodeStore}, f.Finding)
}

// isSettling gives a consequence time to end after its cause.
func (c Condition) isSettling(r *health.Report, f finding) bool {
	if f.key == lostQuorum {
		return r.At.Sub(c.Silenced) < resolveDelay
	}
	return r.At.Sub(c.Silenced) < warningDelay
}

// Rule 4: an agent waits only for one that has just shown that it can see the problem. In doubt, two messages are better than none.

// waitsFor reports whether another agent sends the message that is due.
func (s *State) waitsFor(r *health.Report, c Condition, others peers) bool {
	self := peer{health.Alert{Sent: !c.Notified.IsZero() && c.Sender == "", IsHindered: s.isMute}, ownNodeID(r)}
	return slices.ContainsFunc(others, func(p peer) bool { return p.Active && containsAll(p.Aspects, c.news()) && p.comesBefore(self) })
}

// isReportedAbsent reports whether this manager cannot use the swarm, and an agent that has a quorum notifies of that. That agent
// sees the swarm as it is, and this one sees only its own outage, and old data.
func isReportedAbsent(r *health.Report) bool {
	return r.Quorum.Source == "log" && slices.ContainsFunc(r.Quorum.Managers, func(m health.Member) bool {
		if m.Self || m.Local == nil {
			return false
		}
		_, lacksQuorum := m.Local.Alerts[lostQuorum]
		absence := m.Local.Alerts[critical+quorum.CodeUnreachable+" "]
		return !lacksQuorum && !absence.IsHindered && slices.Contains(absence.Aspects, r.Local.Hostname)
	})
}
