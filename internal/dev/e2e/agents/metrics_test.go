package agents_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// TestMetrics checks the metrics of a manager without an agent, in a healthy swarm and after the loss
// of the quorum.
func TestMetrics(t *testing.T) {
	tier.Need(t, tier.E2E)
	f := e2e.NewFixture(t, lab.Options{Managers: 3, Autolock: true})
	f.Secrets("m1", "metered", 2)
	f.Backup("m1", "--mode", "hot")

	text := metrics(f, "m1")
	wantMetrics(f, text,
		`swarmdr_quorum_status{status="critical"} 0`, `swarmdr_quorum_source{source="api"} 1`, `swarmdr_quorum_margin 1`,
		`swarmdr_quorum_voters{reach="reachable"} 3`, `swarmdr_quorum_safe_to_stop 1`, `swarmdr_engine_state{state="active"} 1`,
		`swarmdr_autolock_enabled 1`, `swarmdr_unlock_key_opens 1`, `swarmdr_store_readable 1`,
		`swarmdr_snapshot_proven{hostname="m1",mode="hot",node_id="`+f.NodeID("m1")+`"} 1`,
		`swarmdr_manager_reachable{hostname="m3",node_id="`+f.NodeID("m3")+`"} 1`)
	for _, known := range []string{"swarmdr_raft_term", "swarmdr_raft_last_index", "swarmdr_disk_free_bytes", "swarmdr_raft_fsync_seconds", "swarmdr_certificate_expiry_timestamp_seconds"} {
		if !strings.Contains(text, "\n"+known) {
			t.Errorf("no %s", known)
		}
	}

	gone := f.NodeID("m3")
	f.Kill("m2", "m3")
	const fromLog = `swarmdr_quorum_source{source="log"} 1`
	f.Poll(time.Second, "m1 has waited for the others in vain", func() bool {
		text = metrics(f, "m1")
		return strings.Contains(text, fromLog)
	})
	wantMetrics(f, text, fromLog,
		`swarmdr_quorum_status{status="critical"} 1`, `swarmdr_quorum_margin -1`,
		`swarmdr_quorum_voters{reach="unreachable"} 2`, `swarmdr_manager_reachable{hostname="m3",node_id="`+gone+`"} 0`,
		`swarmdr_store_readable 1`)
}

// metrics returns the file that the command wrote, which promtool must accept.
func metrics(f *e2e.Fixture, node string) string {
	f.Helper()
	path := filepath.Join(f.Dir, "swarm.prom")
	f.On(node, "metrics", "--textfile", path, "--store", f.Store())
	data, err := os.ReadFile(path)
	f.Check(err)
	check := exec.Command(tier.Program(f, "promtool"), "check", "metrics")
	check.Stdin = strings.NewReader(string(data))
	if out, err := check.CombinedOutput(); err != nil {
		f.Errorf("promtool check metrics: %v\n%s", err, out)
	}
	f.WantNo(string(data))
	return string(data)
}

func wantMetrics(f *e2e.Fixture, text string, lines ...string) {
	f.Helper()
	for _, line := range lines {
		if !strings.Contains(text, "\n"+line+"\n") {
			f.Errorf("no line %s", line)
		}
	}
	if f.Failed() {
		f.Log(text)
	}
}
