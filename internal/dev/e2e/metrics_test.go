package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// TestMetrics checks the metrics of a manager without an agent, in a healthy swarm and after the loss
// of the quorum.
func TestMetrics(t *testing.T) {
	tier.Need(t, tier.E2E)
	f := newFixture(t, lab.Options{Managers: 3, Autolock: true})
	f.secrets("m1", "metered", 2)
	f.backup("m1", "--mode", "hot")

	text := f.metrics("m1")
	f.wantMetrics(text,
		`swarmdr_quorum_status{status="critical"} 0`, `swarmdr_quorum_source{source="api"} 1`, `swarmdr_quorum_margin 1`,
		`swarmdr_quorum_voters{reach="reachable"} 3`, `swarmdr_quorum_safe_to_stop 1`, `swarmdr_engine_state{state="active"} 1`,
		`swarmdr_autolock_enabled 1`, `swarmdr_unlock_key_opens 1`, `swarmdr_store_readable 1`,
		`swarmdr_snapshot_proven{hostname="m1",mode="hot",node_id="`+f.nodeID("m1")+`"} 1`,
		`swarmdr_manager_reachable{hostname="m3",node_id="`+f.nodeID("m3")+`"} 1`)
	for _, known := range []string{"swarmdr_raft_term", "swarmdr_raft_last_index", "swarmdr_disk_free_bytes", "swarmdr_raft_fsync_seconds", "swarmdr_certificate_expiry_timestamp_seconds"} {
		if !strings.Contains(text, "\n"+known) {
			t.Errorf("no %s", known)
		}
	}

	gone := f.nodeID("m3")
	f.kill("m2", "m3")
	const fromLog = `swarmdr_quorum_source{source="log"} 1`
	f.poll(time.Second, "m1 has waited for the others in vain", func() bool {
		text = f.metrics("m1")
		return strings.Contains(text, fromLog)
	})
	f.wantMetrics(text, fromLog,
		`swarmdr_quorum_status{status="critical"} 1`, `swarmdr_quorum_margin -1`,
		`swarmdr_quorum_voters{reach="unreachable"} 2`, `swarmdr_manager_reachable{hostname="m3",node_id="`+gone+`"} 0`,
		`swarmdr_store_readable 1`)
}

// metrics returns the file that the command wrote, which promtool must accept.
func (f *fixture) metrics(node string) string {
	f.Helper()
	path := filepath.Join(f.dir, "swarm.prom")
	f.on(node, "metrics", "--textfile", path, "--store", f.store())
	data, err := os.ReadFile(path)
	f.check(err)
	check := exec.Command("promtool", "check", "metrics")
	check.Stdin = strings.NewReader(string(data))
	if out, err := check.CombinedOutput(); err != nil {
		f.Errorf("promtool check metrics: %v\n%s", err, out)
	}
	f.wantNo(string(data))
	return string(data)
}

// wantNo fails the test if the text contains a secret.
func (f *fixture) wantNo(text string) {
	f.Helper()
	if strings.Contains(text, canary) || strings.Contains(text, "SWMKEY") || strings.Contains(text, "SWMTKN") {
		f.Error("the output contains a secret")
	}
}

func (f *fixture) wantMetrics(text string, lines ...string) {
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
