package cli

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// expiry is the plan for one store and its result. Done is nil if the plan was only
// shown.
type expiry struct {
	Store string `json:"store,omitempty"`
	*snapshot.Plan
	Done *snapshot.Expired `json:"done,omitempty"`
	// Deltas is nil if the log is not shipped.
	Deltas *deltaExpiry `json:"deltas,omitempty"`
	// Extended are the snapshots whose locks were extended.
	Extended []snapshot.Name `json:"extended,omitempty"`
	Error    string          `json:"error,omitempty"`
	// Others are the plans of the other stores. It is set only for the first store.
	Others []*expiry `json:"others,omitempty"`
}

// extend renews the locks of retained snapshots, even if the plan was refused or a
// removal failed.
func (e *expiry) extend(ctx context.Context, store snapshot.Store, lockFor time.Duration) (err error) {
	if lockFor == 0 {
		return nil
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	e.Extended, err = snapshot.ExtendLocks(ctx, store, e.Plan, time.Now().Add(lockFor))
	return err
}

// printExpiries prints nothing if no store has a plan.
func printExpiries(s *terminal.Streams, all []*expiry, asJSON bool) error {
	planned := slices.DeleteFunc(slices.Clone(all), func(e *expiry) bool { return e.Plan == nil })
	if len(planned) == 0 {
		return nil
	}
	if asJSON {
		all[0].Others = all[1:]
		return terminal.WriteJSON(s.Out, all[0])
	}
	for _, e := range planned {
		if len(all) > 1 {
			fmt.Fprintln(s.Out, e.Store)
		}
		if err := e.print(s); err != nil {
			return err
		}
	}
	return nil
}

func (e *expiry) print(s *terminal.Streams) error {
	t := terminal.NewTable(s.Out, "NAME", "SIZE", "STAYS", "WHY")
	for _, k := range e.Keep {
		t.Row(k.Name, kib(k.Size), "yes", strings.Join(append(k.Reasons, problem(k.Candidate)...), ", "))
	}
	for _, c := range e.Remove {
		t.Row(c.Name, kib(c.Size), "no", strings.Join(problem(c), ", "))
	}
	for _, name := range e.Orphans {
		t.Row(name, "", "no", "left by a run that was killed")
	}
	if err := t.Flush(); err != nil {
		return err
	}
	if e.Deltas != nil {
		e.Deltas.print(s.Out)
	}
	return e.printSum(s)
}

func problem(c snapshot.Candidate) []string {
	if c.Problem == "" {
		return nil
	}
	return []string{"not verified: " + c.Problem}
}

func (e *expiry) printSum(s *terminal.Streams) error {
	if len(e.Extended) > 0 {
		fmt.Fprintf(s.Out, "the locks of %d were extended\n", len(e.Extended))
	}
	if e.Done == nil {
		why := "nothing was removed without --delete"
		if e.Error != "" {
			why = "nothing was removed, because the plan is refused"
		}
		_, err := fmt.Fprintf(s.Out, "%d of %d would go, and %d remains: %s\n", len(e.Remove), len(e.Keep)+len(e.Remove), len(e.Orphans), why)
		return err
	}
	d := e.Done
	for _, name := range d.Locked {
		fmt.Fprintf(s.Out, "%s is locked by the store: it stays\n", name)
	}
	for _, name := range d.Spared {
		fmt.Fprintf(s.Out, "%s changed since the plan was made: it stays\n", name)
	}
	_, err := fmt.Fprintf(s.Out, "%d removed, and %d remains\n", len(d.Removed), len(d.Orphans))
	return err
}
