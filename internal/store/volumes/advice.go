package volumes

import (
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
)

// ExcludeCommand returns the command, in backquotes, that excludes these mounts of a service and nothing else.
func ExcludeCommand(service string, mounts ...workload.Mount) string {
	command := "swarmdr volume policy"
	for _, m := range mounts {
		command += " --exclude " + sanitize.ShellWord(workload.TargetRule(service, m.Target))
	}
	return "`" + command + "`"
}
