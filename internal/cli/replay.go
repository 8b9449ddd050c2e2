package cli

import "github.com/spf13/cobra"

// shippedHelp explains what latest means with log shipping.
const shippedHelp = `
With log shipping, "latest" includes the last shipped entry, and --at selects any
retained point in time. A named snapshot is used as it is, unless you add --at.
Indexes repeat after a recovery. If a point matches several timelines, they are
listed, and --timeline chooses one.
`

// furthestHelp is for the commands that compare the stores.
const furthestHelp = `With several stores, "latest" is read from the store with the newest state, and an
unreachable store is skipped with a warning. A single --store is used as it is.
`

// atOptions choose a point in time in a snapshot, or in the shipped log.
type atOptions struct{ at pointValue }

func (o *atOptions) AddFlags(c *cobra.Command) {
	c.Flags().Var(&o.at, "at", "the state at this `INDEX|TIME` (default: the end of the log)")
}
