package recovery_test

import (
	"maps"
	"slices"
	"testing"

	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// struck returns the step kinds in the plan of each scenario.
func struck() map[string][]recovery.StepKind {
	lost := []recovery.StepKind{
		recovery.StepStop, recovery.StepPrepare, recovery.StepSwap, recovery.StepStart, recovery.StepRevive,
		recovery.StepCompare, recovery.StepRemoveStale, recovery.StepRejoin, recovery.StepVerify,
	}
	with := func(more ...recovery.StepKind) []recovery.StepKind { return append(slices.Clone(lost), more...) }
	alone := []recovery.StepKind{
		recovery.StepStop, recovery.StepPrepare, recovery.StepSwap, recovery.StepStart, recovery.StepRevive,
		recovery.StepCompare, recovery.StepVerify,
	}
	rejoined := []recovery.StepKind{recovery.StepDemote, recovery.StepJoin, recovery.StepRestoreLabels, recovery.StepVerifyRepair}
	return map[string][]recovery.StepKind{
		"quorum lost, force-new-cluster":          lost,
		"quorum lost, rebuild":                    lost,
		"quorum lost, rebuild, autolock":          lost,
		"quorum lost, force-new-cluster, open":    lost,
		"all lost, force-new-cluster":             with(recovery.StepFetch, recovery.StepClean),
		"all lost, rebuild":                       with(recovery.StepFetch, recovery.StepClean),
		"manager broken":                          append(slices.Clone(rejoined), recovery.StepAside, recovery.StepStart),
		"manager broken, repaired from elsewhere": append(slices.Clone(rejoined), recovery.StepLeave),
		"manager replaced, with data":             {recovery.StepHoldServices, recovery.StepFindData, recovery.StepServices},
		"ghosts":                                  {recovery.StepDemote, recovery.StepRemoveNode, recovery.StepPromote, recovery.StepVerifyRepair},
		"rewind":                                  {recovery.StepStop, recovery.StepPrepare, recovery.StepLeaveForRewind, recovery.StepSwap, recovery.StepRejoin, recovery.StepVerify},
		"all lost, moved":                         with(recovery.StepFetch, recovery.StepClean),
		"quorum lost, at another address":         lost,
		"quorum lost, a worker promoted":          with(recovery.StepPromote),
		"quorum lost, a manager demoted":          append(slices.Clone(alone), recovery.StepRemoveStale, recovery.StepSettle),
		"certificates expired":                    lost,
		"log damaged":                             lost,
		"log repaired":                            alone,
		"several survivors":                       with(recovery.StepPromote, recovery.StepRebalance, recovery.StepFailover),
		"half-dead":                               lost,
		"all lost, onto a newer engine":           append(slices.Clone(alone), recovery.StepFetch, recovery.StepClean, recovery.StepRejoin),
		"quorum lost, held by agents":             with(recovery.StepHold),
		"quorum lost, held by agents, open":       with(recovery.StepHold),
	}
}

// Every step kind must be interrupted in some scenario.
func TestCrashStrikesEachKind(t *testing.T) {
	// These need hosts with systemd. TestApplication in the package systemd checks that it strikes them.
	all := []recovery.StepKind{recovery.StepReplaceWorker, recovery.StepRenameHosts, recovery.StepRestoreData, recovery.StepSetUp}
	kinds := struck()
	for _, s := range slices.Concat(scenarios, agentScenarios) {
		if len(kinds[s.name]) == 0 {
			t.Errorf("%s: no kinds are named", s.name)
		}
		all = append(all, kinds[s.name]...)
		delete(kinds, s.name)
	}
	for name := range maps.Keys(kinds) {
		t.Errorf("%s is no scenario", name)
	}
	slices.Sort(all)
	if got, want := slices.Compact(all), recovery.StepKinds(); !slices.Equal(got, want) {
		t.Errorf("struck are %s\nand there are %s", got, want)
	}
}

// wantStruck checks that the plan has the step kinds listed for its scenario.
func (c *crash) wantStruck(scenario string, planned []recovery.Step) {
	c.Helper()
	for _, kind := range struck()[scenario] {
		if !slices.ContainsFunc(planned, func(s recovery.Step) bool { return s.Kind == kind }) {
			c.Errorf("the plan of %s has no step %s: %v", scenario, kind, planned)
		}
	}
}
