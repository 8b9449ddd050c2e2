package setup

import (
	"context"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/restic"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
)

func dataOn(nodeID string, labels ...string) workload.Swarm {
	db := workload.Service{ID: "db", Name: "db", Replicas: 1, Labels: map[string]string{}, Mounts: []workload.Mount{{Type: workload.Bind, Source: "/srv/db"}}}
	for _, label := range labels {
		db.Labels[label] = "true"
	}
	return workload.Swarm{Services: []workload.Service{db}, Tasks: []workload.Task{{ServiceID: "db", Slot: 1, NodeID: nodeID, State: "running", Desired: "running"}}}
}

func (m *fakeManager) Workloads(context.Context) (workload.Swarm, error) {
	m.services.Policy = m.policy
	return m.services, nil
}

func (m *fakeManager) EditPolicy(_ context.Context, edit func(*workload.Policy) error) (bool, error) {
	before := m.policy.Volumes
	err := edit(&m.policy)
	return m.policy.Volumes != before, err
}

func (m *fakeManager) Containers(context.Context) ([]engine.Container, error) { return nil, nil }

func (m *fakeManager) Propose(context.Context, []workload.Data, map[string]string) (node.Result, error) {
	return m.found, nil
}

func TestAllVolumes(t *testing.T) {
	tier.NeedCommands(t, "restic")
	m := newFakeSwarm(t, 1)[0]
	m.services = dataOn("m1")
	m.found.Found = []node.Found{
		{Data: workload.Data{Kind: workload.Bind, Source: "/srv/db"}, Path: "/srv/db", OnHost: true, Size: 5e6, Databases: []node.Database{{Name: node.PostgreSQL}}},
		{Data: workload.Data{Kind: workload.Bind, Source: "/mnt/nfs"}, Path: "/mnt/nfs", OnHost: true, Shared: "export"},
	}
	declined := m.withStore()
	declined.Offer = func(context.Context) (string, error) { return "", nil }
	if result := m.mustSetUp(declined); !result.Unprotected || m.policy.Volumes != "" || len(m.volumeSchedules()) > 0 {
		t.Errorf("setup has chosen a policy by itself, or has not noticed the data: %+v", result)
	}
	m.mustSetUp(Options{DryRun: true, Answers: Answers{Volumes: workload.AllData}})
	if m.policy.Volumes != "" {
		t.Error("a dry run has set the policy")
	}
	m.mustSetUp(Options{Offer: func(context.Context) (string, error) {
		if shown := strings.Join(m.steps, "\n"); !strings.Contains(shown, "path /srv/db, 5.0 MB; PostgreSQL, pause of at most 5 seconds") {
			t.Errorf("the offer does not follow the data:\n%s", shown)
		}
		return workload.AllData, nil
	}})
	if v := m.host().Config.Volumes; m.policy.Volumes != workload.AllData || len(m.volumeSchedules()) != 1 || !v.TaskBinds || !slices.Equal(v.BindPaths, []string{"/srv/db"}) {
		t.Errorf("got the policy %+v and the settings %+v", m.policy, v)
	}
	if m.mustSetUp(Options{}).Changed {
		t.Error("a second setup has changed something")
	}
}

func TestFirstBackups(t *testing.T) {
	tier.NeedCommands(t, "restic")
	m := newFakeSwarm(t, 1)[0]
	m.fail("backup hot")
	_, err := m.setUp(m.withStore())
	wantError(t, err, errFault)
	clear(m.before)
	for _, step := range []struct {
		name    string
		answers Answers
		want    bool
	}{
		{"after an interruption", Answers{}, true},
		{"with another setting", Answers{Textfile: m.path("swarmdr.prom")}, false},
		{"with the same policy", Answers{Volumes: workload.AllData}, false},
	} {
		if got := m.mustSetUp(Options{Answers: step.answers}).FirstBackups; got != step.want {
			t.Errorf("%s: FirstBackups is %v", step.name, got)
		}
	}
	m.policy.Volumes = workload.LabelledData
	if !m.mustSetUp(Options{Answers: Answers{Volumes: workload.AllData}}).FirstBackups {
		t.Error("a new policy has no first backups")
	}
}

func TestDefaultPolicy(t *testing.T) {
	t.Setenv("PATH", "") // a script that has named no policy must not fail for lack of restic
	for existing, want := range map[string]string{"": workload.AllData, workload.ExternalData: workload.ExternalData} {
		m := newFakeSwarm(t, 1)[0]
		m.services = dataOn("m1")
		m.policy.Volumes = existing
		m.mustSetUp(m.withStore())
		if m.policy.Volumes != want || (len(m.volumeSchedules()) == 1) != (want == workload.AllData) {
			t.Errorf("the policy %q has become %q, with the schedules %+v", existing, m.policy.Volumes, m.volumeSchedules())
		}
	}
}

func TestBindPathEndsTheDefaultPolicy(t *testing.T) {
	m := newFakeSwarm(t, 1)[0]
	m.services = dataOn("m1")
	o := m.withStore()
	o.Answers.BindPaths = []string{"/srv/app"}
	m.mustSetUp(o)
	if v := m.host().Config.Volumes; m.policy.Volumes != "" || v.TaskBinds || !slices.Equal(v.BindPaths, o.Answers.BindPaths) {
		t.Errorf("got the policy %q and the settings %+v", m.policy.Volumes, v)
	}
	result := m.mustSetUp(Options{Answers: Answers{BindPaths: []string{"/srv/other"}}})
	if !strings.Contains(strings.Join(result.Warnings, "\n"), "no longer has /srv/app") {
		t.Errorf("no warning names the dropped path: %q", result.Warnings)
	}
	m.mustSetUp(Options{Answers: Answers{BindPaths: []string{"/srv//other/"}}})
	result = m.mustSetUp(Options{Answers: Answers{BindPaths: []string{"/srv/other"}}})
	if strings.Contains(strings.Join(result.Warnings, "\n"), "no longer has") {
		t.Errorf("another spelling of the path counts as dropped: %q", result.Warnings)
	}
}

func TestFurtherManagerKeepsThePolicy(t *testing.T) {
	all := newFakeSwarm(t, 2)
	all[0].mustSetUp(all[0].withLabels())
	all[0].policy.Volumes = "" // as the last release has left it
	all[0].agentRuns = false
	o := all[1].withStore()
	o.NoAgent = true
	o.Answers.Recipients = all[0].host().Config.Recipients
	all[1].mustSetUp(o)
	if all[1].policy.Volumes != "" {
		t.Errorf("the policy has become %q", all[1].policy.Volumes)
	}
}

// withLabels is withStore for a swarm that backs up only the services with labels.
func (m *fakeManager) withLabels() Options {
	o := m.withStore()
	o.Answers.Volumes = workload.LabelledData
	return o
}

func (m *fakeManager) volumeSchedules() []config.Schedule {
	return slices.DeleteFunc(m.host().Config.Schedules, func(s config.Schedule) bool { return s.Run[0] != "volume" })
}

func TestVolumeScheduleFollowsLabels(t *testing.T) {
	t.Setenv("PATH", "") // no restic
	m := newFakeSwarm(t, 1)[0]
	m.mustSetUp(m.withLabels())
	if len(m.volumeSchedules()) > 0 {
		t.Error("the schedule was added without a label")
	}
	m.services = dataOn("w1", workload.BackupLabel)
	m.mustSetUp(Options{})
	if got := m.volumeSchedules(); len(got) != 1 || !got[0].Once || m.mustSetUp(Options{}).Changed {
		t.Errorf("want one schedule with once, and then no change: %+v", got)
	}
}

func TestMissingResticOnlyWarnsWithAKit(t *testing.T) {
	t.Setenv("PATH", "")
	m := newFakeSwarm(t, 1)[0]
	bare := m.read(configFile)
	m.services = dataOn("m1", workload.BackupLabel)
	for _, o := range []Options{m.withLabels(), m.withStore()} {
		_, err := m.setUp(o)
		wantError(t, err, restic.ErrUnusable)
		m.wantUntouched()
	}

	m.services = workload.Swarm{}
	m.mustSetUp(m.withStore())
	require.WriteFile(t, m.path(configFile), bare)
	require.NoError(t, os.RemoveAll(m.path("state")))
	m.services = dataOn("m1", workload.BackupLabel)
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

// The first setup, with --bind-path, has written the configuration, but has failed to start the agent.
func TestRepeatedSetupOfAWorkerAllowsNoFurtherPath(t *testing.T) {
	r := &run{host: newFakeSwarm(t, 1)[0].host()}
	r.manager = Manager{Config: []byte("volumes: {bind_paths: [/srv/a]}\n"), IsWorker: true}
	require.NoError(t, r.findWorkerData(t.Context()))
	if r.Answers.Volumes != "" || r.manager.TaskBinds {
		t.Errorf("got the policy %q, and task_binds is %v", r.Answers.Volumes, r.manager.TaskBinds)
	}
}

func TestSurvivorGainsBindPaths(t *testing.T) {
	m := newFakeSwarm(t, 1)[0]
	o := m.withStore()
	o.Answers.BindPaths = []string{"/srv/own"}
	m.mustSetUp(o)
	for range 2 {
		m.mustSetUp(Options{Node: &volumes.NodeSettings{BindPaths: []string{"/srv/lost"}}})
	}
	if got := m.host().Config.Volumes.BindPaths; !slices.Equal(got, []string{"/srv/own", "/srv/lost"}) {
		t.Errorf("got the bind paths %q", got)
	}
}
