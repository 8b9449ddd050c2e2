package history_test

import (
	"encoding/base64"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/moby/moby/api/types/swarm"
	"github.com/moby/moby/client"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// replace runs the commands that rewind printed, which swap in a directory and keep the old one.
func replace(f *e2e.Fixture, node, printed string) {
	f.Helper()
	done := 0
	for line := range strings.Lines(printed) {
		line = strings.TrimSpace(line)
		if !strings.HasPrefix(line, "mv ") && !strings.HasPrefix(line, "cp ") {
			continue
		}
		f.Succeed(node, line)
		done++
	}
	if done != 3 {
		f.Fatalf("%d lines in\n%s", done, printed)
	}
}

// startAs starts a manager and waits until it leads.
func startAs(f *e2e.Fixture, node, key string) {
	f.Helper()
	f.Start(node)
	c := f.Client(node)
	defer c.Close()
	if key != "" {
		f.Check(f.SendKey(f.Context(), node, key))
	}
	f.WaitFor(node+" leads", func() bool {
		_, err := c.SwarmInspect(f.Context(), client.SwarmInspectOptions{})
		return err == nil
	})
}

// TestRewind undoes an accidental removal. The unlock key and the CA
// were both rotated after the restored point in time.
func TestRewind(t *testing.T) {
	tier.Need(t, tier.E2E)
	e2e.OnOldestAndNewest(t, true, removeAndRewind)
}

func removeAndRewind(t *testing.T, c e2e.SwarmCase) {
	f := e2e.NewFixture(t, c.Lab(1, 1))
	f.Populate("m1")
	f.WaitFor("tasks run", func() bool { return f.Tasks("m1") == 1 && f.Tasks("w1") == 1 })
	flags := []string{"--dir", f.Node("m1").SwarmDir(), "--unlock-key-file", f.Lab.UnlockKeyFile()}
	then := f.Moment(flags...)

	key := removeAll(f, "m1")
	flags[3] = filepath.Join(f.Dir, "new.key")
	f.Write(flags[3], key)
	f.WaitFor("the node key is locked again", func() bool {
		_, _, code := f.Try("m1", append([]string{"log", "state"}, flags...)...)
		return code == 0
	})
	f.Stop("m1")

	rewound := filepath.Join(f.Node("m1").DataRoot(), "rewound")
	printed := f.On("m1", append([]string{"log", "rewind", "--to", fmt.Sprint(then.Index), "--out", rewound}, flags...)...)
	for _, words := range []string{"restored  service  web ", "restored  secret   secret-1 ", "lost      secret   too-late ", "docker swarm unlock"} {
		if !strings.Contains(printed, words) {
			t.Errorf("%q is not in\n%s", words, printed)
		}
	}
	replace(f, "m1", printed)
	startAs(f, "m1", key)
	if diff := cmp.Diff(then.Objects.Settled(), f.ObjectsFromAPI("m1").Settled()); diff != "" {
		t.Errorf("other objects than then (-then +now)\n%s", diff)
	}
	f.WaitFor("the tasks run again", func() bool { return f.Tasks("m1") == 1 && f.Tasks("w1") == 1 })
	promote(f, "m1", "w1")
	data := base64.StdEncoding.EncodeToString([]byte(e2e.Canary + "secret-1"))
	if out := f.On("m1", append([]string{"log", "state", "secret", "secret-1", "-o", "json", "--reveal"}, flags...)...); !strings.Contains(out, data) {
		t.Errorf("the secret holds something else:\n%s", out)
	}
	if now, err := f.Client("m1").SwarmGetUnlockKey(t.Context()); err != nil || now.Key != key {
		t.Errorf("the swarm has another unlock key than its manager: %v", err)
	}
}

// promote promotes a worker, and waits until it participates in raft.
func promote(f *e2e.Fixture, node, worker string) {
	f.Helper()
	c := f.Client(node)
	defer c.Close()
	f.WaitFor(worker+" is promoted", func() bool {
		now, err := c.NodeInspect(f.Context(), worker, client.NodeInspectOptions{})
		f.Check(err)
		now.Node.Spec.Role = swarm.NodeRoleManager
		_, err = c.NodeUpdate(f.Context(), now.Node.ID, client.NodeUpdateOptions{Version: now.Node.Version, Spec: now.Node.Spec})
		return err == nil
	})
	f.WaitFor(worker+" is reachable", func() bool {
		now, err := c.NodeInspect(f.Context(), worker, client.NodeInspectOptions{})
		return err == nil && now.Node.ManagerStatus != nil && now.Node.ManagerStatus.Reachability == swarm.ReachabilityReachable
	})
}

// removeAll simulates an accidental removal and the other changes of the next hour. It returns the new
// unlock key.
func removeAll(f *e2e.Fixture, node string) string {
	f.Helper()
	c, ctx := f.Client(node), f.Context()
	defer c.Close()
	for key := range f.ObjectsFromAPI(node) {
		kind, id, _ := strings.Cut(key, " ")
		var err error
		switch kind {
		case "service":
			_, err = c.ServiceRemove(ctx, id, client.ServiceRemoveOptions{})
		case "secret":
			f.WaitFor("the secret is not used", func() bool {
				_, err := c.SecretRemove(ctx, id, client.SecretRemoveOptions{})
				return err == nil
			})
		case "config":
			_, err = c.ConfigRemove(ctx, id, client.ConfigRemoveOptions{})
		}
		f.Check(err)
	}
	_, err := f.Secret(node, "too-late")
	f.Check(err)
	f.UpdateSwarm(c, client.SwarmUpdateOptions{RotateManagerUnlockKey: true, RotateWorkerToken: true})
	f.RotateCA(c)
	r, err := c.SwarmGetUnlockKey(ctx)
	f.Check(err)
	return r.Key
}

// TestReplayAgreesWithTheEngine compares three views of a changing swarm at several points in time,
// object by object: the live dockerd, a replay of its log, and a dockerd started on the rewound
// directory.
func TestReplayAgreesWithTheEngine(t *testing.T) {
	tier.Need(t, tier.E2E)
	f := e2e.NewFixture(t, lab.Options{Managers: 1})
	f.Populate("m1")
	live := f.Node("m1").SwarmDir()
	r := rand.New(rand.NewPCG(3, 4711))
	var moments []e2e.Moment
	for range 5 {
		for i := range 8 {
			randomChange(f, r, fmt.Sprintf("%d-%d", len(moments), i))
		}
		moments = append(moments, agreedMoment(f, live))
	}
	for _, m := range moments {
		wantAgreement(f, "the live log, later", m, objectsFromLog(f, "--dir", live, "--at", fmt.Sprint(m.Index)))
	}
	f.Stop("m1")
	kept := filepath.Join(f.Dir, "kept")
	f.Check(os.Rename(live, kept))
	for _, m := range []e2e.Moment{moments[1], moments[3]} {
		f.Check(os.RemoveAll(live))
		f.On("m1", "log", "rewind", "--dir", kept, "--out", live, "--to", fmt.Sprint(m.Index))
		wantAgreement(f, "what was rewound", m, objectsFromLog(f, "--dir", live))
		startAs(f, "m1", "")
		if diff := cmp.Diff(m.Objects.Settled(), f.ObjectsFromAPI("m1").Settled()); diff != "" {
			t.Errorf("at %d: an engine on what was rewound (-then +now)\n%s", m.Index, diff)
		}
		f.Stop("m1")
	}
}

// agreedMoment returns a point up to which the live log was read before any further write. An update's
// last write comes seconds after the swarm looks idle.
func agreedMoment(f *e2e.Fixture, live string) (m e2e.Moment) {
	f.Helper()
	var log e2e.Objects
	f.WaitFor("nothing is written while the log is read", func() bool {
		m = f.Moment("--dir", live)
		log = objectsFromLog(f, "--dir", live)
		return f.Index([]string{"--dir", live}) == m.Index
	})
	wantAgreement(f, "the live log", m, log)
	return m
}

func wantAgreement(f *e2e.Fixture, what string, m e2e.Moment, log e2e.Objects) {
	f.Helper()
	if len(m.Objects) < 5 {
		f.Fatalf("dockerd reported %d objects", len(m.Objects))
	}
	if diff := cmp.Diff(m.Objects, log); diff != "" {
		f.Errorf("at %d: %s differs from dockerd (-engine +log)\n%s", m.Index, what, diff)
	}
}
