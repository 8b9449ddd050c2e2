package e2e

import (
	"slices"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/labtest"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

// swarmCase is a swarm to test on, and how it is lost and recovered there.
type swarmCase struct {
	engine   string // path of dockerd
	autolock bool
	method   string // force-new-cluster, rebuild, or readdress: rebuild at a new address
	allDown  bool   // the survivor is killed with the others
}

func (c swarmCase) String() string {
	words := []string{engineName(c.engine), c.lock()}
	if c.method != "" {
		words = append(words, c.method)
	}
	if c.allDown {
		words = append(words, "all-killed")
	}
	return strings.Join(words, "/")
}

func (c swarmCase) lock() string {
	if c.autolock {
		return "autolock"
	}
	return "open"
}

// engineName returns the version of an unpacked Docker Engine, or "installed".
func engineName(dockerd string) string {
	parts := strings.Split(dockerd, "/")
	if i := slices.Index(parts, "engines"); i >= 0 && i+1 < len(parts) {
		return parts[i+1]
	}
	return "installed"
}

// The autolock settings to test with. Only the first runs outside make matrix. A test that uses a
// single setting gives the reason.
var (
	autolockFirst = []bool{true, false}
	openFirst     = []bool{false, true}
	autolockOnly  = []bool{true}
	openOnly      = []bool{false}
)

func inMatrix() bool { return tier.Now() >= tier.Matrix }

// onSwarms runs a test with the first Docker Engine, autolock setting and method, and in make matrix
// with all of them. Most tests have no method.
func onSwarms(t *testing.T, engines []string, locks []bool, test func(t *testing.T, c swarmCase), methods ...string) {
	t.Helper()
	if len(methods) == 0 {
		methods = []string{""}
	}
	if !inMatrix() {
		engines, locks, methods = engines[:1], locks[:1], methods[:1]
	}
	var cases []swarmCase
	for _, engine := range engines {
		for _, autolock := range locks {
			for _, method := range methods {
				cases = append(cases, swarmCase{engine: engine, autolock: autolock, method: method})
			}
		}
	}
	onEach(t, cases, test)
}

// onEngines runs a test on an autolocked swarm of each Docker Engine version.
func onEngines(t *testing.T, test func(t *testing.T, c swarmCase)) {
	t.Helper()
	var cases []swarmCase
	for _, engine := range labtest.Engines(t) {
		cases = append(cases, swarmCase{engine: engine, autolock: true})
	}
	onEach(t, cases, test)
}

// onEach runs the cases in parallel with each other and with other tests.
func onEach(t *testing.T, cases []swarmCase, test func(t *testing.T, c swarmCase)) {
	t.Helper()
	t.Parallel()
	for _, c := range cases {
		t.Run(c.String(), func(t *testing.T) { test(t, c) })
	}
}

// installedFirst returns the Docker Engine versions, the installed version first.
func installedFirst(t *testing.T) []string {
	t.Helper()
	engines := labtest.Engines(t)
	slices.Reverse(engines)
	return engines
}
