package inventory

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/restic"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
)

// The functions in this file return the commands that findings and warnings print, in backquotes. Each command must
// end its finding, and must reduce the protection of nothing else.

// requestAllRemedy is for data and images of which nobody has requested a backup.
func (x *Inventory) requestAllRemedy() string {
	const remedy = "Run `swarmdr setup --volumes all` on each host"
	if slices.ContainsFunc(x.Services, (*Service).IsPolicyLost) {
		return remedy // the policy external would end the backups that continue for the lost one
	}
	return remedy + ". If you back it up in another way, run `swarmdr setup --volumes external`"
}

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

// ShareCommand requests backups of the data that services have on these shares.
func ShareCommand(shares ...string) string {
	var args []string
	for _, share := range slices.Compact(slices.Sorted(slices.Values(shares))) {
		args = append(args, "--share", share)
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

// longerPauseCommands let swarmdr choose a pause for the databases of a service, with a higher limit than now. They
// remove the method from both the policy and the labels, and set the limit in the labels if those override the policy.
func (x *Inventory) longerPauseCommands(s *Service) (commands []string) {
	limit := fmt.Sprintf("%dm", max(1, 4*s.Policy.ShortPause/time.Minute))
	_, hasPause := s.Labels[workload.PauseLabel]
	_, hasLimit := s.Labels[workload.MaxPauseLabel]
	var rules, labels []string
	if rule, policy := s.Name+":"+settingName(workload.PauseLabel), x.Model.Policy(); policy.RemoveRule(rule) { // from a copy
		rules = append(rules, "--remove", rule)
	}
	if hasPause {
		labels = append(labels, "--label-rm", workload.PauseLabel)
	}
	if hasPause || hasLimit {
		labels = append(labels, "--label-add", workload.MaxPauseLabel+"="+limit)
	} else {
		rules = append(rules, "--set", s.Name+":"+settingName(workload.MaxPauseLabel)+"="+limit)
	}
	if len(rules) > 0 {
		commands = append(commands, policyCommand(rules...))
	}
	if len(labels) > 0 {
		commands = append(commands, command("docker service update", slices.Concat([]string{"--detach"}, labels, []string{s.Name})...))
	}
	return commands
}

// LongerPause returns the commands that allow a longer pause for the databases of a service.
func (x *Inventory) LongerPause(s *Service) string {
	return strings.Join(x.longerPauseCommands(s), " and ")
}

// liveDatabaseRemedy is for a service whose backup has a live copy of a database. It has no final period.
func (x *Inventory) liveDatabaseRemedy(s *Service, b *volumes.Backup) string {
	if b.OtherWriter != "" {
		return fmt.Sprintf("No pause reaches %s. Run all tasks that write there on one node, make their mounts read-only, or set the label %s", b.OtherWriter, workload.DumpLabel)
	}
	if s.Policy.Method == workload.Dump {
		return fmt.Sprintf("If its dump covers that mount, name the mount in the label %s. Otherwise remove the labels of the dump, so that the files are copied during a pause", workload.DumpMountsLabel)
	}
	if s.Policy.Automatic && b.NotInstant != "" {
		remedy := "To allow a longer pause, run " + x.LongerPause(s)
		if b.Method == workload.Live { // no recognized database would lose its pause
			remedy += ". To accept a live copy instead, run " + policyCommand("--set", s.Name+":"+settingName(workload.PauseLabel)+"=false")
		}
		return fmt.Sprintf("%s. Then run `swarmdr volume backup %s`", remedy, s.Name)
	}
	return fmt.Sprintf("To allow a pause, run %s, and then `swarmdr volume backup %s`", x.LongerPause(s), s.Name)
}

// instantRemedy is for a backup with NotInstant. It has no final period.
func (x *Inventory) instantRemedy(s *Service, b *volumes.Backup) string {
	longer := x.LongerPause(s)
	if b.Method == workload.Live { // pause.max applies only to databases and busy files
		longer = policyCommand("--set", s.Name+":"+settingName(workload.PauseLabel)+"=1m")
	}
	return fmt.Sprintf("If its files must match each other, allow a longer pause with %s, and then run `swarmdr volume backup %s`", longer, s.Name)
}

// shrinkRemedy returns the command that allows the mounts of a suspect backup to shrink, or "" if that would not help.
func (s *Service) shrinkRemedy(b *volumes.Backup) string {
	if len(b.Shrunk) == 0 || s.Policy == nil {
		return ""
	}
	value := "=" + strings.Join(slices.Concat(s.Policy.Varying, b.Shrunk), ",")
	if _, hasLabel := s.Labels[workload.VaryingLabel]; hasLabel {
		return command("docker service update", "--detach", "--label-add", workload.VaryingLabel+value, s.Name)
	}
	return policyCommand("--set", s.Name+":"+settingName(workload.VaryingLabel)+value)
}

// dumpRemedy is for a built-in dump that no drill has loaded. It has no final period.
func (x *Inventory) dumpRemedy(s *Service) string {
	drill := fmt.Sprintf("Run `swarmdr drill --service %s --kit FILE`", s.Name)
	isRefused := slices.ContainsFunc(s.Mounts, func(m workload.Mount) bool { return m.OutsideNeed(true) != "" })
	switch {
	case isRefused:
		return "A drill cannot start this service. " + x.filesRemedy(s)
	case s.Policy == nil || !s.Policy.Automatic:
		return drill
	}
	return drill + ". " + x.filesRemedy(s)
}

// filesRemedy says how to replace a built-in dump with another kind of backup.
func (x *Inventory) filesRemedy(s *Service) string {
	if s.Policy == nil || !s.Policy.Automatic {
		return fmt.Sprintf("Its settings have changed since, so run `swarmdr volume backup %s`", s.Name)
	}
	return fmt.Sprintf("To copy its files instead, allow a longer pause with %s, and then run `swarmdr volume backup %s`", x.LongerPause(s), s.Name)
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
		return ". On " + n.Name() + ", " + restic.InstallAdvice
	case n.AgentRemedy != "":
		return ". " + n.AgentRemedy
	}
	return ""
}
