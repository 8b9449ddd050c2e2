package restore

import (
	"fmt"
	"slices"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
)

// Loss names another service that can write to data which a step replaces. It need not be running.
type Loss struct {
	Service string          `json:"service"`
	Data    []workload.Data `json:"data"`
	// SparedBy has the values of Options.Mounts that leave this data alone. It is empty if nothing else is restored.
	SparedBy []string `json:"spared_by,omitempty"`
}

// String returns sentences for the plan.
func (l Loss) String() string {
	text := fmt.Sprintf("Service %s loses what it has written to %s since the backup.", l.Service, listData(l.Data))
	if len(l.SparedBy) == 0 {
		return text + " No --mount can spare it. To get only some files, use --target DIRECTORY in place of --keep-old."
	}
	text += " To spare it, restore only"
	for _, target := range l.SparedBy {
		text += " --mount " + sanitize.ShellWord(target)
	}
	return text + "."
}

// findLosses takes a prepared step.
func (s *Step) findLosses() (all []Loss) {
	var services []string
	written := map[string][]workload.Data{}
	for _, d := range s.dataWhere(isWritten, isPresent) {
		for _, name := range s.model.OtherWritersOf(s.Service, s.place(d)) {
			services = append(services, name)
			written[name] = append(written[name], d)
		}
	}
	slices.Sort(services)
	for _, name := range slices.Compact(services) {
		rest := s.Backup.Sparing(s.restores(), written[name])
		all = append(all, Loss{Service: name, Data: written[name], SparedBy: s.service.Targets(rest...)})
	}
	return all
}
