package e2e

import (
	"encoding/base64"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/moby/moby/api/types/swarm"
	"github.com/moby/moby/client"

	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// moment is a position in a live manager's log, with the objects that dockerd reported at that
// position.
type moment struct {
	index   uint64
	at      time.Time
	objects objects
}

// moment returns m1's current position. It retries until no write occurs while it queries dockerd.
func (f *fixture) moment(flags ...string) moment {
	f.Helper()
	m := moment{}
	f.waitFor("nothing is written", func() bool {
		before, again := f.index(flags), f.objectsFromAPI("m1")
		m.objects = f.objectsFromAPI("m1")
		m.index = f.index(flags)
		return before == m.index && reflect.DeepEqual(again, m.objects)
	})
	m.at = time.Now()
	return m
}

func (f *fixture) index(flags []string) uint64 {
	f.Helper()
	var st struct {
		Index uint64 `json:"index"`
	}
	f.decode(f.on("m1", append([]string{"log", "state", "-o", "json"}, flags...)...), &st)
	return st.Index
}

// replace runs the commands that rewind printed, which swap in a directory and keep the old one.
func (f *fixture) replace(node, printed string) {
	f.Helper()
	done := 0
	for line := range strings.Lines(printed) {
		line = strings.TrimSpace(line)
		if !strings.HasPrefix(line, "mv ") && !strings.HasPrefix(line, "cp ") {
			continue
		}
		f.succeed(node, line)
		done++
	}
	if done != 3 {
		f.Fatalf("%d lines in\n%s", done, printed)
	}
}

// startAs starts a manager and waits until it leads.
func (f *fixture) startAs(node, key string) {
	f.Helper()
	f.start(node)
	c := f.client(node)
	defer c.Close()
	if key != "" {
		f.check(f.sendKey(f.Context(), node, key))
	}
	f.waitFor(node+" leads", func() bool {
		_, err := c.SwarmInspect(f.Context(), client.SwarmInspectOptions{})
		return err == nil
	})
}

// TestRewind undoes an accidental removal on each Docker Engine version. The unlock key and the CA
// were both rotated after the restored point in time.
func TestRewind(t *testing.T) {
	tier.Need(t, tier.E2E)
	onEngines(t, removeAndRewind)
}

func removeAndRewind(t *testing.T, c swarmCase) {
	f := newFixture(t, c.lab(1, 1))
	f.populate("m1")
	f.waitFor("tasks run", func() bool { return f.tasks("m1") == 1 && f.tasks("w1") == 1 })
	flags := []string{"--dir", f.node("m1").SwarmDir(), "--unlock-key-file", f.lab.UnlockKeyFile()}
	then := f.moment(flags...)

	key := f.removeAll("m1")
	flags[3] = filepath.Join(f.dir, "new.key")
	f.write(flags[3], key)
	f.waitFor("the node key is locked anew", func() bool {
		_, _, code := f.try("m1", append([]string{"log", "state"}, flags...)...)
		return code == 0
	})
	f.stop("m1")

	rewound := filepath.Join(f.node("m1").DataRoot(), "rewound")
	printed := f.on("m1", append([]string{"log", "rewind", "--to", fmt.Sprint(then.index), "--out", rewound}, flags...)...)
	for _, words := range []string{"restored  service  web ", "restored  secret   secret-1 ", "lost      secret   too-late ", "docker swarm unlock"} {
		if !strings.Contains(printed, words) {
			t.Errorf("%q is not in\n%s", words, printed)
		}
	}
	f.replace("m1", printed)
	f.startAs("m1", key)
	if diff := cmp.Diff(then.objects.settled(), f.objectsFromAPI("m1").settled()); diff != "" {
		t.Errorf("other objects than then (-then +now)\n%s", diff)
	}
	f.waitFor("the tasks run again", func() bool { return f.tasks("m1") == 1 && f.tasks("w1") == 1 })
	f.promote("m1", "w1")
	data := base64.StdEncoding.EncodeToString([]byte(canary + "secret-1"))
	if out := f.on("m1", append([]string{"log", "state", "secret", "secret-1", "-o", "json", "--reveal"}, flags...)...); !strings.Contains(out, data) {
		t.Errorf("the secret holds something else:\n%s", out)
	}
	if now, err := f.client("m1").SwarmGetUnlockKey(t.Context()); err != nil || now.Key != key {
		t.Errorf("the swarm has another unlock key than its manager: %v", err)
	}
}

// promote promotes a worker, and waits until it participates in raft.
func (f *fixture) promote(node, worker string) {
	f.Helper()
	c := f.client(node)
	defer c.Close()
	f.waitFor(worker+" is promoted", func() bool {
		now, err := c.NodeInspect(f.Context(), worker, client.NodeInspectOptions{})
		f.check(err)
		now.Node.Spec.Role = swarm.NodeRoleManager
		_, err = c.NodeUpdate(f.Context(), now.Node.ID, client.NodeUpdateOptions{Version: now.Node.Version, Spec: now.Node.Spec})
		return err == nil
	})
	f.waitFor(worker+" is reachable", func() bool {
		now, err := c.NodeInspect(f.Context(), worker, client.NodeInspectOptions{})
		return err == nil && now.Node.ManagerStatus != nil && now.Node.ManagerStatus.Reachability == swarm.ReachabilityReachable
	})
}

// removeAll simulates an accidental removal and the other changes of the next hour. It returns the new
// unlock key.
func (f *fixture) removeAll(node string) string {
	f.Helper()
	c, ctx := f.client(node), f.Context()
	defer c.Close()
	for key := range f.objectsFromAPI(node) {
		kind, id, _ := strings.Cut(key, " ")
		var err error
		switch kind {
		case "service":
			_, err = c.ServiceRemove(ctx, id, client.ServiceRemoveOptions{})
		case "secret":
			f.waitFor("the secret is not used", func() bool {
				_, err := c.SecretRemove(ctx, id, client.SecretRemoveOptions{})
				return err == nil
			})
		case "config":
			_, err = c.ConfigRemove(ctx, id, client.ConfigRemoveOptions{})
		}
		f.check(err)
	}
	_, err := f.secret(node, "too-late")
	f.check(err)
	f.updateSwarm(c, client.SwarmUpdateOptions{RotateManagerUnlockKey: true, RotateWorkerToken: true})
	f.rotateCA(c)
	r, err := c.SwarmGetUnlockKey(ctx)
	f.check(err)
	return r.Key
}

func (f *fixture) updateSwarm(c *client.Client, o client.SwarmUpdateOptions) {
	f.Helper()
	f.waitFor("the swarm is updated", func() bool {
		now, err := c.SwarmInspect(f.Context(), client.SwarmInspectOptions{})
		f.check(err)
		force := o.Spec.CAConfig.ForceRotate
		o.Version, o.Spec = now.Swarm.Version, now.Swarm.Spec
		o.Spec.CAConfig.ForceRotate += force
		_, err = c.SwarmUpdate(f.Context(), o)
		o.Spec = swarm.Spec{CAConfig: swarm.CAConfig{ForceRotate: force}}
		return err == nil
	})
}

// rotateCA returns when the manager has its certificate of the new CA.
func (f *fixture) rotateCA(c *client.Client) {
	f.Helper()
	before, err := c.SwarmInspect(f.Context(), client.SwarmInspectOptions{})
	f.check(err)
	f.updateSwarm(c, client.SwarmUpdateOptions{Spec: swarm.Spec{CAConfig: swarm.CAConfig{ForceRotate: 1}}})
	f.waitFor("the CA is rotated", func() bool {
		now, err := c.SwarmInspect(f.Context(), client.SwarmInspectOptions{})
		return err == nil && !now.Swarm.RootRotationInProgress && now.Swarm.TLSInfo.TrustRoot != before.Swarm.TLSInfo.TrustRoot
	})
}

// TestReplayAgreesWithTheEngine compares three views of a changing swarm at several points in time,
// object by object: the live dockerd, a replay of its log, and a dockerd started on the rewound
// directory.
func TestReplayAgreesWithTheEngine(t *testing.T) {
	tier.Need(t, tier.E2E)
	f := newFixture(t, lab.Options{Managers: 1})
	f.populate("m1")
	live := f.node("m1").SwarmDir()
	r := rand.New(rand.NewPCG(3, 4711))
	var moments []moment
	for range 5 {
		for i := range 8 {
			f.randomChange(r, fmt.Sprintf("%d-%d", len(moments), i))
		}
		moments = append(moments, f.agreedMoment(live))
	}
	for _, m := range moments {
		f.wantAgreement("the live log, later", m, f.objectsFromLog("--dir", live, "--at", fmt.Sprint(m.index)))
	}
	f.stop("m1")
	kept := filepath.Join(f.dir, "kept")
	f.check(os.Rename(live, kept))
	for _, m := range []moment{moments[1], moments[3]} {
		f.check(os.RemoveAll(live))
		f.on("m1", "log", "rewind", "--dir", kept, "--out", live, "--to", fmt.Sprint(m.index))
		f.wantAgreement("what was rewound", m, f.objectsFromLog("--dir", live))
		f.startAs("m1", "")
		if diff := cmp.Diff(m.objects.settled(), f.objectsFromAPI("m1").settled()); diff != "" {
			t.Errorf("at %d: an engine on what was rewound (-then +now)\n%s", m.index, diff)
		}
		f.stop("m1")
	}
}

// agreedMoment returns a point up to which the live log was read before any further write. An update's
// last write comes seconds after the swarm looks idle.
func (f *fixture) agreedMoment(live string) (m moment) {
	f.Helper()
	var log objects
	f.waitFor("nothing is written while the log is read", func() bool {
		m = f.moment("--dir", live)
		log = f.objectsFromLog("--dir", live)
		return f.index([]string{"--dir", live}) == m.index
	})
	f.wantAgreement("the live log", m, log)
	return m
}

func (f *fixture) wantAgreement(what string, m moment, log objects) {
	f.Helper()
	if len(m.objects) < 5 {
		f.Fatalf("dockerd reported %d objects", len(m.objects))
	}
	if diff := cmp.Diff(m.objects, log); diff != "" {
		f.Errorf("at %d: %s differs from dockerd (-engine +log)\n%s", m.index, what, diff)
	}
}
