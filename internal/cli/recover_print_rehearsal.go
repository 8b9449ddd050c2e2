package cli

import (
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
)

// maxShareLines is the number of entries for known shares in a plan, without --verbose.
const maxShareLines = 4

// rehearsalWarning belongs to each plan with --no-setup, although a real recovery can have that flag too.
type rehearsalWarning struct {
	writers      []workload.ShareWriter
	drillCommand string
}

// drillCommandFor returns the drill of the backups that a plan reads. It has --pull, because a spare server lacks the images.
func drillCommandFor(c *cobra.Command, s *terminal.Streams) string {
	command := "swarmdr drill --services --pull" + repeatFlags(c, newDrillCommand(s))
	if !slices.ContainsFunc([]string{"kit", "identity", "identity-passphrase-file"}, c.Flags().Changed) {
		command += " --kit KITFILE"
	}
	return command
}

func (v planScreen) printRehearsal(b *sheet) {
	if v.rehearsal == nil {
		return
	}
	lines := []string{"If this is a rehearsal, keep it away from production's shares, databases and mail servers. It runs your real services, even with --no-setup."}
	if v.Services == nil {
		lines = append(lines, "- Any service may write to a share. The plan cannot read their mounts.")
	}
	b.gap()
	b.styled("Rehearsal", terminal.Warning, slices.Concat(lines, describeShareWriters(b, v.rehearsal.writers), v.describeShareRestores(b))...)
	b.field("Rehearsal", "The safe rehearsal is a drill. It is isolated, and skips services with remote volumes:")
	b.command(v.rehearsal.drillCommand)
}

func describeShareWriters(b *sheet, all []workload.ShareWriter) []string {
	var known, stopped, unknown []workload.ShareWriter
	for _, w := range all {
		switch {
		case !w.IsShared:
			unknown = append(unknown, w)
		case w.IsStopped:
			stopped = append(stopped, w)
		default:
			known = append(known, w)
		}
	}
	return slices.Concat(
		listWriters(b, "- %s will write to shared storage: %s.", known, maxShareLines),
		listWriters(b, "- If scaled up, %s will write to shared storage: %s.", stopped, 1),
		listWriters(b, "- %s can write to storage that may be shared: %s.", unknown, 1),
	)
}

// listWriters returns a line for each storage. Without --verbose, the last line within the limit covers all the rest.
func listWriters(b *sheet, format string, writers []workload.ShareWriter, limit int) (lines []string) {
	groups := groupInOrder(writers, func(w workload.ShareWriter) string { return w.Storage })
	if len(groups) > limit && !b.verbose {
		groups = append(groups[:limit-1], slices.Concat(groups[limit-1:]...))
	}
	for _, group := range groups {
		var services, storage []string
		for _, w := range group {
			services = appendOnce(services, w.Service)
			storage = appendOnce(storage, w.Storage)
		}
		lines = append(lines, fmt.Sprintf(format, b.list(services), b.list(storage)))
	}
	return lines
}

// describeShareRestores also covers the shares of services that are stopped or only read.
func (v planScreen) describeShareRestores(b *sheet) (lines []string) {
	if v.Services == nil {
		return nil
	}
	var certain, possible []string
	for _, c := range v.Services.Shares {
		if c.State == workload.Empty || (c.State == workload.Depleted && v.KeepOld) {
			certain = appendOnce(certain, c.Data.String())
		} else {
			possible = appendOnce(possible, c.Data.String())
		}
	}
	if len(certain) > 0 {
		lines = append(lines, "- The run itself restores a backup onto shared storage: "+b.list(certain)+".")
	}
	condition := "is empty"
	if v.KeepOld {
		condition = "has lost much of its data"
	}
	if len(possible) > 0 {
		lines = append(lines, "- The run itself restores a backup onto shared storage if it "+condition+": "+b.list(possible)+".")
	}
	return lines
}
