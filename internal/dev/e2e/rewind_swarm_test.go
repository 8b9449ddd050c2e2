package e2e

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/moby/moby/client"

	"github.com/swarmdr/swarmdr/internal/dev/test/labtest"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

// TestRewindSwarm takes three managers back to before a mistake.
func TestRewindSwarm(t *testing.T) {
	onSwarms(t, labtest.Engines(t), autolockFirst, rewindSwarm)
}

func rewindSwarm(t *testing.T, c swarmCase) {
	f := newFixture(t, c.lab(3, 1))
	then, flags := f.mistake()
	f.wantExit(3, "would keep the changes that the rewind discards", "m1", "recover", "plan", "--rewind-to", fmt.Sprint(then.index), "--manager", "m2="+f.node("m2").DockerHost())
	text := f.on("m1", append([]string{"recover", "plan"}, flags...)...)
	for _, words := range []string{"restored  service  web ", "restored  secret   secret-1 ", "lost      secret   too-late ", "1 service"} {
		if !strings.Contains(text, words) {
			t.Errorf("%q is not in\n%s", words, text)
		}
	}
	byTime := slices.Clone(flags)
	byTime[1] = then.at.Format(time.RFC3339Nano)
	plan := f.plan("m1", byTime)
	flags[1] = fmt.Sprint(plan.Evidence.Rewind.Index)
	f.runRecovery("m1", plan.Token, flags, nil)
	f.wantRewound("m1", then, c.autolock)
	f.wantGoesOnWithout("m1", "m2")
}

// mistake writes a secret, and removes a service and another secret. It returns the preceding point in
// time, and the flags that rewind to it.
func (f *fixture) mistake() (moment, []string) {
	f.Helper()
	const node = "m1"
	f.populate(node)
	f.waitFor("tasks run", func() bool { return f.tasks("m1") == 1 && f.tasks("w1") == 1 })
	var key []string
	if _, err := os.Stat(f.lab.UnlockKeyFile()); err == nil {
		key = []string{"--unlock-key-file", f.lab.UnlockKeyFile()}
	}
	then := f.moment(append([]string{"--dir", f.node(node).SwarmDir()}, key...)...)
	_, err := f.secret(node, "too-late") // first: a removal has no timestamp in a log
	f.check(err)
	c := f.client(node)
	_, err = c.ServiceRemove(f.Context(), "web", client.ServiceRemoveOptions{})
	f.check(err)
	f.waitFor("the secret is not used", func() bool {
		_, err := c.SecretRemove(f.Context(), "secret-1", client.SecretRemoveOptions{})
		return err == nil
	})
	f.waitFor("the tasks are gone", func() bool { return f.tasks("w1") == 0 })
	return then, slices.Concat([]string{"--rewind-to", fmt.Sprint(then.index)}, f.managerFlags([]string{"m2", "m3"}), key)
}

// wantRewound expects three managers, the workers, and the objects of that point in time.
func (f *fixture) wantRewound(node string, then moment, autolock bool) {
	f.Helper()
	f.wantManagers(node)
	f.wantKey(node, autolock)
	f.wantReady(node, "w1")
	isNode := func(key string, _ told) bool { return strings.HasPrefix(key, "node ") }
	want, got := then.objects.settled(), f.objectsFromAPI(node).settled()
	nodes := len(got)
	maps.DeleteFunc(want, isNode)
	maps.DeleteFunc(got, isNode)
	if nodes -= len(got); nodes != 4 {
		f.Errorf("the swarm has %d nodes", nodes)
	}
	if diff := cmp.Diff(want, got); diff != "" {
		f.Errorf("other objects than then (-then +now)\n%s", diff)
	}
	f.waitFor("the tasks run again", func() bool { return f.tasks("m1") == 1 && f.tasks("w1") == 1 })
}

// TestKillRewind kills a rewind in each step, and resumes it with the same command each time.
func TestKillRewind(t *testing.T) {
	tier.Need(t, tier.E2E)
	onSwarms(t, installedFirst(t), autolockFirst, killRewind)
}

func killRewind(t *testing.T, c swarmCase) {
	f := newFixture(t, c.lab(3, 1))
	then, flags := f.mistake()
	f.killEach("m1", flags)
	f.wantRewound("m1", then, c.autolock)
	f.wantNoPlainKey("m1", c.autolock)
}
