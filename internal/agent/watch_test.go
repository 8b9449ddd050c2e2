package agent

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
)

// node_exporter serves a file for as long as it exists.
func TestTextfileLeavesNoVerdictBehind(t *testing.T) {
	r := newRig(t)
	old, current := filepath.Join(r.dir, "old.prom"), filepath.Join(r.dir, "current.prom")
	has := func(file, metric string) bool {
		data, _ := os.ReadFile(file)
		return strings.Contains(string(data), "\n"+metric)
	}
	r.cfg.Metrics.Textfile = old
	r.start()
	require.Until(r, "the file is written", func() bool { return has(old, "swarmdr_quorum_status") })
	r.writeConfig("metrics: {textfile: " + current + "}\n")
	r.setAnswer(TopicRuns, Observed{})
	r.reload <- syscall.SIGHUP
	require.Until(r, "the new file is written", func() bool { return has(current, "swarmdr_quorum_status") })
	if _, err := os.Stat(old); err == nil {
		t.Error("the old file is still there")
	}
	r.stop()
	require.NoError(t, r.wait())
	if has(current, "swarmdr_quorum_status") || !has(current, "swarmdr_report_timestamp_seconds") {
		t.Error("a stopped agent must leave the time of its report, and no verdict")
	}
}

func TestUnreadableURLsAreReported(t *testing.T) {
	r := newRig(t)
	r.cfg.Notify.URLsFile = filepath.Join(r.dir, "urls")
	n := newNotifier(r.agent())
	if _, err := n.open(t.Context()); err == nil || !strings.Contains(strings.Join(n.failing(), ""), "notifications cannot be sent") {
		t.Errorf("%v, %q", err, n.failing())
	}
	require.WriteFile(t, r.cfg.Notify.URLsFile, "ntfy://127.0.0.1/x\n")
	if _, err := n.open(t.Context()); err != nil || len(n.failing()) > 0 {
		t.Errorf("%v, %q", err, n.failing())
	}
}

func TestUnusableRecipientSilencesNoOther(t *testing.T) {
	r := newRig(t)
	ping := filepath.Join(r.dir, "ping")
	require.WriteFile(t, ping, "127.0.0.1/push\n")
	r.cfg.Notify = config.Notify{
		URLs: []string{"ntfy://127.0.0.1/x"}, URLsFile: filepath.Join(r.dir, "missing"),
		Heartbeats: []config.Heartbeat{{Schedule: "hot", URLFile: ping}},
	}
	n := newNotifier(r.agent())
	working, _ := n.open(t.Context())
	if working == nil {
		t.Fatal("the usable recipient gets nothing")
	}
	n.set(working)
	if got := strings.Join(n.failing(), ""); !strings.Contains(got, "notify.urls_file") || !strings.Contains(got, "heartbeat of schedule hot") {
		t.Errorf("got %q, want both unusable recipients", got)
	}

	if n.hasOtherTargets(t.Context()) {
		t.Error("the notifier restarts, although nothing has changed")
	}
	require.WriteFile(t, ping, "http://127.0.0.1/push\n")
	if !n.hasOtherTargets(t.Context()) {
		t.Error("the corrected heartbeat is not noticed")
	}
}
