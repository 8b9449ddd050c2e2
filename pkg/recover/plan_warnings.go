package recover

import (
	"cmp"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

// Warn adds to Warnings, and remembers the subjects.
func (p *Plan) Warn(all ...workload.Warning) {
	for _, w := range all {
		if p.subjects == nil {
			p.subjects = map[string]workload.Warning{}
		}
		p.subjects[w.String()] = w
		p.Warnings = append(p.Warnings, w.String())
	}
}

// WarningsWithSubjects returns all Warnings. Those of a journal have no separate subjects.
func (p *Plan) WarningsWithSubjects() (all workload.Warnings) {
	for _, text := range p.Warnings {
		all = append(all, cmp.Or(p.subjects[text], workload.Warning{Text: text}))
	}
	return all
}
