package cli

import "github.com/spf13/cobra"

// shippedHelp explains what latest means where the log is shipped.
const shippedHelp = `
Where the log is shipped, latest goes on to the last shipped entry, and --at to any
moment that is kept. A snapshot that you name stands alone, unless --at is given.
Indexes repeat after a recovery. If a point matches several timelines, they are
listed, and --timeline chooses one.
`

// furthestHelp is for the commands that compare the stores.
const furthestHelp = `With several stores, latest is read from the one that reaches furthest, and a store
that does not answer is skipped with a warning. A single --store is used as it is.
`

// atOptions choose a moment in a snapshot, or in the shipped log.
type atOptions struct{ at pointValue }

func (o *atOptions) AddFlags(c *cobra.Command) {
	c.Flags().Var(&o.at, "at", "the state at this `INDEX|TIME` (default: the end of the log)")
}
