package setup

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/restic"
)

func dataOn(nodeID string) []workload.DataService {
	return []workload.DataService{{Service: workload.Service{Name: "db"}, Policy: &workload.BackupPolicy{}, Homes: []workload.Home{{NodeID: nodeID}}}}
}

func (m *fakeManager) volumeSchedules() []config.Schedule {
	return slices.DeleteFunc(m.host().Config.Schedules, func(s config.Schedule) bool { return s.Run[0] != "volume" })
}

func TestVolumeScheduleFollowsLabels(t *testing.T) {
	t.Setenv("PATH", "") // no restic
	m := newFakeSwarm(t, 1)[0]
	if m.mustSetUp(m.withStore()); len(m.volumeSchedules()) > 0 {
		t.Error("the schedule was added without a label")
	}
	m.services = dataOn("w1")
	m.mustSetUp(Options{})
	if got := m.volumeSchedules(); len(got) != 1 || !got[0].Once || m.mustSetUp(Options{}).Changed {
		t.Errorf("want one schedule with once, and then no change: %+v", got)
	}
}

func TestMissingResticOnlyWarnsWithAKit(t *testing.T) {
	t.Setenv("PATH", "")
	m := newFakeSwarm(t, 1)[0]
	bare := m.read(configFile)
	m.services = dataOn("m1")
	_, err := m.setUp(m.withStore())
	wantError(t, err, restic.ErrUnusable)
	m.wantUntouched()

	m.services = nil
	m.mustSetUp(m.withStore())
	require.WriteFile(t, m.path(configFile), bare)
	require.NoError(t, os.RemoveAll(m.path("state")))
	m.services = dataOn("m1")
	h, err := host.New(config.Default(), host.Options{}).WithKit(t.Context(), NewKit{}.options(m.path(identityFile)))
	require.NoError(t, err)
	result := m.mustSetUp(Options{Kit: h.Kit()})
	if !strings.Contains(strings.Join(result.Warnings, "\n"), "restic is not installed") || len(m.volumeSchedules()) != 1 {
		t.Errorf("want a warning and the schedule: %q", m.steps)
	}
}

func TestWorkerPlanKeepsASpare(t *testing.T) {
	const spare = "stores: [file:///a]\nunlock_key_command: [vault]\nautopilot: {managers: 3, spares: role=spare}\n"
	p, err := NewPlan(Manager{ConfigPath: "/c", Config: []byte(spare), IsWorker: true}, Answers{BindPaths: []string{"/srv"}})
	require.NoError(t, err)
	if got := string(p.Files[0].data); len(p.Files) != 1 || !strings.Contains(got, "/srv") || strings.Contains(got, workerStores) ||
		p.Config.Stores[0].URL != "file:///a" || p.Config.Autopilot.Managers != 3 || len(p.Config.UnlockKeyCommand) != 1 || len(p.Config.Schedules) > 0 {
		t.Errorf("%d files:\n%s", len(p.Files), got)
	}
}
