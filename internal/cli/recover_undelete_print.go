package cli

import (
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/await"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

func printUndelete(w io.Writer, u *recovery.Undelete, done bool, flags string) error {
	fmt.Fprintf(w, "swarm %s, as of index %d of the log\n\n", u.Of, u.Index)
	t := terminal.NewTable(w, "WHAT", "KIND", "NAME", "ID", "NOTE")
	for _, o := range u.Objects {
		t.Row(fateWords(o.Fate), o.Kind, o.Name, o.ID, undeleteNote(o))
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

func fateWords(f recovery.Fate) string {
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

// livingSecrets reads the content of the swarm's secrets from the log of this manager:
// the API does not show it.
type livingSecrets struct {
	options sourceOptions
	state   *raftlog.State
}

// lag limits how far the log of a follower may be behind its API.
const lag = 5 * time.Second

func (l *livingSecrets) data(ctx context.Context, id string) ([]byte, error) {
	for until := time.Now().Add(lag); ; {
		if l.state != nil {
			if o, ok := l.state.Object(raftlog.KindSecret, id); ok {
				return contentOf(o)
			}
		}
		if err := l.read(ctx); err != nil {
			return nil, err
		}
		if _, ok := l.state.Object(raftlog.KindSecret, id); ok {
			continue
		}
		if time.Now().After(until) {
			return nil, fmt.Errorf("secret %s is not in the log of this manager", id)
		}
		if await.Sleep(ctx, lag/20) != nil {
			return nil, context.Cause(ctx)
		}
	}
}

func (l *livingSecrets) read(ctx context.Context) error {
	o := logOptions{sourceOptions: l.options, outputOptions: outputOptions{format: "table"}}
	src, log, err := o.openLog(ctx, moment{})
	if err != nil {
		return err
	}
	l.state, err = log.State(raftlog.StateOptions{})
	return closeAfter(src, err)
}
