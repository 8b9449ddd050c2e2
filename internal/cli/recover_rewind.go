package cli

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/pkg/delta"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

type rewindOptions struct{ to string }

func (o *rewindOptions) AddFlags(c *cobra.Command) {
	c.Flags().StringVar(&o.to, "rewind-to", "", "go back to this `INDEX|TIME`, the last entry that counts, as far back as the log of this manager goes; the other managers leave and join again")
}

func (o *rewindOptions) add(t *target) error {
	to, err := parsePointInTime(o.to, time.Now())
	if err != nil || to == (delta.PointInTime{}) {
		return err
	}
	if t.gather.Snapshot != nil {
		return usagef("--snapshot and --rewind-to exclude each other: a rewind goes back in the log of this manager")
	}
	t.gather.RewindTo = &recovery.Moment{Index: to.Index, Time: to.Time}
	return nil
}

// refuseTime rejects a time when a plan runs: the swarm keeps writing, so the same time
// may now mean a later entry.
func (o *rewindOptions) refuseTime() error {
	to, err := parsePointInTime(o.to, time.Now())
	if err != nil || to.Time.IsZero() {
		return err
	}
	return usagef("--rewind-to %s: a time may mean another entry by now: give the index that `swarmdr recover plan` printed", o.to)
}

func printRewind(b *strings.Builder, e *recovery.Evidence) error {
	r := e.Rewind
	if r == nil {
		return nil
	}
	fmt.Fprintf(b, "\nREWIND  to index %d, %s before the end of the log\n", r.Index, terminal.Count(int(r.Last-r.Index), "entry", "entries"))
	fmt.Fprintf(b, "  lost, made since:       %s\n", byKind(r.Lost))
	fmt.Fprintf(b, "  back, removed since:    %s\n", byKind(r.Back))
	fmt.Fprintf(b, "  reverted, changed since: %s\n\n", byKind(r.Reverted))
	return printChanges(b, r.Changes)
}

func byKind(objects []recovery.ObjectRef) string {
	counts := map[string]int{}
	for _, o := range objects {
		counts[string(o.Kind)]++
	}
	var words []string
	for _, kind := range slices.Sorted(maps.Keys(counts)) {
		words = append(words, terminal.Count(counts[kind], kind, kind+"s"))
	}
	if len(words) == 0 {
		return "nothing"
	}
	return strings.Join(words, ", ")
}
