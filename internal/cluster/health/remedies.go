package health

import (
	"cmp"
	"regexp"
	"slices"
	"sync"

	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/rules/reach"
	"github.com/swarmdr/swarmdr/internal/sys/remedy"
	"github.com/swarmdr/swarmdr/internal/sys/words"
)

var (
	statusCommand = remedy.Cmd("swarmdr status")
	unlockWithKit = remedy.Cmd("swarmdr key unlock").With("--kit", "FILE")
)

// addRemedies adds the steps that depend on the whole report, so that no screen has to.
func (r *Report) addRemedies(all []quorum.Finding) []quorum.Finding {
	down := r.Unreachable()
	diagnose := sync.OnceValue(r.Diagnose)
	for i := range all {
		f := &all[i]
		steps := f.Remedy
		if f.IsWorkerDown() {
			steps = remedy.Say("Start %s", f.Subject).And(steps)
		}
		if steps == nil && f.Status != quorum.StatusOK && !r.IsDiagnosed(*f) {
			steps = r.usualRemedy(*f, down, diagnose())
		}
		if len(steps) > len(f.Remedy) {
			f.Problem = f.Headline()
			f.Remedy = nil
			f.Fix(steps)
		}
	}
	return all
}

// Unreachable names the managers that are unreachable, unless their hosts have joined again.
func (r *Report) Unreachable() (hosts []string) {
	for _, m := range r.Quorum.Managers {
		if m.Reach == "unreachable" && m.Successor == "" {
			hosts = append(hosts, cmp.Or(m.Hostname, m.NodeID))
		}
	}
	return hosts
}

// usualRemedy is for the common findings that have none. down names the unreachable managers.
func (r *Report) usualRemedy(f quorum.Finding, down []string, d reach.Diagnosis) remedy.Remedy {
	switch f.Code {
	case quorum.CodeUnreachable:
		return r.unlockRebooted().And(unreachableRemedy(d))
	case quorum.CodeLocked:
		return r.unlockRemedy(f.Subject, d)
	case quorum.CodeDisk:
		return remedy.Say("Free space on %s, or enlarge its disk", f.Subject).Say("If it is full, %s there lists the largest files", statusCommand)
	case quorum.CodeStore:
		return remedy.Say("Check that the store is online or mounted, and that this host has access").
			And(remedy.RunAfter("To test it", remedy.Cmd("swarmdr store check")))
	case quorum.CodeAgent:
		if slices.Contains(down, f.Subject) {
			return nil
		}
		return remedy.Say("Start the agent on %s, and check its firewall", f.Subject).
			And(remedy.RunAfter("If it is not set up yet", remedy.Cmd("swarmdr setup").On(f.Subject)))
	case quorum.CodeNoBackup, quorum.CodeBackup:
		return remedy.Run(remedy.Cmd("swarmdr backup --mode hot"))
	case quorum.CodeSpooled:
		return remedy.Run(remedy.Cmd("swarmdr snapshot drain"))
	}
	return nil
}

func (r *Report) unlockCommand(hostname string) remedy.Command {
	if r.awaitsKit(hostname) {
		return unlockWithKit.On(hostname)
	}
	return remedy.Cmd("swarmdr key unlock").On(hostname)
}

// awaitsKit reports whether a manager is locked, and has no key but the one that is encrypted for the recovery kit.
func (r *Report) awaitsKit(hostname string) bool {
	l := r.agentOf(hostname)
	return l != nil && l.State == "locked" && l.Key == quorum.KeyNone && l.Kit != nil && l.Kit.Anchor != ""
}

// rebooted names the unreachable managers that look as if a reboot had locked them. They cannot prove that without their key.
func (r *Report) rebooted() (hosts []string) {
	if !r.Local.Autolock || r.Local.Kit == nil || r.Local.Kit.Anchor == "" {
		return nil
	}
	for _, m := range r.Quorum.Managers {
		if m.AgentLacksKey && m.Reach == "unreachable" {
			hosts = append(hosts, cmp.Or(m.Hostname, m.NodeID))
		}
	}
	return hosts
}

func (r *Report) unlockRebooted() remedy.Remedy {
	hosts := r.rebooted()
	if len(hosts) == 0 {
		return nil
	}
	return remedy.RunAfter("If a reboot has locked "+words.List(hosts), unlockWithKit.On(words.List(hosts)))
}

// unlockRemedy returns nil if this host can unlock several managers at once, as the runbook shows.
func (r *Report) unlockRemedy(hostname string, d reach.Diagnosis) remedy.Remedy {
	unlock := r.unlockCommand(hostname)
	if d.NeedsAtMostOne() {
		return remedy.Run(unlock)
	}
	if stopped := d.ToStartFirst(); len(stopped) > 0 {
		return remedy.Say("An unlock would wait for a quorum, so start dockerd first").
			Say("Run %s, which shows how", statusCommand.On(words.List(reach.Names(stopped))))
	}
	if r.awaitsKit(hostname) {
		return remedy.RunAfter("If the other managers are up and locked too", unlock.On("each manager")).
			Say("Do not wait for the first, which answers only once a majority is unlocked")
	}
	return nil
}

// unreachableRemedy mentions a recovery only for the managers that do not answer.
func unreachableRemedy(d reach.Diagnosis) remedy.Remedy {
	_, steps := reach.Explain(d.Absent()...)
	silent := reach.Names(d.Voters(reach.In(reach.Silent)))
	if len(silent) == 0 {
		return steps
	}
	return steps.Say("Start %s", words.List(silent)).
		Say("If the host is up, %s there shows the cause", statusCommand).
		And(remedy.RunAfter("If it is lost for good", remedy.Cmd("swarmdr recover plan").On("a working manager")))
}

var isPlainName = regexp.MustCompile(`^[-a-z0-9_.]+$`).MatchString

// FirstStep returns the command for an alarm, which may be hours old when somebody reads it. So it is a remedy only if that is
// harmless, and has no condition and no placeholder but the kit. It leaves each choice between remedies to status.
func (r *Report) FirstStep(f quorum.Finding) remedy.Command {
	setup := remedy.Cmd("swarmdr setup").On(f.Subject)
	if self := r.Local.Hostname; r.awaitsKit(self) && (f.Code == quorum.CodeLost || (f.Code == quorum.CodeLocked && f.Subject == self)) {
		return r.unlockCommand(self) // status can show little without the key
	}
	switch l := r.agentOf(f.Subject); f.Code {
	case quorum.CodeUnreachable, quorum.CodeLost:
		if hosts := r.rebooted(); len(hosts) > 0 && slices.Equal(hosts, r.Unreachable()) {
			return unlockWithKit.On(words.List(hosts))
		}
	case quorum.CodeNotSetUp, quorum.CodeSigner:
		return setup
	case quorum.CodeDisabled:
		return remedy.Cmd("systemctl enable swarmdr").On(f.Subject)
	case quorum.CodeOutdated:
		return remedy.Cmd("swarmdr backup --mode hot").On(r.Local.Hostname)
	case quorum.CodeDataStale:
		if isPlainName(f.Subject) {
			return backUp.With(f.Subject).On(r.Local.Hostname)
		}
	case quorum.CodeNoKit:
		if l != nil && l.Kit != nil && l.Kit.Anchor == "" {
			return setup
		}
	case quorum.CodeKeyWrong:
		if l != nil && l.KeySource.Kind == quorum.KeyFile && l.State != "locked" {
			return setup
		}
	case quorum.CodeHostReplaced:
		return statusOn(f.OldHost)
	case quorum.CodeCause, quorum.CodeUnfinished, quorum.CodeLocked, quorum.CodeDisk: // status shows more on the affected host
		return statusOn(f.Subject)
	}
	return statusOn(r.Local.Hostname)
}

// agentOf returns the reply of a manager's agent, or nil.
func (r *Report) agentOf(hostname string) *Local {
	for _, m := range r.Quorum.Managers {
		if cmp.Or(m.Hostname, m.NodeID) == hostname {
			return m.Local
		}
	}
	return nil
}
