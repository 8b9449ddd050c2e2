package notify

import (
	"strings"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
)

// silenceMissed marks the missed schedules that another alarm accounts for. A schedule stays missed until its next slot, which
// may be days after the cause has ended. So it stays silent until it misses a further slot.
func (s *State) silenceMissed(r *health.Report, all []finding, wants func(Kind) bool) {
	outage := findOutage(r, all, wants)
	var first *finding
	for i := range all {
		f := &all[i]
		switch {
		case f.missedSlots == 0:
		case f.missedSlots <= s.Conditions[f.key].ExplainedSlots:
			f.isSilenced = true
		case outage != nil:
			s.explainMissed(f, outage)
		case first == nil:
			first = f
		case s.Conditions[f.key].Since.Equal(s.Conditions[first.key].Since): // one downtime has caused both
			first.text += "\nThe schedule " + strings.TrimPrefix(f.key, missing) + " was missed too."
			s.explainMissed(f, first)
		}
	}
}

// explainMissed lasts beyond the cause only if that was reported, which a short outage after a boot is not.
func (s *State) explainMissed(f, cause *finding) {
	f.isSilenced = true
	c, isOpen := s.Conditions[f.key]
	if !isOpen || s.Conditions[cause.key].Notified.IsZero() {
		return
	}
	c.ExplainedSlots = f.missedSlots
	s.Conditions[f.key] = c
	s.changed = true
}

// findOutage returns the finding that says why this manager cannot use the swarm, or nil.
func findOutage(r *health.Report, all []finding, wants func(Kind) bool) *finding {
	for i, f := range all {
		if f.isSilenced || !wants(f.kind) {
			continue
		}
		if f.key == lostQuorum || f.keepsDown(r, r.Local.Hostname) {
			return &all[i]
		}
	}
	return nil
}

func (f finding) keepsDown(r *health.Report, hostname string) bool {
	if f.Subject != hostname || f.IsLatent || !r.IsUnreachable(hostname) {
		return false
	}
	return f.Code == quorum.CodeCause || f.blocksStart(r)
}
