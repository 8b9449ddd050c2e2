package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/durable"
	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/internal/sys/units"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// endingShownFor is how long `status` and `recover plan` mention a run that has left no steps.
const endingShownFor = 12 * time.Hour

// runEnding is how the last run on this host has ended, for an operator who has lost its output. It is not part of
// the journal, because a run that fails before its first change leaves none.
type runEnding struct {
	Token string    `json:"token"`
	At    time.Time `json:"at"`
	Error string    `json:"error,omitempty"`
	Hint  string    `json:"hint,omitempty"`
	// ServicesDown means that the run has finished, and that its error is only about services.
	ServicesDown bool `json:"services_down,omitempty"`
}

func endingPath(stateDir string) string { return filepath.Join(stateDir, "last-recovery-run.json") }

func recordEnding(s *terminal.Streams, stateDir, token string, result error) {
	if errors.Is(result, context.Canceled) {
		result = interrupted(result)
	}
	e := runEnding{Token: token, At: time.Now().UTC()}
	if result != nil {
		e.Error = result.Error()
		e.Hint = hint(result)
		e.ServicesDown = errors.Is(result, recovery.ErrServicesDown)
	}
	data, err := json.Marshal(e)
	if err == nil {
		err = durable.WriteFile(endingPath(stateDir), data, 0o600)
	}
	if err != nil {
		s.Notice(fmt.Sprintf("warning: `swarmdr status` will not show how this run has ended: %v", err))
	}
}

// readEnding returns nil if there is no readable record, or if a later run or a rollback has outdated it.
func readEnding(stateDir string) *runEnding {
	e, _ := durable.ReadJSON[runEnding](endingPath(stateDir), "record")
	if e == nil {
		return nil
	}
	if j, _ := recovery.OpenJournal(stateDir); j != nil && (j.IsRunning() || lastProgress(j).After(e.At)) {
		return nil
	}
	return e
}

func lastProgress(j *recovery.Journal) time.Time {
	switch {
	case j.Undo != nil:
		return j.Undo.Begun
	case len(j.Done) > 0:
		return j.Done[len(j.Done)-1].At
	}
	return j.Begun
}

func (e *runEnding) print(w io.Writer, screen terminal.Screen) {
	field := func(label, text string) {
		fmt.Fprint(w, screen.Field(label, 10, terminal.Plain, sanitize.Text(strings.ReplaceAll(text, "\n", " "))))
	}
	if e.Error == "" {
		field("Last run", fmt.Sprintf("The recovery %s finished at %s. `swarmdr recover status` has the details.", e.Token, units.Timestamp(e.At)))
	} else {
		field("Last run", fmt.Sprintf("The recovery %s ended at %s with an error: %s", e.Token, units.Timestamp(e.At), e.Error))
	}
	if e.Hint != "" {
		field("Hint", e.Hint)
	}
	fmt.Fprintln(w)
}

// printLatestRecovery shows that a recovery runs on this host, or how it has ended. u may be nil.
func printLatestRecovery(w io.Writer, screen terminal.Screen, stateDir string, u *unfinishedRecovery) {
	if u != nil {
		u.print(w, screen)
	}
	if e := readEnding(stateDir); e != nil && (u != nil || time.Since(e.At) < endingShownFor) {
		e.print(w, screen)
	}
}

// describeLatestRecovery places that text around the verdict of status. A success must not precede a new problem.
// Nor must an error about services, because status shows their present state.
func describeLatestRecovery(screen terminal.Screen, stateDir string, u *unfinishedRecovery) (above, below string) {
	var b strings.Builder
	printLatestRecovery(&b, screen, stateDir, u)
	if e := readEnding(stateDir); b.Len() > 0 && u == nil && e != nil && (e.Error == "" || e.ServicesDown) {
		return "", "\n" + strings.TrimSuffix(b.String(), "\n")
	}
	return b.String(), ""
}
