package setup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/config/document"
	"github.com/swarmdr/swarmdr/internal/ops/volume/node"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/cluster/kitsync"
	"github.com/swarmdr/swarmdr/internal/cluster/rpc"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/docker/lease"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/kit"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

var errFault = errors.New("injected fault")

// fakeSwarm is a swarm in memory, with a directory as the file system of each manager.
// internal/dev/e2e sets up real managers, but cannot make them fail at a chosen step.
type fakeSwarm struct {
	t         *testing.T
	store     string // URL of a directory that all managers see
	unlockKey string // empty without autolock
	claim     map[string]string
	managers  []*fakeManager
	services  workload.Swarm
	policy    workload.Policy
	found     node.Result
}

// fakeManager fakes the dockerd, systemd and agent of one manager, and its connection to the other
// agents.
type fakeManager struct {
	*fakeSwarm
	name, root string
	// before has functions that run before the call of that name. Their error fails the call.
	before map[string]func() error
	calls  []string // calls of the last run
	steps  []string // progress of the last run
	// agentRuns is true once systemd has started the agent.
	agentRuns bool
	learned   []string // signers that its agent was given
}

// newFakeSwarm returns the managers m1 to mN of an autolocked swarm.
func newFakeSwarm(t *testing.T, n int) []*fakeManager {
	for _, name := range []string{"DOCKER_HOST", "AWS_ACCESS_KEY_ID", "AWS_ENDPOINT_URL", "AWS_ENDPOINT_URL_S3"} {
		t.Setenv(name, "")
	}
	s := &fakeSwarm{t: t, store: "file://" + filepath.Join(t.TempDir(), "store"), unlockKey: keyText("A")}
	for i := range n {
		m := &fakeManager{fakeSwarm: s, name: fmt.Sprintf("m%d", i+1), root: t.TempDir(), before: map[string]func() error{}}
		require.WriteFile(t, m.path("run/systemd/system"), "")
		require.WriteFile(t, m.path("usr/bin/swarmdr"), "")
		require.WriteFile(t, m.path(configFile), "state_dir: "+m.path("state")+"\n")
		s.managers = append(s.managers, m)
	}
	return s.managers
}

const (
	configFile   = "etc/swarmdr/config.yaml"
	keyFile      = "run/swarmdr-keys/unlock-key"
	diskKeyFile  = "etc/swarmdr/unlock-key"
	identityFile = "root/identity.txt"
)

func keyText(letter string) string { return "SWMKEY-1-" + strings.Repeat(letter, 43) }

func (m *fakeManager) path(name string) string { return filepath.Join(m.root, name) }

// read returns "" for a missing file.
func (m *fakeManager) read(name string) string {
	data, _ := os.ReadFile(m.path(name))
	return string(data)
}

func (m *fakeManager) host() *host.Host {
	h, err := host.Open(host.Options{ConfigFile: m.path(configFile)})
	require.NoError(m.t, err)
	return h
}

// withStore returns the options for the first manager.
func (m *fakeManager) withStore() Options {
	return Options{Answers: Answers{Stores: []string{m.store}}}
}

func (m *fakeManager) setUp(o Options) (*Result, error) {
	m.calls, m.steps = nil, nil
	o.NewKit.Path = m.path(identityFile)
	o.Progress = func(label, text string) { m.steps = append(m.steps, label+": "+text) }
	o.Warn = func(text string) { o.Progress("Note", text) }
	r, err := newRun(host.Options{ConfigFile: m.path(configFile)}, o)
	if err != nil {
		return nil, err
	}
	r.system = system{
		engine: m, systemd: systemd{root: m.root, systemctl: m.systemctl}, findAgents: m.findAgents,
		syncKit: m.syncKit,
		inspectKit: func(ctx context.Context, h *host.Host, o kitsync.Options) (*kitsync.State, error) {
			o.Dir = m.path("swarm")
			return kitsync.Inspect(ctx, h, o)
		},
		data:           m,
		preflight:      func(context.Context, engine.Status) error { return nil },
		openSocket:     func(string) localAgent { return m },
		backUpDirectly: func(ctx context.Context) error { return m.putSnapshot(ctx, "backup directly") },
	}
	return r.execute(m.t.Context())
}

func (m *fakeManager) mustSetUp(o Options) *Result {
	m.t.Helper()
	result, err := m.setUp(o)
	require.NoError(m.t, err)
	return result
}

func (m *fakeManager) call(name string) error {
	m.calls = append(m.calls, name)
	if before := m.before[name]; before != nil {
		return before()
	}
	return nil
}

func (m *fakeManager) fail(call string) { m.before[call] = func() error { return errFault } }

func (m *fakeManager) Status(context.Context) (engine.Status, error) {
	return engine.Status{NodeID: m.name, Hostname: m.name, ClusterID: "c", DataRoot: "/var/lib/docker", Managers: len(m.managers)}, m.call("status")
}

func (m *fakeManager) UnlockKey(context.Context) (string, error) {
	return m.unlockKey, m.call("unlock key")
}

func (m *fakeManager) ReadLabels(context.Context, string) (lease.Object, error) {
	err := m.call("read claim")
	if err == nil && m.claim == nil {
		err = lease.ErrNotExist
	}
	return lease.Object{Labels: m.claim}, err
}

func (m *fakeManager) CreateLabels(_ context.Context, _ string, labels map[string]string) error {
	if err := m.call("claim"); err != nil {
		return err
	}
	if m.claim != nil {
		return lease.ErrConflict
	}
	m.claim = labels
	return nil
}

func (m *fakeManager) UpdateLabels(context.Context, lease.Object) error { return errors.ErrUnsupported }

func (m *fakeManager) findAgents(context.Context, unlock.Key) (remoteAgents, []rpc.Peer, error) {
	var peers []rpc.Peer
	for _, other := range m.managers {
		peers = append(peers, rpc.Peer{NodeID: other.name, Hostname: other.name})
	}
	return m, peers, m.call("find agents")
}

func (m *fakeManager) agentOf(p rpc.Peer, call string) (*fakeManager, error) {
	if err := m.call(call + " " + p.NodeID); err != nil {
		return nil, err
	}
	for _, other := range m.managers {
		if other.name == p.NodeID && other.agentRuns {
			return other, nil
		}
	}
	return nil, rpc.ErrNoAgent
}

func (m *fakeManager) Settings(_ context.Context, p rpc.Peer) (*rpc.Settings, error) {
	other, err := m.agentOf(p, "settings")
	if err != nil {
		return nil, err
	}
	settings, err := document.Share([]byte(other.read(configFile)), other.learned)
	return &settings, err
}

func (m *fakeManager) ExchangeSigners(ctx context.Context, p rpc.Peer, own string) (string, error) {
	other, err := m.agentOf(p, "signers")
	if err != nil {
		return "", err
	}
	other.learned = append(other.learned, own)
	if _, err := other.syncKit(ctx, other.host(), kitsync.Options{Cluster: "c", Signers: []string{own}}); err != nil {
		return "", err
	}
	return other.host().OwnSigner()
}

func (m *fakeManager) systemctl(_ context.Context, args ...string) (string, error) {
	if err := m.call(args[0]); err != nil {
		return "", err
	}
	switch {
	case args[0] == "show" && m.agentRuns:
		return "NeedDaemonReload=no\nActiveState=active\nUnitFileState=enabled\n", nil
	case args[0] == "restart":
		m.agentRuns = true
		require.WriteFile(m.t, m.path("state/"+host.AgentConfigCopy), m.read(configFile))
	}
	return "", nil
}

func (m *fakeManager) Backup(ctx context.Context, r rpc.BackupRequest, _ func(rpc.Step)) (rpc.BackupResult, error) {
	return rpc.BackupResult{}, m.putSnapshot(ctx, "backup "+r.Mode)
}

func (m *fakeManager) putSnapshot(ctx context.Context, call string) error {
	if err := m.call(call); err != nil {
		return err
	}
	store, err := m.host().Store()
	require.NoError(m.t, err)
	name, empty := snapshot.NewName("c", m.name, time.Now()), func(io.Writer) error { return nil }
	return errors.Join(store.Put(ctx, name.Archive(), empty), store.Put(ctx, name.Manifest(), empty))
}

func (m *fakeManager) Report(context.Context) (health.Report, error) {
	return health.Report{Snapshots: []health.Snapshot{{NodeID: m.name}}}, m.call("report")
}

func (m *fakeManager) Close() {}

// wantCalls checks the calls of the last run that change the manager.
func (m *fakeManager) wantCalls(want ...string) {
	m.t.Helper()
	got := slices.DeleteFunc(slices.Clone(m.calls), func(call string) bool {
		return !slices.Contains([]string{"claim", "enable", "daemon-reload", "restart"}, call) && !strings.HasPrefix(call, "backup")
	})
	if !slices.Equal(got, want) {
		m.t.Errorf("%s: calls %q, want %q", m.name, got, want)
	}
}

// wantUntouched checks that the manager is as newFakeSwarm made it.
func (m *fakeManager) wantUntouched() {
	m.t.Helper()
	if !(Manager{Config: []byte(m.read(configFile))}).IsNew() || m.read(identityFile)+m.read(keyFile) != "" || m.agentRuns {
		m.t.Errorf("%s was changed: %q", m.name, m.steps)
	}
}

func wantError(t *testing.T, got, want error) {
	t.Helper()
	if !errors.Is(got, want) {
		t.Errorf("error %v, want %v", got, want)
	}
}

func (m *fakeManager) syncKit(ctx context.Context, h *host.Host, o kitsync.Options) (*kitsync.State, error) {
	o.Dir, o.Managers = m.path("swarm"), []kit.Manager{{NodeID: m.name, Hostname: m.name}}
	return kitsync.Sync(ctx, h, o)
}

func (m *fakeManager) Managers(context.Context) ([]engine.Node, error) { return nil, nil }
