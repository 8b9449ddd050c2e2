package inventory

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/sys/remedy"
	"github.com/swarmdr/swarmdr/internal/sys/units"
	"github.com/swarmdr/swarmdr/internal/sys/words"
)

// Due is the schedule by which the age of a backup is judged. The zero value leaves the age out.
type Due struct {
	Now   time.Time
	Every time.Duration
}

// Issues returns all that is wrong with the backups of the data. It is the only place that decides that.
func (c Coverage) Issues(due Due) []Issue {
	all := []Issue{c.settingsIssue(), c.requestIssue(), c.doubtIssue(), c.gapIssue(due), c.damageIssue(), c.contentsIssue()}
	return slices.DeleteFunc(all, func(i Issue) bool { return i.Kind == 0 })
}

// Findings returns the findings of the issues. Of data without requested backups, it reports only a move.
func (c Coverage) Findings(due Due) (all quorum.Findings) {
	for _, i := range c.Issues(due) {
		if c.Requested || i.Kind == Moved {
			all = append(all, i.Findings(c.Service)...)
		}
	}
	return all
}

// Describe returns the age of the backup and its method, or what is wrong, in a few words.
func (c Coverage) Describe(now time.Time) string {
	var first traits
	for _, i := range c.Issues(Due{}) {
		if first.word == "" {
			first = kinds[i.Kind]
		}
	}
	switch {
	case first.hidesAge:
		return first.word
	case !c.Requested && len(c.SharedWith) > 0 && len(c.Excluded) == 0, c.Requested && c.hasOnlySharedData():
		return "with " + c.SharedWith[0]
	case !c.Requested && c.Exclusion != "":
		return "excluded"
	case !c.Requested:
		return "none"
	case c.At.IsZero():
		return "none yet"
	}
	return units.Age(now.Sub(c.At)) + " ago (" + cmp.Or(first.word, c.MethodName, string(c.Method)) + ")"
}

func (c Coverage) settingsIssue() Issue {
	const continues = "Its backups continue as before"
	switch {
	case c.Problem != "":
		problem, steps := remedy.FromRecord(c.Problem)
		i := Issue{Text: fmt.Sprintf("the backup labels of service %s are wrong: %s", c.Service, problem), Remedy: steps}
		if c.Invalid {
			return i.as(InvalidSettings, "its settings are invalid: "+c.Problem)
		}
		return i.as(DoubtfulSettings, "its backups may not be what its settings request: "+c.Problem)
	case c.Dropped && c.ByPolicy:
		text := fmt.Sprintf("the policy that requested the backups of service %s is gone", c.Service)
		return Issue{Kind: LostSettings, Text: text, Detail: continues, Remedy: c.Remedies.Policy.Or(remedy.Run(requestAll))}
	case c.Dropped:
		text := fmt.Sprintf("service %s has lost its backup labels, for example in a deployment", c.Service)
		steps := remedy.Say("Put the labels into its stack file, or set swarmdr.backup=false there")
		return Issue{Kind: LostSettings, Text: text, Detail: continues, Remedy: steps}
	}
	return Issue{}
}

func (i Issue) as(kind IssueKind, reason string) Issue {
	i.Kind = kind
	i.Reason = reason
	return i
}

func (c Coverage) requestIssue() Issue {
	switch {
	case c.IsUnprotected() && c.Job:
		return Issue{Kind: UncoveredData, Reason: "the data of a job cannot be backed up"}
	case c.IsUnprotected():
		return Issue{Kind: UncoveredData, Reason: "no backup of " + cmp.Or(ListData(c.Excluded), "its data") + " is requested"}
	case c.GetsNoBackups():
		return Issue{Kind: ExcludedData, Reason: c.Exclusion}
	case c.Unknown:
		return Issue{Kind: UnreadStore, Reason: StoreFailed}
	}
	return Issue{}
}

func (c Coverage) doubtIssue() Issue {
	accept := backUp(c.Service).With("--accept")
	suspicion := strings.Join(c.Suspect, "; ")
	switch {
	case c.MovedFrom != "":
		return Issue{
			Kind:   Moved,
			Reason: fmt.Sprintf("it has moved from %s to %s, and has no good backup there", c.MovedFrom, c.Hostname),
			Text:   fmt.Sprintf("service %s has moved from %s to %s, and Swarm does not move data", c.Service, c.MovedFrom, c.Hostname),
			Remedy: c.moveRemedy().And(remedy.RunAfter("Only if the data is right", accept)),
		}
	case c.Rivals != "":
		return Issue{
			Kind:   Suspect,
			Reason: c.Rivals,
			Text:   fmt.Sprintf("the data of service %s on %s is being damaged, because %s", c.Service, c.Hostname, c.Rivals),
			Remedy: c.rivalsRemedy().Say("Then check the database, and if it is sound, run %s", accept),
		}
	case suspicion != "":
		return Issue{
			Kind:   Suspect,
			Reason: "its newest backup is suspect: " + suspicion,
			Text:   fmt.Sprintf("the newest data backup of service %s on %s is suspect: %s", c.Service, c.Hostname, suspicion),
			Remedy: c.suspectRemedy(accept),
		}
	case c.Open != "":
		return Issue{
			Kind:   Suspect,
			Reason: c.Open,
			Text:   fmt.Sprintf("service %s may not have its data on %s: %s", c.Service, c.Hostname, c.Open),
			Remedy: c.suspectRemedy(accept),
		}
	case c.Remedies.Failing != nil:
		return c.failingIssue()
	}
	return Issue{}
}

func (c Coverage) rivalsRemedy() remedy.Remedy {
	if c.IsOwnRival {
		return remedy.Run(remedy.Cmd("docker service scale", c.Service+"=1"))
	}
	return remedy.Say("Scale these services down to one task in all")
}

func (c Coverage) failingIssue() Issue {
	forCause := c.Remedies.Cause.Or(remedy.Say("For the cause, see %s", remedy.Cmd("docker service logs", c.Service)))
	i := Issue{
		Kind:   FailingSince,
		Text:   fmt.Sprintf("the tasks of service %s on %s keep failing", c.Service, c.Hostname),
		Detail: c.Remedies.Reason,
		Remedy: forCause.And(c.Remedies.Failing),
	}
	if !c.FailsSinceBackup {
		i.Kind = FailingBefore
		i.Text += ", and its newest data backup was made meanwhile"
	}
	return i
}

// restore returns a clause. A coverage that was decoded from a report may have no command.
func (c Coverage) restore() remedy.Remedy {
	plain := remedy.Cmd("swarmdr volume restore", c.Service, "--keep-old", "--kit", "FILE")
	return c.Remedies.Restore.Or(remedy.Say("%s", plain)).Then(backUp(c.Service))
}

// moveRemedy puts the old node first, because a backup lacks the last writes.
func (c Coverage) moveRemedy() remedy.Remedy {
	switch {
	case c.MovedWithoutBackup:
		return c.Remedies.Move.Or(remedy.Say("It has no backup, so copy the data from the disk of %s", c.MovedFrom))
	case c.Remedies.Move == nil:
		return remedy.Say("If the data is missing, run %s", c.restore())
	}
	return c.Remedies.Move.
		Say("To keep it on %s instead, with the newest backup from %s, run %s", c.Hostname, c.MovedFrom, c.restore()).
		Say("Until that restore, each backup exits with an error for the copy on %s", c.Hostname)
}

func (c Coverage) suspectRemedy(accept remedy.Command) remedy.Remedy {
	if c.Remedies.Remount != nil {
		return c.Remedies.Remount.Say("Only if this change was intended, run %s", accept)
	}
	steps := remedy.Say("If data is lost, restore the last good backup: %s", c.restore()).
		Say("Only if this change was intended, do not restore, but run %s", accept)
	if c.Remedies.Shrink != nil {
		steps = steps.Say("If it shrinks like this in normal operation, turn this check off instead: %s", c.Remedies.Shrink)
	}
	return steps
}

// gapIssue returns what a new backup would end.
func (c Coverage) gapIssue(due Due) Issue {
	next := backUp(c.Service)
	age := due.Now.Sub(c.At)
	isAging := due.Every > 0 && !c.At.IsZero() && !c.Unchanged
	switch {
	case c.Unknown, c.MovedFrom != "" && len(c.Suspect) == 0: // these issues explain the gap
		return Issue{}
	case c.Unverified:
		return Issue{
			Kind:   NewNode,
			Reason: c.Hostname + " is a new node, and has no backup yet",
			Text:   fmt.Sprintf("service %s may have no data, because %s has joined the swarm as a new node since its last backup", c.Service, c.Hostname),
			Remedy: remedy.Say("Run %s, which compares the data with that backup", next).Say("Only if that finds a loss, run %s", c.restore()),
		}
	case isAging && quorum.IsOverdue(age, due.Every):
		state := fmt.Sprintf("is %s old, and one is due every %s", units.DescribeAge(age), units.DescribeAge(due.Every))
		text := fmt.Sprintf("the newest data backup of service %s on %s %s", c.Service, c.Hostname, state)
		return Issue{Kind: Overdue, Reason: "its newest backup " + state, Text: text, Remedy: remedy.Run(next)}
	case len(c.Omitted) > 0:
		problem, steps := c.Omitted[0].Describe()
		text := fmt.Sprintf("the newest data backup of service %s on %s is incomplete: %s", c.Service, c.Hostname, problem)
		return Issue{Kind: Omitted, Reason: problem, Text: text, Remedy: steps.Say("Then run %s", next)}
	case len(c.Missing) > 0:
		return c.missingIssue()
	case c.At.IsZero() && !c.hasOnlySharedData():
		return Issue{Kind: NoDataBackup, Reason: "its data has no backup"}
	}
	return Issue{}
}

func (c Coverage) missingIssue() Issue {
	i := Issue{Kind: Missing, Reason: c.ListMissing() + " has no backup"}
	switch {
	case c.Problem != "" && c.At.IsZero(): // the finding about the labels explains that
	case c.Hostname == "":
		i.Text = fmt.Sprintf("service %s has no task, and no backup of %s", c.Service, c.ListMissing())
		i.Remedy = remedy.Say("Run %s, which looks for the data on all nodes", backUp(c.Service))
	default:
		i.Text = fmt.Sprintf("service %s has no backup of %s on %s", c.Service, c.ListMissing(), c.Hostname)
		i.Remedy = remedy.Run(backUp(c.Service))
	}
	return i
}

func (c Coverage) damageIssue() Issue {
	backups := fmt.Sprintf("of service %s on %s", c.Service, c.Hostname)
	switch {
	case c.NewestDamaged:
		i := Issue{
			Kind:   DamagedCopy,
			Text:   fmt.Sprintf("the newest data backup %s is in a damaged repository in %s", backups, c.DamagedIn),
			Remedy: remedy.Say("Run %s, which makes a complete one", remedy.Cmd("swarmdr volume backup")),
		}
		if c.NoIntactCopy {
			return i.as(Damaged, "its newest backup is in a damaged repository")
		}
		return i
	case c.Repairable:
		text := fmt.Sprintf("earlier data backups %s may not restore, because the index of their repository is damaged", backups)
		return Issue{Kind: EarlierDamage, Text: text, Remedy: remedy.Run(remedy.Cmd("swarmdr volume backup --repair"))}
	case c.DamagedIn != "":
		text := fmt.Sprintf("earlier data backups %s are damaged, so they may not restore", backups)
		return Issue{Kind: EarlierDamage, Text: text, Remedy: remedy.Say("Check the store, and remove them with %s", remedy.Cmd("swarmdr volume remove --damaged"))}
	}
	return Issue{}
}

// contentsIssue judges how the data was copied. The verdict adds the finding, whose remedy depends on the settings.
func (c Coverage) contentsIssue() Issue {
	switch {
	case len(c.Unsafe) > 0:
		return Issue{Kind: LiveCopy, Reason: "the backup has only a live copy of " + words.List(c.Unsafe)}
	case c.DumpNeedsTask:
		return Issue{Kind: DumpWithoutTask, Reason: "it is stopped, and its newest backup is a dump, which only a task can load"}
	case c.DumpUnverified:
		return Issue{Kind: UnverifiedDump, Reason: "an earlier version of swarmdr made its dump, which may be incomplete"}
	}
	return Issue{}
}
