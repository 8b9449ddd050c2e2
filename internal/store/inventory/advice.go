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
	"github.com/swarmdr/swarmdr/internal/sys/remedy"
	"github.com/swarmdr/swarmdr/internal/sys/words"
)

// The functions in this file return the commands that findings and warnings print. Each command must
// end its finding, and must reduce the protection of nothing else.

// requestAllRemedy is for data and images of which nobody has requested a backup.
func (x *Inventory) requestAllRemedy() remedy.Remedy {
	steps := remedy.Run(requestAll.On("each host"))
	if slices.ContainsFunc(x.Services, (*Service).IsPolicyLost) {
		return steps // the policy external would end the backups that continue for the lost one
	}
	return steps.Say("If you back it up in another way, run %s", remedy.Cmd("swarmdr setup --volumes external"))
}

var requestAll = remedy.Cmd("swarmdr setup --volumes all")

func policyCommand(args ...string) remedy.Command {
	return remedy.Cmd("swarmdr volume policy", args...)
}

func backUp(service string) remedy.Command { return remedy.Cmd("swarmdr volume backup", service) }

// joinCommands returns a clause for commands whose order does not matter.
func joinCommands(commands []remedy.Command) (clause remedy.Remedy) {
	for _, c := range commands {
		if clause == nil {
			clause = remedy.Say("%s", c)
		} else {
			clause = remedy.Say("%s and %s", clause, c)
		}
	}
	return clause
}

// ExcludeCommand excludes these mounts of a service, and nothing else.
func ExcludeCommand(service string, mounts ...workload.Mount) remedy.Command {
	var args []string
	for _, m := range mounts {
		args = append(args, "--exclude", workload.TargetRule(service, m.Target))
	}
	return policyCommand(args...)
}

// ShareCommand requests backups of the data that services have on these shares.
func ShareCommand(shares ...string) remedy.Command {
	var args []string
	for _, share := range slices.Compact(slices.Sorted(slices.Values(shares))) {
		args = append(args, "--share", share)
	}
	return policyCommand(args...)
}

// IncludeCommand requests backups of data, whoever uses it.
func IncludeCommand(data []workload.Data) remedy.Command { return policyCommand(includeArgs(data)...) }

func includeArgs(data []workload.Data) (args []string) {
	for _, d := range data {
		args = append(args, "--include", d.Source)
	}
	return args
}

func settingName(label string) string { return strings.TrimPrefix(label, workload.BackupLabel+".") }

// longerPauseCommands let swarmdr choose a pause for the databases of a service, with a higher limit than now. They
// remove the method from both the policy and the labels, and set the limit in the labels if those override the policy.
func (x *Inventory) longerPauseCommands(s *Service) (commands []remedy.Command) {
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
		commands = append(commands, remedy.Cmd("docker service update --detach", labels...).With(s.Name))
	}
	return commands
}

// LongerPause returns a clause with the commands that allow a longer pause for the databases of a service.
func (x *Inventory) LongerPause(s *Service) remedy.Remedy {
	return joinCommands(x.longerPauseCommands(s))
}

// liveDatabaseRemedy is for a service whose backup has a live copy of a database, although a pause would reach all writers.
func (x *Inventory) liveDatabaseRemedy(s *Service, b *volumes.Backup) remedy.Remedy {
	if s.Policy.Method == workload.Dump {
		return remedy.Say("If its dump covers that mount, name the mount in the label %s", workload.DumpMountsLabel).
			Say("Otherwise remove the labels of the dump, so that the files are copied during a pause")
	}
	if !s.Policy.Automatic || b.NotInstant == "" {
		return remedy.Say("To allow a pause, run %s", x.LongerPause(s)).Then(backUp(s.Name))
	}
	steps := remedy.Say("To allow a longer pause, run %s", x.LongerPause(s))
	if b.Method == workload.Live { // no recognized database would lose its pause
		steps = steps.Say("To accept a live copy instead, run %s", policyCommand("--set", s.Name+":"+settingName(workload.PauseLabel)+"=false"))
	}
	return steps.Say("Then run %s", backUp(s.Name))
}

// findLiveDatabase is for a backup that has a live copy of these databases.
func (x *Inventory) findLiveDatabase(s *Service, b *volumes.Backup, databases []string) Issue {
	p := Issue{Kind: LiveCopy, Text: fmt.Sprintf("the backup of service %s has a live copy of %s, which may be unusable", s.Name, words.List(databases))}
	if b.OtherWriter == "" {
		p.Remedy = x.liveDatabaseRemedy(s, b)
		return p
	}
	p.Detail = "No pause reaches " + b.OtherWriter
	p.Remedy = remedy.Say("Run all tasks that write there on one node, make their mounts read-only, or set the label %s", workload.DumpLabel)
	return p
}

// instantRemedy is for a backup with NotInstant.
func (x *Inventory) instantRemedy(s *Service, b *volumes.Backup) remedy.Remedy {
	longer := x.LongerPause(s)
	if b.Method == workload.Live { // pause.max applies only to databases and busy files
		longer = remedy.Say("%s", policyCommand("--set", s.Name+":"+settingName(workload.PauseLabel)+"=1m"))
	}
	return remedy.Say("If its files must match each other, allow a longer pause with %s, and then run %s", longer, backUp(s.Name))
}

// shrinkRemedy returns a clause with the command that allows the mounts of a suspect backup to shrink, or nil if that would not help.
func (s *Service) shrinkRemedy(b *volumes.Backup) remedy.Remedy {
	if len(b.Shrunk) == 0 || s.Policy == nil {
		return nil
	}
	value := "=" + strings.Join(slices.Concat(s.Policy.Varying, b.Shrunk), ",")
	if _, hasLabel := s.Labels[workload.VaryingLabel]; hasLabel {
		return remedy.Say("%s", remedy.Cmd("docker service update --detach --label-add", workload.VaryingLabel+value, s.Name))
	}
	return remedy.Say("%s", policyCommand("--set", s.Name+":"+settingName(workload.VaryingLabel)+value))
}

// dumpRemedy is for a built-in dump that no drill has loaded.
func (x *Inventory) dumpRemedy(s *Service) remedy.Remedy {
	drill := remedy.Run(remedy.Cmd("swarmdr drill --service", s.Name, "--kit", "FILE"))
	isRefused := slices.ContainsFunc(s.Mounts, func(m workload.Mount) bool { return m.OutsideNeed(true) != "" })
	switch {
	case isRefused:
		return remedy.Say("A drill cannot start this service").And(x.filesRemedy(s))
	case s.Policy == nil || !s.Policy.Automatic:
		return drill
	}
	return drill.And(x.filesRemedy(s))
}

// filesRemedy says how to replace a built-in dump with another kind of backup.
func (x *Inventory) filesRemedy(s *Service) remedy.Remedy {
	if s.Policy == nil || !s.Policy.Automatic {
		return remedy.Say("Its settings have changed since, so run %s", backUp(s.Name))
	}
	return remedy.Say("To copy its files instead, allow a longer pause with %s, and then run %s", x.LongerPause(s), backUp(s.Name))
}

// lostPolicyRemedy states again what a removed policy had for a service. A record does not reveal its commands.
func (x *Inventory) lostPolicyRemedy(s *Service) remedy.Remedy {
	var commands []remedy.Command
	var args []string
	if x.Model.Policy().Volumes == "" && !s.IsIncluded() {
		commands = append(commands, requestAll)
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
	return remedy.Say("Run %s", joinCommands(commands))
}

// Remedy returns what to do about the error of a node, or no step.
func (n NodeReport) Remedy() remedy.Remedy {
	if n.NoRestic {
		return remedy.Say("On %s, %s", n.Name(), restic.InstallAdvice)
	}
	return n.AgentRemedy
}
