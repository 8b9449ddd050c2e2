package setup

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/rpc"
	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/pkg/unlock"
	"github.com/swarmdr/swarmdr/schedules"
)

func TestFirstManager(t *testing.T) {
	m := newFakeSwarm(t, 3)[0]
	result := m.mustSetUp(m.withStore())
	m.wantCalls("claim", "enable", "daemon-reload", "restart", "backup hot")
	cfg := m.host().Config
	own, err := m.host().OwnSigner()
	require.NoError(t, err)
	if len(cfg.Recipients) != 1 || !strings.Contains(m.read(identityFile), cfg.Recipients[0]) || !slices.Equal(cfg.TrustedSigners, []string{own}) {
		t.Errorf("recipients %q, signers %q", cfg.Recipients, cfg.TrustedSigners)
	}
	if key, err := m.host().UnlockKey(t.Context()); err != nil || key.Reveal() != m.unlockKey {
		t.Errorf("the unlock key is not saved: %v", err)
	}
	if !result.Changed || result.Identity != m.path(identityFile) || !strings.HasPrefix(string(result.Snapshot), "c/m1/") ||
		!slices.Equal(result.Recipients, cfg.Recipients) || !slices.Equal(result.WithoutAgent, []string{"m2", "m3"}) {
		t.Errorf("result %+v", result)
	}
	if m.claim["node"] != "m1" || m.read(unitDir+"/"+unitName) != schedules.AgentUnit {
		t.Errorf("claim %v, files %+v", m.claim, result.Files)
	}
	for _, want := range []string{"SWARMDR_CONFIG=" + m.path(configFile), `ReadWritePaths="-` + strings.TrimPrefix(m.store, "file://")} {
		if !strings.Contains(m.read(dropInPath), want) {
			t.Errorf("no %s in the drop-in:\n%s", want, m.read(dropInPath))
		}
	}
	for _, want := range []string{"lost with this host", "swarmdr key unlock"} {
		if !strings.Contains(strings.Join(result.Warnings, "\n"), want) {
			t.Errorf("no warning about %q: %q", want, result.Warnings)
		}
	}
}

func TestRepeatedSetupDoesOnlyWhatIsNeeded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newFakeSwarm(t, 1)[0]
		last := m.mustSetUp(m.withStore())
		if again := m.mustSetUp(Options{}); again.Changed || again.Snapshot != last.Snapshot || again.Identity != "" {
			t.Errorf("second run: %+v", again)
		}
		m.wantCalls()
		for _, change := range []func(){
			func() { m.agentRuns = false },
			func() { require.WriteFile(t, m.path("state/"+host.AgentConfigCopy), "outdated") },
			func() { m.unlockKey = keyText("Q") },
		} {
			time.Sleep(time.Minute)
			change()
			result := m.mustSetUp(Options{})
			m.wantCalls("enable", "daemon-reload", "restart", "backup hot")
			if !result.Changed || result.Snapshot <= last.Snapshot {
				t.Errorf("result %+v after snapshot %s", result, last.Snapshot)
			}
			last = result
		}
		if !strings.Contains(m.read(keyFile), keyText("Q")) {
			t.Error("the new unlock key is not saved")
		}
	})
}

// wantFollower checks that m has taken the recipients of first, and made no identity.
func wantFollower(t *testing.T, m, first *fakeManager, result *Result) {
	t.Helper()
	got, want := m.host().Config.Recipients, first.host().Config.Recipients
	if !slices.Equal(got, want) || result.SettingsFrom != first.name || result.Identity != "" || m.read(identityFile) != "" {
		t.Errorf("recipients %q, want %q; result %+v", got, want, result)
	}
}

func TestLaterManagerTakesSettingsAndExchangesSigners(t *testing.T) {
	all := newFakeSwarm(t, 3)
	first, m := all[2], all[1]
	first.mustSetUp(first.withStore())
	result := m.mustSetUp(Options{})
	wantFollower(t, m, first, result)
	m.wantCalls("enable", "daemon-reload", "restart", "backup hot")
	own, _ := m.host().OwnSigner()
	theirs, _ := first.host().OwnSigner()
	cfg := m.host().Config
	if !slices.Equal(cfg.TrustedSigners, []string{theirs, own}) || !slices.Equal(first.learned, []string{own}) {
		t.Errorf("trusts %q; the first manager has learned %q", cfg.TrustedSigners, first.learned)
	}
	if cfg.StateDir != m.path("state") || !slices.Equal(result.WithoutAgent, []string{"m1"}) {
		t.Errorf("state directory %s, without agent %q", cfg.StateDir, result.WithoutAgent)
	}
}

func TestLoserOfTheClaimDropsItsIdentity(t *testing.T) {
	all := newFakeSwarm(t, 2)
	first, m := all[0], all[1]
	m.before["claim"] = func() error { first.mustSetUp(first.withStore()); return nil }
	wantFollower(t, m, first, m.mustSetUp(m.withStore()))
}

func TestWaitsForTheAgentOfTheFirstManager(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all := newFakeSwarm(t, 2)
		first, m := all[0], all[1]
		first.mustSetUp(first.withStore())
		begin := time.Now()
		m.before["settings m1"] = func() error { first.agentRuns = time.Since(begin) >= 90*time.Second; return nil }

		_, err := m.setUp(Options{SettingsWait: time.Minute})
		wantError(t, err, ErrNoSettings)
		m.wantUntouched()
		if waited := time.Since(begin); waited < time.Minute {
			t.Errorf("gave up after %v", waited)
		}
		wantFollower(t, m, first, m.mustSetUp(Options{SettingsWait: time.Minute}))
	})
}

// An agent refuses a manager that has joined since its last check.
func TestWaitsUntilTheAgentsKnowANewManager(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all := newFakeSwarm(t, 2)
		first, m := all[0], all[1]
		first.mustSetUp(first.withStore())
		m.claim = map[string]string{"node": "replaced", "host": "m0"}
		refuse := func(call string, d time.Duration) {
			until := time.Now().Add(d)
			m.before[call] = func() error {
				if time.Now().Before(until) {
					return rpc.ErrRefused
				}
				return nil
			}
		}
		refuse("settings m1", time.Hour)
		_, err := m.setUp(Options{SettingsWait: time.Minute})
		wantError(t, err, ErrNoSettings)

		refuse("settings m1", 10*time.Second)
		refuse("signers m1", 15*time.Second)
		if r := m.mustSetUp(Options{SettingsWait: time.Minute}); r.SettingsFrom != "m1" || len(r.WithoutAgent) > 0 {
			t.Errorf("result %+v", r)
		}
	})
}

func TestNoSecondIdentity(t *testing.T) {
	for name, prepare := range map[string]func(m *fakeManager){
		"an agent refuses": func(m *fakeManager) { m.before["settings m2"] = func() error { return rpc.ErrNotShared } },
		"the first manager was removed": func(m *fakeManager) {
			m.claim, m.managers = map[string]string{"node": "m2", "host": "m2"}, m.managers[:1]
		},
	} {
		t.Run(name, func(t *testing.T) {
			m := newFakeSwarm(t, 2)[0]
			prepare(m)
			o := m.withStore()
			_, err := m.setUp(o)
			wantError(t, err, ErrNoSettings)
			m.wantUntouched()

			// With a recipient no identity is needed.
			_, recipient, err := snapshot.GenerateIdentity()
			require.NoError(t, err)
			o.Answers.Recipients = []string{recipient}
			if result := m.mustSetUp(o); !slices.Equal(result.Recipients, o.Answers.Recipients) || strings.Contains(m.read(identityFile), "AGE-SECRET") {
				t.Errorf("result %+v", result)
			}
		})
	}
}

func TestFailedSetupCanBeRepeated(t *testing.T) {
	early := []string{"unlock key", "status", "find agents", "read claim", "claim"}
	for _, call := range append(early, "show", "enable", "daemon-reload", "restart", "backup hot") {
		t.Run(call, func(t *testing.T) {
			m := newFakeSwarm(t, 1)[0]
			m.fail(call)
			_, err := m.setUp(m.withStore())
			wantError(t, err, errFault)
			if _, byAgent := errors.AsType[*AgentBackupError](err); byAgent != (call == "backup hot") || m.calls[len(m.calls)-1] != call {
				t.Errorf("error %#v after %q", err, m.calls)
			}
			if slices.Contains(early, call) {
				m.wantUntouched()
			}
			identity := m.read(identityFile)
			clear(m.before)
			result := m.mustSetUp(m.withStore())
			if !m.agentRuns || result.Snapshot == "" || identity != "" && m.read(identityFile) != identity || !strings.Contains(m.read(identityFile), result.Recipients[0]) {
				t.Errorf("second run: %+v", result)
			}
		})
	}
}

// TestSetupWaitsForAnotherBackup has an agent that still works for an interrupted setup, and one that stays busy.
func TestSetupWaitsForAnotherBackup(t *testing.T) {
	for busy, want := range map[time.Duration]error{time.Minute: nil, time.Hour: rpc.ErrBusy} {
		synctest.Test(t, func(t *testing.T) {
			m := newFakeSwarm(t, 1)[0]
			begin := time.Now()
			m.before["backup hot"] = func() error {
				if time.Since(begin) < busy {
					return rpc.ErrBusy
				}
				return nil
			}
			result, err := m.setUp(m.withStore())
			_, blamesSandbox := errors.AsType[*AgentBackupError](err)
			if !errors.Is(err, want) || blamesSandbox {
				t.Fatalf("with an agent that is busy for %s, got %#v, want %v", busy, err, want)
			}
			if want == nil && result.Snapshot == "" {
				t.Error("the setup has made no backup")
			}
		})
	}
}

func TestWithoutAgentOrAutolock(t *testing.T) {
	m := newFakeSwarm(t, 1)[0]
	require.NoError(t, os.Remove(m.path("run/systemd/system")))
	m.unlockKey = ""
	o := m.withStore()
	o.NoAgent = true
	result := m.mustSetUp(o)
	m.wantCalls("claim", "backup directly")
	if result.Snapshot == "" || m.read(keyFile)+m.read(dropInPath) != "" {
		t.Errorf("result %+v", result)
	}
}

func TestAnswersFromPrompts(t *testing.T) {
	m := newFakeSwarm(t, 1)[0]
	answer := errFault
	o := Options{Ask: func(_ context.Context, _ Manager, _ string, a *Answers) error {
		a.Stores, a.UnlockAtStart = []string{m.store}, new(true)
		return answer
	}}
	_, err := m.setUp(o)
	wantError(t, err, errFault)
	m.wantUntouched()
	answer = nil
	m.mustSetUp(o)
	if cfg := m.host().Config; !cfg.UnlockAtStart || cfg.Stores[0].URL != m.store {
		t.Errorf("the answers are not in the configuration:\n%s", m.read(configFile))
	}
	answer = errFault // a configured manager shows no prompts
	m.mustSetUp(o)
}

// A dry run opens the bucket, but sends no request.
func TestDryRunChangesNothingAndShowsNoSecret(t *testing.T) {
	m := newFakeSwarm(t, 1)[0]
	result := m.mustSetUp(Options{DryRun: true, Answers: Answers{
		Stores: []string{"s3://bucket/prefix"}, Endpoint: "http://127.0.0.1:1", Region: "r",
		Credentials: []byte("[default]\naws_access_key_id = id\naws_secret_access_key = hunter2\n"),
	}})
	m.wantCalls()
	m.wantUntouched()
	var kinds []Kind
	for _, f := range result.Files {
		kinds = append(kinds, f.Kind)
		if shown := f.Kind == Configuration || f.Kind == Unit; !f.Changed || shown != (f.Text != "") || strings.Contains(f.Text, "age1") {
			t.Errorf("file %+v", f)
		}
	}
	if want := []Kind{Identity, Secret, UnlockKey, Configuration, Unit, Unit}; !slices.Equal(kinds, want) {
		t.Errorf("files %q, want %q", kinds, want)
	}
}

func TestRefusalsChangeNothing(t *testing.T) {
	bucket := []string{"s3://bucket"}
	for _, c := range []struct {
		name    string
		prepare func(m *fakeManager, o *Options)
		is      error  // nil for a usage error
		text    string // expected in the error message
	}{
		{"no systemd", func(m *fakeManager, _ *Options) { os.Remove(m.path("run/systemd/system")) }, ErrNoSystemd, ""},
		{"not installed", func(m *fakeManager, _ *Options) { os.Remove(m.path("usr/bin/swarmdr")) }, ErrNotInstalled, ""},
		{"wrong key", func(_ *fakeManager, o *Options) { o.Answers.UnlockKeyCommand = "echo " + keyText("Q") }, unlock.ErrWrongKey, ""},
		{"unwritable store", func(m *fakeManager, o *Options) { o.Answers.Stores = []string{"file://" + m.path(configFile+"/store")} }, snapshot.ErrStore, "/store: sync: "},
		{"no store", func(_ *fakeManager, o *Options) { o.Answers.Stores = nil }, nil, "--store s3://"},
		{"invalid configuration", func(m *fakeManager, _ *Options) { require.WriteFile(m.t, m.path(configFile), "unknown: 1\n") }, nil, "unknown"},
		{"failed check", func(_ *fakeManager, o *Options) {
			o.Checks = []config.Check{func(_ *config.Config, wrong func(string, string)) { wrong("stores", "checked") }}
		}, nil, "checked"},
		{"hidden store", func(m *fakeManager, o *Options) { o.Answers.Stores = []string{"file://" + m.path("home/store")} }, nil, "sandbox hides /home"},
		{"drill", func(_ *fakeManager, o *Options) { o.Answers.Schedules = []string{"drill"} }, nil, "drill.identity_file"},
		{"credentials of the shell", func(m *fakeManager, o *Options) {
			m.t.Setenv("AWS_ACCESS_KEY_ID", "id")
			o.Answers.Stores, o.DryRun = bucket, true
		}, nil, "AWS_ACCESS_KEY_ID"},
		{"endpoint of the shell", func(m *fakeManager, o *Options) {
			m.t.Setenv("AWS_ENDPOINT_URL", "http://127.0.0.1:1")
			o.Answers.Stores, o.DryRun = bucket, true
		}, nil, "AWS_ENDPOINT_URL"},
	} {
		t.Run(c.name, func(t *testing.T) {
			m := newFakeSwarm(t, 1)[0]
			o := m.withStore()
			c.prepare(m, &o)
			_, err := m.setUp(o)
			_, usage := errors.AsType[host.UsageError](err)
			if matches := c.is == nil && usage || c.is != nil && errors.Is(err, c.is); !matches || !strings.Contains(err.Error(), c.text) {
				t.Errorf("error %#v, want %v with %q", err, c.is, c.text)
			}
			m.wantCalls()
			m.wantUntouched()
		})
	}
}

func TestRunWithoutEngineWritesNothing(t *testing.T) {
	dir := t.TempDir()
	require.WriteFile(t, filepath.Join(dir, "config.yaml"), "state_dir: "+filepath.Join(dir, "state")+"\n")
	_, err := Run(t.Context(), host.Options{ConfigFile: filepath.Join(dir, "config.yaml"), DockerHost: "unix://" + filepath.Join(dir, "none")}, Options{})
	wantError(t, err, engine.ErrUnavailable)
	if files, err := os.ReadDir(dir); err != nil || len(files) != 1 {
		t.Errorf("files %v, error %v", files, err)
	}
}

func TestWarnsOfDoubtfulSettings(t *testing.T) {
	m := newFakeSwarm(t, 1)[0]
	doubts := func(o Options) []string {
		return slices.DeleteFunc(m.mustSetUp(o).Warnings, func(text string) bool { return !strings.HasPrefix(text, m.path(configFile)) })
	}
	o := m.withStore()
	for _, o.DryRun = range []bool{true, false} {
		if got := doubts(o); len(got) > 0 {
			t.Errorf("dry run %t: %q", o.DryRun, got)
		}
	}
	o.Answers.Textfile = m.path("swarmdr.txt")
	for _, o.DryRun = range []bool{true, false} {
		if got := doubts(o); len(got) != 1 || !strings.Contains(got[0], "metrics.textfile: ") {
			t.Errorf("dry run %t: %q", o.DryRun, got)
		}
	}
}

// A recovery sets up its managers at the same time, so the agent of one may start during the setup of another.
func TestSignersOfConcurrentSetups(t *testing.T) {
	all := newFakeSwarm(t, 3)
	all[0].mustSetUp(all[0].withStore())
	all[2].before["restart"] = func() error {
		all[1].mustSetUp(Options{})
		return nil
	}
	result := all[2].mustSetUp(Options{})
	trusted, err := all[2].host().SavedSigners()
	require.NoError(t, err)
	if !slices.Contains(trusted, all[1].signer()) || !slices.Contains(all[1].learned, all[2].signer()) || len(result.WithoutAgent) > 0 {
		t.Errorf("m3 trusts %q, m2 has learned %q, and %q have no agent", trusted, all[1].learned, result.WithoutAgent)
	}
}

func TestOwnOldNodeIsNoOtherManager(t *testing.T) {
	r := &run{node: engine.Status{NodeID: "new", Hostname: "m2", NodeAddr: "10.0.0.2"}}
	for addr, want := range map[string]bool{"10.0.0.2:2378": true, "10.0.0.3:2378": false, "": false} {
		if got := r.isThisHost(rpc.Peer{NodeID: "old", Hostname: "m2", Addr: addr}); got != want {
			t.Errorf("at %q: got %t", addr, got)
		}
	}
}
