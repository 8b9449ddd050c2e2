package notify

import (
	"maps"
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/sys/words"
)

// failingNodes is the key of the one finding for the nodes on which the backups of all services fail.
const failingNodes = critical + quorum.CodeDataFailed + " "

// groupByNode adds that finding if a node has several such services, because they most likely fail for one reason.
func groupByNode(r *health.Report, all []finding) []finding {
	failureOf := map[string]*finding{}
	for i, f := range all {
		if f.Code == quorum.CodeDataFailed && !f.isSilenced {
			failureOf[f.Subject] = &all[i]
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
	group.aspects = nodes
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
