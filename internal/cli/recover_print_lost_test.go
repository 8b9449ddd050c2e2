package cli

import (
	"strings"
	"testing"

	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// swarmdr is installed on the managers, but a worker that has lost its managers needs the binary too.
func TestPrintWorkers(t *testing.T) {
	p := &recovery.Plan{Address: "10.0.9.3:2377"}
	p.Evidence.Contents.Address = "10.0.0.3:2377"
	p.Evidence.Workers = []recovery.Worker{{Hostname: "w1"}, {Hostname: "w2"}}
	var b strings.Builder
	printWorkers(&b, p)
	const want = `
The address changes from 10.0.0.3:2377 to 10.0.9.3:2377. Workers know only the old addresses.
After the recovery, copy the swarmdr binary to w1 and w2, and run this there:
  swarmdr recover worker --managers 10.0.9.3:2377
`
	if b.String() != want {
		t.Errorf("got %s", b.String())
	}
}
