package cli

import (
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/swarmdr/swarmdr/internal/ops/restore"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/internal/sys/words"
)

// withCutOffHint adds both remedies to the refusal of a manager that is cut off.
func withCutOffHint(c *cobra.Command, s *terminal.Streams, err error) error {
	refusal, ok := errors.AsType[restore.CutOffError](err)
	if !ok {
		return err
	}
	command := "swarmdr recover plan --fenced " + shellQuote(strings.Join(refusal.Unfenced, ",")) + repeatFlags(c, newRecoverPlanCommand(s))
	if refusal.AddressChanged {
		return hinted{err, fmt.Sprintf("plan on %s, whose logs are newer, and answer with the new addresses. Only if they are lost, and stay off, run `%s`",
			strings.Join(refusal.Unreachable, " or "), command)}
	}
	return hinted{err, fmt.Sprintf("check %s first, with `swarmdr status` there. If they run, repair the network between the managers (port 2377/tcp), "+
		"and this manager returns by itself. Only if they have been lost since, and stay off, run `%s`", words.List(refusal.Unreachable), command)}
}

// printPartitionAdvice comes before the questions, because a survivor cannot tell a lost manager from one that is cut off.
func printPartitionAdvice(b *sheet, q *restore.Question) {
	var names []string
	for _, n := range q.Open() {
		if n.Manager {
			names = append(names, n.Name)
		}
	}
	if !q.HasSurvivor || len(names) == 0 {
		return
	}
	text := "This manager cannot reach " + words.List(names)
	if !q.HasQuorum && len(names) > 1 {
		text += ", which may still have a quorum"
	}
	b.paragraph(text + ". Check there first. Do not replace a manager that is only cut off: repair the network (port 2377/tcp), and it returns with its data.")
	b.gap()
}
