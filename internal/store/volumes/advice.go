package volumes

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
)

// The functions in this file return the commands that findings and warnings print, in backquotes. Each command must
// end its finding, and must reduce the protection of nothing else.

// RequestAllRemedy is for data and images of which nobody has requested a backup.
const RequestAllRemedy = "Run `swarmdr setup --volumes all` on each host. If you back it up in another way, run `swarmdr setup --volumes external`"

func policyCommand(args ...string) string { return command("swarmdr volume policy", args...) }

func command(program string, args ...string) string {
	for _, arg := range args {
		program += " " + sanitize.ShellWord(arg)
	}
	return "`" + program + "`"
}

// ExcludeCommand excludes these mounts of a service, and nothing else.
func ExcludeCommand(service string, mounts ...workload.Mount) string {
	var args []string
	for _, m := range mounts {
		args = append(args, "--exclude", workload.TargetRule(service, m.Target))
	}
	return policyCommand(args...)
}

// IncludeCommand requests backups of data, whoever uses it.
func IncludeCommand(data []workload.Data) string { return policyCommand(includeArgs(data)...) }

func includeArgs(data []workload.Data) (args []string) {
	for _, d := range data {
		args = append(args, "--include", d.Source)
	}
	return args
}

func settingName(label string) string { return strings.TrimPrefix(label, workload.BackupLabel+".") }

// LongerPauseCommand lets swarmdr choose a pause for the databases of a service, with a higher limit than now. It
// changes the labels if the service has them, because they override the policy.
func (s *Service) LongerPauseCommand() string {
	limit := fmt.Sprintf("%dm", max(1, 4*s.Policy.ShortPause/time.Minute))
	_, hasPause := s.Labels[workload.PauseLabel]
	_, hasLimit := s.Labels[workload.MaxPauseLabel]
	setting := []string{"--set", s.Name + ":" + settingName(workload.MaxPauseLabel) + "=" + limit}
	switch {
	case hasPause:
		return command("docker service update", "--detach", "--label-rm", workload.PauseLabel, "--label-add", workload.MaxPauseLabel+"="+limit, s.Name)
	case hasLimit:
		return command("docker service update", "--detach", "--label-add", workload.MaxPauseLabel+"="+limit, s.Name)
	case !s.Policy.Automatic && !s.Remembered:
		return policyCommand(append([]string{"--remove", s.Name + ":" + settingName(workload.PauseLabel)}, setting...)...)
	}
	return policyCommand(setting...)
}

// LiveDatabaseRemedy is for a service whose settings have caused a live copy of a database. It has no final period.
func (s *Service) LiveDatabaseRemedy() string {
	if s.Policy.Method == workload.Dump {
		return fmt.Sprintf("If its dump covers that mount, name the mount in the label %s. Otherwise remove the labels of the dump, so that the files are copied during a pause", workload.DumpMountsLabel)
	}
	return fmt.Sprintf("To allow a pause, run %s, and then `swarmdr volume backup %s`", s.LongerPauseCommand(), s.Name)
}

// lostPolicyRemedy states again what a removed policy had for a service. A record does not reveal its commands.
func (x *Inventory) lostPolicyRemedy(s *Service) string {
	var commands, args []string
	if x.Model.Policy().Volumes == "" && !s.IsIncluded() {
		commands = append(commands, "`swarmdr setup --volumes all`")
	}
	if s.IsIncluded() {
		args = includeArgs(s.LocalData())
	}
	for _, label := range slices.Sorted(maps.Keys(s.Settings)) {
		if label != workload.BackupLabel {
			args = append(args, "--set", s.Name+":"+settingName(label)+"="+strings.Replace(s.Settings[label], encrypted, "COMMAND", 1))
		}
	}
	if len(args) > 0 {
		commands = append(commands, policyCommand(args...))
	}
	return "Run " + strings.Join(commands, " and ")
}

// Remedy returns a sentence with a leading period for the error of a node, or "".
func (n NodeReport) Remedy() string {
	switch {
	case n.NoRestic:
		return ". Install restic on " + n.Name()
	case n.NoAgent:
		return ". Run `swarmdr setup` on " + n.Name() + ", or start its agent"
	}
	return ""
}
