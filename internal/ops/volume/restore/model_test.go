package restore_test

import (
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/dev/test/nodetest"
	"github.com/swarmdr/swarmdr/internal/dev/test/volumetest"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

var (
	firstSeed = flag.Uint64("seed", 1, "the first seed of TestModel")
	seedCount = flag.Uint64("seeds", 0, "the number of seeds of TestModel, in place of its own list")
)

// modelSeeds cover the events, and fail with the reverts in internal/dev/README.md. regressionSeeds have found a bug.
// Of these seeds, only holdSeeds get a holdCase.
var (
	modelSeeds      = []uint64{2, 5, 7, 15, 18, 21, 37, 1009, 1035}
	regressionSeeds = []uint64{1, 13, 1005, 1013, 1063, 1093}
	holdSeeds       = []uint64{15, 18}
)

// TestModel runs random layouts of mounts and images through random histories. Its oracle knows the true bytes, where each
// service has last had them, and what the operator has excluded. After each run of the backups:
//
//   - each new backup restores exactly, and so does at the end each one that is not reported as damaged;
//   - all data that the operator wants is in a good backup, or an error names it;
//   - a new backup of data that was lost has a finding, and the backup that a restore chooses has data;
//   - both drills choose the same backups, and refuse no service that is called protected;
//   - status, the plan and the drill give each service the same verdict, also after each event.
//
// A restore brings back the bytes of the backup, or else changes nothing. checkClaims recovers each service that is called
// protected, and followRemedies runs the commands of each finding. At the end all hosts are lost, and after the recovery
// each task has its own data, also on a host with another name and ID. A shareModel, a holdModel, a foundModel and a
// disasterModel have rules of their own.
func TestModel(t *testing.T) {
	seeds := slices.Concat(modelSeeds, regressionSeeds)
	if *seedCount > 0 {
		seeds = nil
		for i := range *seedCount {
			seeds = append(seeds, *firstSeed+i)
		}
	}
	var local, omitted atomic.Int64
	tests := map[string]func(*testing.T){}
	for _, seed := range seeds {
		if *seedCount > 0 || slices.Contains(holdSeeds, seed) {
			tests[fmt.Sprint(seed, "-holds")] = randomHoldCase(seed).run
		}
		if *seedCount > 0 {
			tests[fmt.Sprint(seed, "-found")] = randomFoundCase(seed).run
		}
		tests[fmt.Sprint(seed, "-disaster")] = randomDisaster(seed).run
		tests[fmt.Sprint(seed)] = func(t *testing.T) {
			t.Logf("to repeat: go test ./internal/ops/volume/restore -run TestModel -seed %d -seeds 1 -v", seed)
			if seed >= firstShareSeed {
				newShareModel(t, seed).run()
				return
			}
			m := newModel(t, seed)
			m.run()
			local.Add(1)
			if m.lacksRecovery {
				omitted.Add(1)
			}
		}
	}
	volumetest.Concurrently(t, tests)
	checkOmitted(t, omitted.Load(), local.Load())
}

// checkOmitted keeps a fault that makes backups fail from turning off the final recovery unnoticed.
func checkOmitted(t *testing.T, omitted, seeds int64) {
	t.Logf("%d of %d seeds without a share have omitted the final recovery", omitted, seeds)
	if limit := max(2, seeds/4); omitted > limit {
		t.Errorf("at most %d seeds may omit the final recovery", limit)
	}
}

// use is data of a service, on whichever node.
type use struct {
	service string
	data    workload.Data
}

// place is data on a node.
type place struct {
	nodeID string
	data   workload.Data
}

var modelNodes = []string{"n1", "n2", "n3"}

type model struct {
	*world
	// random chooses the history. noise is for the choices whose number depends on what swarmdr does.
	random, noise *rand.Rand
	scratch       *nodetest.Node
	// names are the services to which events happen. labelsOf has the labels of their stack files.
	names    []string
	labelsOf map[string]map[string]string
	wishes   wishes
	images   map[string]*modelImage // by service
	// last is the node on which a task has last had the data. protected is the node on which it had a
	// good backup with files.
	last, protected map[use]string
	// truth has the files on the node at the time of each backup, by the backup's name.
	truth map[string]map[place]files
	// mayLackLogs has the backups whose service had an exclusion of the logs.
	mayLackLogs map[string]bool
	// good has the parts of all good backups in their order. newestGood is the index of the last one from the node in last.
	good       []goodCopy
	newestGood map[use]int
	// hasLostObject means that damage may not have been noticed yet.
	hasLostObject, everLostObject bool
	// isCopyNewer means that a copy of the swarm has made backups since the last complete run.
	isCopyNewer bool
	// lacksRecovery means that checkRecovery had nothing to compare.
	lacksRecovery bool
}

func newModel(t *testing.T, seed uint64) *model {
	m := &model{
		world: newWorld(t, modelNodes...), random: rand.New(rand.NewPCG(seed, 0)), noise: rand.New(rand.NewPCG(seed, 1)), scratch: nodetest.New(t),
		labelsOf: map[string]map[string]string{}, images: map[string]*modelImage{}, wishes: wishes{begun: map[string]bool{}},
		last: map[use]string{}, protected: map[use]string{}, truth: map[string]map[place]files{}, newestGood: map[use]int{},
		mayLackLogs: map[string]bool{},
	}
	m.Host.Config.Retention = config.Retention{Last: 1 + m.random.IntN(2)}
	return m
}

func (m *model) run() {
	m.deployServices()
	m.runBackups()
	const rounds = 5
	for round := 1; round <= rounds && !m.Failed(); round++ {
		for range 2 + m.random.IntN(3) {
			m.event()
			m.checkDrillChoices(nil)
			m.checkAgreement()
		}
		if m.oneIn(4) || m.isCopyNewer || round == rounds {
			m.checkClaims()
		}
		if m.oneIn(4) || round == rounds {
			m.followRemedies()
		}
		m.runBackups()
	}
	verified := m.checkDrill()
	for _, b := range m.Backups("") {
		if !b.Damaged && !m.hasLostObject && !verified[b.Name()] {
			m.checkRestore(b)
		}
	}
	m.checkRecovery()
}

func pick[T any](m *model, all ...T) T { return all[m.random.IntN(len(all))] }

func (m *model) oneIn(n int) bool { return m.random.IntN(n) == 0 }

// running returns the running tasks of a service, whose ID is its name.
func running(w *world, service string) []workload.Task {
	return slices.DeleteFunc(slices.Clone(w.State.Tasks), func(t workload.Task) bool { return t.ServiceID != service || t.State != "running" })
}

func pathOf(w *world, p place) string { return w.PathOf(p.nodeID, p.data) }

// filesAt leaves out what --keep-old has kept.
func filesAt(w *world, p place) files {
	found := nodetest.Files(w.T, pathOf(w, p))
	maps.DeleteFunc(found, func(name, _ string) bool { return strings.Contains(name, ".swarmdr-") })
	return found
}
