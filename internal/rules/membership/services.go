package membership

import (
	"fmt"
	"slices"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/sys/remedy"
)

// maxNamed bounds the services of each kind in a message, as the journal keeps it.
const maxNamed = 3

// services returns the model of the services. If they cannot be read, it returns an empty one,
// and decide takes no step.
func (d *decider) services() *workload.Model {
	if d.model == nil {
		if d.model, d.modelErr = d.Workloads(); d.modelErr != nil {
			d.model = workload.New(workload.Swarm{})
		}
	}
	return d.model
}

// impact returns the effect of changes on the services. It counts n as ready, because after an
// election no node is ready for a while, although its tasks stay.
func (d *decider) impact(n Node, changes ...workload.Change) workload.Impact {
	return d.services().If(append([]workload.Change{workload.Return(n.ID, "", "")}, changes...)...)
}

// newID returns the change in which a host rejoins as a new node.
func newID(nodeID string) workload.Change { return workload.Return(nodeID, "new", "") }

// separation returns the part of an impact in which tasks are separated from their data. It omits the tasks that
// only stop.
func separation(i workload.Impact) workload.Impact { return workload.Impact{Separated: i.Separated} }

// explain describes what would happen to the services.
func (d *decider) explain(i workload.Impact) string {
	more := 0
	shorten := func(all []workload.Affected) (named []workload.Affected) {
		more += max(0, len(all)-maxNamed)
		for _, a := range all[:min(len(all), maxNamed)] {
			a.Nodes = slices.Clone(a.Nodes)
			for k, name := range a.Nodes {
				if r, removed := d.Journal.FindReplaced(name); removed && name != r.Name() { // the model has only its ID
					a.Nodes[k] = "the old node of " + r.Name()
				}
			}
			named = append(named, a)
		}
		return named
	}
	text := workload.Impact{Separated: shorten(i.Separated), Stranded: shorten(i.Stranded)}.String()
	if more > 0 {
		text += fmt.Sprintf("; and %d more", more)
	}
	return text
}

// refuse waits for an operator, because the action would have that impact.
func (d *decider) refuse(action string, i workload.Impact, advice string) Decision {
	return stuck("if %s, %s", action, d.explain(i)).fix(remedy.Say("%s", advice))
}

// accept adds the impact of a step, if it has one, to its text.
func (d *decider) accept(next Decision, i workload.Impact, advice string) Decision {
	if !i.IsZero() {
		next.Step.Text += fmt.Sprintf(", although %s. %s", d.explain(i), advice)
		next.Step.Attention = true
	}
	return next
}

const pinRemedy = "pin each such service to the node that has its data"

func unpinRemedy(hostname string) string {
	return "Replace the node.id constraint by node.hostname==" + hostname
}
