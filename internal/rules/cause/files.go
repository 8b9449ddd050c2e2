package cause

import (
	"cmp"
	"fmt"
	"regexp"

	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
	"github.com/swarmdr/swarmdr/internal/sys/units"
)

const (
	noSpace = "no space left on device"
	plan    = "swarmdr recover plan"
)

// DiskFull reports whether the manager has no space for the next segments of its log. It may still be
// running, but its tasks fail.
func (e Evidence) DiskFull() bool {
	return e.Disk.NoInodes || (e.Disk.Size > 0 && e.Disk.Free < quorum.DiskCritical)
}

func (e Evidence) diskPath() string { return cmp.Or(e.Dir, e.Disk.DataRoot) }

// containerLog matches a file of the json-file logging driver.
var containerLog = regexp.MustCompile(`^[\w./-]*/containers/[0-9a-f]{64}/[0-9a-f]{64}-json\.log(\.\d+)?$`)

func (e Evidence) diskFull() *Cause {
	evidence := e.quote(noSpace)
	if !e.DiskFull() {
		if len(evidence) == 0 || e.Disk.Size == 0 {
			return nil
		}
		return &Cause{
			Problem: "dockerd failed because a disk was full.", Fixes: []Fix{{"Restart dockerd.", e.restart()}},
			Evidence: append(evidence, fmt.Sprintf("The disk of %s has %s free now.", e.diskPath(), units.Size(e.Disk.Free))),
		}
	}
	free := fmt.Sprintf("%s of %s are free.", units.Size(e.Disk.Free), units.Size(e.Disk.Size))
	if !e.IsWorker {
		free += " A manager needs " + units.Size(quorum.DiskCritical) + "."
	}
	if e.Disk.NoInodes {
		free = "It has no free inodes: look for a directory with very many small files."
	}
	c := &Cause{Problem: "The disk of " + e.diskPath() + " is full.", Evidence: append(evidence, free), later: e.running()}
	var truncate []string
	freed := e.Disk.Free
	for _, f := range e.Disk.Largest {
		c.Evidence = append(c.Evidence, units.Size(f.Size)+": "+f.Path)
		if containerLog.MatchString(f.Path) {
			truncate = append(truncate, "truncate -s 0 "+f.Path)
			freed = freed + f.Size
		}
	}
	if e.Disk.Partial {
		c.Evidence = append(c.Evidence, "The search for large files timed out, so there may be larger ones.")
	}
	if freed >= quorum.DiskCritical && !e.Disk.NoInodes {
		c.Fixes = []Fix{e.thenRestart("Empty the largest container logs, which loses their contents.", truncate...)}
	}
	c.Fixes = append(c.Fixes, e.thenRestart("Enlarge the disk, or remove files that you do not need. Remove nothing in the swarm directory."))
	return c
}

func (e Evidence) removeTasks(text string) []Fix {
	return []Fix{{text + " dockerd creates it again.", e.restart("rm " + sanitize.ShellWord(e.Tasks.Path))}}
}

func (e Evidence) tasksDamaged() *Cause {
	if e.Tasks.Damage == "" || e.running() {
		return nil
	}
	return &Cause{
		Problem:  "tasks.db is damaged, so dockerd cannot start its swarm node.",
		Detail:   "The file is only a cache.",
		Evidence: append(e.quote("panic", "fatal error", "database", "checksum"), e.Tasks.Path+": "+e.Tasks.Damage),
		Fixes:    e.removeTasks("Remove the file while dockerd is stopped."),
	}
}

func (e Evidence) tasksOversized() *Cause {
	if !e.Tasks.Oversized || e.tasksDamaged() != nil {
		return nil
	}
	text := "Remove the file while dockerd is stopped."
	if e.running() {
		text = "Remove the file when dockerd may stop. `swarmdr quorum --safe-to-stop` shows what a stop would do."
	}
	return &Cause{
		Problem: "tasks.db is oversized.",
		Detail:  "The file is only a cache, and never shrinks.", harmless: true, later: e.State != Hung,
		Evidence: []string{units.Size(e.Tasks.Size) + ": " + e.Tasks.Path}, Fixes: e.removeTasks(text),
	}
}

// othersServe reports whether a majority is reachable without this manager.
func (e Evidence) othersServe() bool {
	return e.Verdict.Voters > 1 && e.others(quorum.Reachable) >= e.Verdict.Majority
}

// recoverBy sets the fix of a manager whose own files need a recovery.
func (e Evidence) recoverBy(c *Cause, text string, commands ...string) *Cause {
	c.Fixes = []Fix{{text, commands}}
	if e.othersServe() {
		c.Runbook = "manager-broken"
		c.Fixes = []Fix{{Text: "Let this manager rejoin, as the runbook describes. The other managers have a quorum and all data."}}
	}
	return c
}

// walError returns dockerd's error about the log. dockerd reports a full disk and a rollback in similar words.
func (e Evidence) walError() []string {
	if len(e.quote(noSpace, rollbackPanic)) > 0 {
		return nil
	}
	return e.quote("WAL error", "is out of range")
}

func (e Evidence) walDamaged() *Cause {
	if !e.WAL.Damaged {
		return nil
	}
	c := &Cause{Problem: "The raft log is damaged.", Detail: "Do not remove or edit its files.", Evidence: append(e.walError(), e.WAL.Problem)}
	return e.recoverBy(c, "See how much of the log is intact. The runbook recovers from that or from a backup, whichever is newer.",
		"swarmdr log verify --dir "+sanitize.ShellWord(e.Dir))
}

func (e Evidence) walTorn() *Cause {
	if e.WAL.Problem == "" || e.WAL.Damaged || (!e.WAL.Refused && len(e.walError()) == 0) {
		return nil
	}
	c := &Cause{
		Problem:  "dockerd refuses the raft log, because its last write was interrupted.",
		Detail:   "No acknowledged write is lost.",
		Evidence: append(e.walError(), e.WAL.Problem),
	}
	return e.recoverBy(c, "Plan the repair, and run the command that the plan prints. The old directory is kept.", plan)
}

func (e Evidence) validity() []string {
	return []string{fmt.Sprintf("It is valid from %s to %s. The clock of this host shows %s.", units.Time(e.NotBefore), units.Time(e.NotAfter), units.Time(e.Now))}
}

func (e Evidence) notYetValid() *Cause {
	late := e.quote("not valid before")
	switch {
	case e.State == Serving || e.NotBefore.IsZero():
		return nil
	case e.Now.Before(e.NotBefore):
		return &Cause{Problem: "The node certificate is not valid yet, so the clock is probably wrong.", Evidence: e.validity(), Fixes: []Fix{
			e.thenRestart("Correct the clock, and wait until `date` is right.", "timedatectl set-ntp true"),
		}}
	case len(late) > 0:
		return &Cause{Problem: "The node certificate was not valid yet when dockerd started.", Detail: "It is valid now.", Evidence: late, Fixes: []Fix{
			{"Restart dockerd.", e.restart()},
		}}
	}
	return nil
}

func (e Evidence) expired() *Cause {
	if e.State == Serving || e.NotAfter.IsZero() || e.Now.Before(e.NotAfter) {
		return nil
	}
	c := &Cause{Problem: "The node certificate has expired.", Detail: "Do not leave the swarm, even if Docker advises it.", Evidence: e.validity()}
	return e.recoverBy(c, "If the clock is right, plan the renewal, and run the command that the plan prints.", plan)
}
