package cli

import (
	"fmt"
	"io"
	"strings"

	"github.com/swarmdr/swarmdr/internal/sys/terminal"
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
	var err error
	switch missing := u.Missing(); {
	case done:
		_, err = fmt.Fprintf(w, "%s to be created\n", terminal.Count(missing, "object is left", "objects are left"))
	case missing == 0:
		_, err = fmt.Fprintln(w, "there is nothing to create")
	default:
		_, err = fmt.Fprintf(w, "Nothing was created yet. To do just this: swarmdr recover undelete --confirm %s --at %d%s\n", u.Token, u.Index, flags)
	}
	return err
}

func describeFate(f recovery.Fate) string {
	switch f {
	case recovery.FateExists:
		return "left alone"
	case recovery.FateRecreated:
		return "there again"
	case recovery.FateRefused:
		return "cannot come back"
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
