package e2e

import (
	"slices"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/labtest"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// SwarmCase is a swarm to test on, and how it is lost and recovered there.
type SwarmCase struct {
	Engine   string // path of dockerd
	Autolock bool
	Method   string // force-new-cluster, rebuild, or readdress: rebuild at a new address
	AllDown  bool   // the survivor is killed with the others
}

func (c SwarmCase) String() string {
	words := []string{EngineName(c.Engine), c.lock()}
	if c.Method != "" {
		words = append(words, c.Method)
	}
	if c.AllDown {
		words = append(words, "all-killed")
	}
	return strings.Join(words, "/")
}

func (c SwarmCase) lock() string {
	if c.Autolock {
		return "autolock"
	}
	return "open"
}

// EngineName returns the version of an unpacked Docker Engine, or "installed".
func EngineName(dockerd string) string {
	parts := strings.Split(dockerd, "/")
	if i := slices.Index(parts, "engines"); i >= 0 && i+1 < len(parts) {
		return parts[i+1]
	}
	return "installed"
}

// The autolock settings to test with. Only the first runs outside make matrix. A test that uses a
// single setting gives the reason.
var (
	AutolockFirst = []bool{true, false}
	OpenFirst     = []bool{false, true}
	AutolockOnly  = []bool{true}
	OpenOnly      = []bool{false}
)

// InMatrix reports whether the test tier is matrix or higher.
func InMatrix() bool { return tier.Now() >= tier.Matrix }

// OnSwarms runs a test with the first Docker Engine, autolock setting and method, and in make matrix
// with all of them. Most tests have no method.
func OnSwarms(t *testing.T, engines []string, locks []bool, test func(t *testing.T, c SwarmCase), methods ...string) {
	t.Helper()
	if len(methods) == 0 {
		methods = []string{""}
	}
	if !InMatrix() || tier.OneCase() {
		engines, locks, methods = engines[:1], locks[:1], methods[:1]
	}
	var cases []SwarmCase
	for _, engine := range engines {
		for _, autolock := range locks {
			for _, method := range methods {
				cases = append(cases, SwarmCase{Engine: engine, Autolock: autolock, Method: method})
			}
		}
	}
	OnEach(t, cases, test)
}

// OnOneEngine runs a test on the installed Docker Engine, and in make matrix on all versions.
func OnOneEngine(t *testing.T, autolock bool, test func(t *testing.T, c SwarmCase)) {
	t.Helper()
	tier.Need(t, tier.E2E)
	OnSwarms(t, InstalledFirst(t), []bool{autolock}, test)
}

// OnEngines runs a test on an autolocked swarm of each Docker Engine version.
func OnEngines(t *testing.T, test func(t *testing.T, c SwarmCase)) {
	t.Helper()
	var cases []SwarmCase
	for _, engine := range labtest.Engines(t) {
		cases = append(cases, SwarmCase{Engine: engine, Autolock: true})
	}
	OnEach(t, cases, test)
}

// OnEach runs the cases in parallel with each other and with other tests.
func OnEach(t *testing.T, cases []SwarmCase, test func(t *testing.T, c SwarmCase)) {
	t.Helper()
	t.Parallel()
	for _, c := range cases {
		t.Run(c.String(), func(t *testing.T) { test(t, c) })
	}
}

// InstalledFirst returns the Docker Engine versions, the installed version first.
func InstalledFirst(t *testing.T) []string {
	t.Helper()
	engines := labtest.Engines(t)
	slices.Reverse(engines)
	return engines
}

// OnBothEnginesAndLocks runs a test on the oldest Docker Engine with autolock and on the newest
// without. make matrix adds the other cases.
func OnBothEnginesAndLocks(t *testing.T, test func(*testing.T, SwarmCase)) {
	t.Helper()
	engines := InstalledFirst(t)
	if InMatrix() {
		OnSwarms(t, engines, AutolockFirst, test)
		return
	}
	OnEach(t, []SwarmCase{{Engine: engines[0], Autolock: true}, {Engine: engines[1]}}, test)
}

// Lab returns the lab options for this case.
func (c SwarmCase) Lab(managers, workers int) lab.Options {
	return lab.Options{Managers: managers, Workers: workers, Autolock: c.Autolock, Dockerd: c.Engine}
}

// OnOldestAndNewest runs a test on those two Docker Engine versions, and in make matrix on all.
func OnOldestAndNewest(t *testing.T, autolock bool, test func(t *testing.T, c SwarmCase)) {
	t.Helper()
	tier.Need(t, tier.E2E)
	var cases []SwarmCase
	for i, engine := range InstalledFirst(t) {
		if i < 2 || InMatrix() {
			cases = append(cases, SwarmCase{Engine: engine, Autolock: autolock})
		}
	}
	OnEach(t, cases, test)
}

// Rounds returns how often a test repeats a slow trial under writes: three times, and ten times in make matrix.
func Rounds() int {
	if InMatrix() {
		return 10
	}
	return 3
}
