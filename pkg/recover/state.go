package recover

// runState answers questions about the plan and its progress. All layers of a run share it. Of the journal, it writes
// only Problems.
type runState struct {
	o       RunOptions
	journal *Journal
	initial *initialSwarm // read on first use
}
