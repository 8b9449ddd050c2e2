package cause

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
)

// rollbackPanic is in raft's panic about a log that lacks entries which this member has acknowledged.
const rollbackPanic = "tocommit("

// rolledBack needs dockerd's panic, because the disk does not show a VM rollback. The log is intact and merely
// shorter, like the log of any manager that was down for a while. Only the leader knows how far that log once
// reached, in memory, and no API exposes this.
//
// If the leader's first append is rejected before a heartbeat arrives, the manager catches up normally. The only
// other evidence is rare: another manager's vote for it in a term above its own, which the next raft snapshot
// drops. A plan based on log length would therefore remove managers that can recover by themselves.
func (e Evidence) rolledBack() *Cause {
	evidence := e.quote(rollbackPanic)
	if e.State == Locked { // systemd has restarted dockerd, which crashes again once it is unlocked
		evidence = e.previousRun().quote(rollbackPanic)
	}
	if len(evidence) == 0 || e.Dir == "" {
		return nil
	}
	text := "Let this manager rejoin: make the plan, and run the command that it prints. It needs an SSH login on a working manager."
	if !e.othersServe() {
		text = "Bring the other managers back first. " + text
	}
	return &Cause{
		Problem:  "This manager was rolled back, for example to a VM snapshot.",
		Detail:   "dockerd crashes, because its raft log is older than the other managers expect.",
		Evidence: evidence,
		Fixes:    []Fix{{text, []string{e.rejoinCommand()}}},
	}
}

// previousRun returns the log as it was before dockerd's last start.
func (e Evidence) previousRun() Evidence {
	for i, line := range slices.Backward(e.Log) {
		if strings.Contains(line, "Starting up") {
			return Evidence{State: Down, Log: e.Log[:i]}
		}
	}
	return Evidence{}
}

// rejoinCommand has placeholders for the managers that are not known.
func (e Evidence) rejoinCommand() string {
	self := "NAME"
	login := "=ssh://" + cmp.Or(e.User, "root") + "@"
	working := "MANAGER" + login + "ADDRESS"
	for _, v := range slices.Backward(e.Verdict.View.Voters) {
		port := strings.LastIndex(v.Addr, ":")
		switch {
		case v.ID == e.Self:
			self = e.argumentFor(v)
		case v.Reach == quorum.Reachable && port > 0:
			working = e.argumentFor(v) + login + v.Addr[:port]
		}
	}
	return fmt.Sprintf("%s --replace %s --manager %s", plan, sanitize.ShellWord(self), sanitize.ShellWord(working))
}

// argumentFor returns the host name of a voter, or its ID if the name is ambiguous.
func (e Evidence) argumentFor(v quorum.Voter) string {
	count := 0
	for _, other := range e.Verdict.View.Voters {
		if other.Hostname == v.Hostname {
			count++
		}
	}
	return sanitize.NameOrID(v.Hostname, v.ID, count)
}
