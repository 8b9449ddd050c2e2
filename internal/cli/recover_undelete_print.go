package cli

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/internal/sys/words"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

func printUndelete(w io.Writer, u *recovery.Undelete, done bool, flags string) error {
	fmt.Fprintf(w, "swarm %s, as of index %d of the log\n\n", u.Of, u.Index)
	t := terminal.NewTable(w, "WHAT", "KIND", "NAME", "ID", "NOTE")
	for _, o := range u.Objects {
		t.Row(describeFate(o.Fate), o.Kind, o.Name, o.ID, undeleteNote(o))
	}
	if err := t.Flush(); err != nil {
		return err
	}
	fmt.Fprintln(w)
	printUndeletedServices(w, u, done)
	var err error
	missing := u.Missing()
	switch {
	case done:
		_, err = fmt.Fprintf(w, "%s to be created\n", words.Count(missing, "object is left", "objects are left"))
	case missing == 0 && slices.ContainsFunc(u.Objects, func(o recovery.UndeleteItem) bool { return o.Held }):
		_, err = fmt.Fprintf(w, "There is nothing to create. To release the held services that run with their data: swarmdr recover undelete --confirm %s%s\n", u.Token, flags)
	case missing == 0:
		_, err = fmt.Fprintln(w, "there is nothing to create")
	default:
		_, err = fmt.Fprintf(w, "Nothing was created yet. To run this plan: swarmdr recover undelete --confirm %s%s\n", u.Token, flags)
	}
	return err
}

func printUndeletedServices(w io.Writer, u *recovery.Undelete, done bool) {
	for _, o := range u.Objects {
		lines := describePlacement(o)
		switch {
		case o.Problem != "":
			lines = append(lines, "HELD: "+o.Problem)
		case !o.Held:
		case done || o.Placement == nil:
			lines = append(lines, "It is held.")
		case len(o.Placement.Missing) > 0:
			lines = append(lines, "It will stay HELD until it has its data. If it has a backup, run `swarmdr volume restore "+o.Name+" --kit FILE` afterwards.",
				"Otherwise copy the data, and run `swarmdr services release "+o.Name+"`. If the node has left, add --on NODE to either command.")
		default:
			lines = append(lines, "It will be held until it runs on the nodes that had its data.")
		}
		if len(lines) == 0 {
			continue
		}
		fmt.Fprintf(w, "service %s\n", sanitize.Text(o.Name))
		for _, line := range lines {
			fmt.Fprintf(w, "  %s\n", sanitize.Text(line))
		}
		fmt.Fprintln(w)
	}
}

func describePlacement(o recovery.UndeleteItem) (lines []string) {
	p := o.Placement
	if p == nil {
		return nil
	}
	for _, home := range p.Present {
		lines = append(lines, fmt.Sprintf("It had %s.", home))
	}
	for _, home := range p.Missing {
		lines = append(lines, fmt.Sprintf("It had %s. That node has left the swarm, or does not have the data.", home))
	}
	if len(p.Unmatched) > 0 {
		lines = append(lines, "No node matches "+words.List(p.Unmatched)+". Its tasks stay pending until you change that.")
	}
	return append(lines, p.Warnings...)
}

func describeFate(f recovery.Fate) string {
	switch f {
	case recovery.FateExists:
		return "left alone"
	case recovery.FateRecreated:
		return "recreated"
	case recovery.FateRefused:
		return "cannot restore"
	case recovery.FateOmitted:
		return "left out"
	}
	return string(f)
}

func undeleteNote(o recovery.UndeleteItem) string {
	var notes []string
	if o.Why != "" {
		notes = append(notes, o.Why)
	}
	if o.NeededBy != "" {
		notes = append(notes, "service "+o.NeededBy+" needs it")
	}
	if len(o.Unsaid) > 0 {
		notes = append(notes, "without "+strings.Join(o.Unsaid, ", ")+", which the API cannot express")
	}
	return strings.Join(notes, "; ")
}
