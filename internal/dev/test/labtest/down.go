package labtest

import (
	"context"
	"errors"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// lastLines is how many lines of each dockerd log a failed test prints.
const lastLines = 15

// noise matches the routine messages of dockerd in a lab: clients that only read the certificate, as
// our probes do, the states of gRPC channels, settings that a network namespace lacks, and the VXLAN
// port at each change of the swarm. It also matches the line in which dockerd logs the gossip keys.
var noise = regexp.MustCompile(`level=info .*module=grpc|failed to receive the preface from client|error reading the kernel parameter|default vlan|initialized VXLAN UDP port|New memberlist node`)

func down(t testing.TB, l *lab.Lab) {
	if t.Failed() {
		for _, n := range l.Nodes() {
			logTail(t, n)
		}
	}
	if _, err := lab.Load(l.Dir()); errors.Is(err, lab.ErrNoLab) {
		return // the test has removed it itself
	}
	// The test's context is already canceled.
	if err := l.Down(context.Background()); err != nil {
		t.Errorf("lab down: %v", err)
	}
}

func logTail(t testing.TB, n *lab.Node) {
	data, err := os.ReadFile(n.LogFile())
	if err != nil {
		return
	}
	lines := slices.DeleteFunc(strings.Split(strings.TrimSpace(string(data)), "\n"), noise.MatchString)
	lines = lines[max(0, len(lines)-lastLines):]
	t.Logf("%s of %s:\n%s", n.LogFile(), n.Name, strings.Join(lines, "\n"))
}

// Show logs the last lines of each dockerd log. Up does that for failed tests.
func Show(t testing.TB, l *lab.Lab) {
	t.Helper()
	for _, n := range l.Nodes() {
		logTail(t, n)
	}
}
