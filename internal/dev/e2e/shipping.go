package e2e

import (
	"fmt"
	"maps"
	"os"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/moby/moby/client"
)

// StartShipper runs `swarmdr ship` on m1 until it is killed or the test ends. It waits for
// the first snapshot.
func (f *Fixture) StartShipper() *Running {
	f.Helper()
	r := f.Begin("m1", "ship", "-v", "--every", "200ms", "--store", f.Store(), "--recipient", f.Recipient)
	f.Cleanup(func() {
		if f.Failed() {
			f.Logf("the shipper said:\n%s", &r.Said)
		}
	})
	f.AwaitReplay()
	return r
}

// AwaitReplay waits until the store can be replayed to the end of m1's log.
func (f *Fixture) AwaitReplay() {
	f.Helper()
	f.WaitFor("the store has the whole log", func() bool {
		var own, stored struct{ Index, Term uint64 }
		out, _, code := f.Try("m1", append([]string{"log", "state", "-o", "json"}, f.SnapshotFlags()...)...)
		if code != 0 {
			return false
		}
		f.Decode(out, &stored)
		f.Decode(f.On("m1", "log", "state", "-o", "json"), &own)
		return own == stored
	})
}

// Mistake writes a secret, and removes a service and another secret. It returns the preceding point in
// time, and the flags that rewind to it.
func (f *Fixture) Mistake() (Moment, []string) {
	f.Helper()
	const node = "m1"
	f.Populate(node)
	f.WaitFor("tasks run", func() bool { return f.Tasks("m1") == 1 && f.Tasks("w1") == 1 })
	var key []string
	if _, err := os.Stat(f.Lab.UnlockKeyFile()); err == nil {
		key = []string{"--unlock-key-file", f.Lab.UnlockKeyFile()}
	}
	then := f.Moment(append([]string{"--dir", f.Node(node).SwarmDir()}, key...)...)
	_, err := f.Secret(node, "too-late") // first: a removal has no timestamp in a log
	f.Check(err)
	c := f.Client(node)
	_, err = c.ServiceRemove(f.Context(), "web", client.ServiceRemoveOptions{})
	f.Check(err)
	f.WaitFor("the secret is not used", func() bool {
		_, err := c.SecretRemove(f.Context(), "secret-1", client.SecretRemoveOptions{})
		return err == nil
	})
	f.WaitFor("the tasks are gone", func() bool { return f.Tasks("w1") == 0 })
	return then, slices.Concat([]string{"--rewind-to", fmt.Sprint(then.Index)}, f.ManagerFlags([]string{"m2", "m3"}), key)
}

// WantRewound expects three managers, the workers, and the objects of that point in time.
func (f *Fixture) WantRewound(node string, then Moment, autolock bool) {
	f.Helper()
	f.WantManagers(node)
	f.WantKey(node, autolock)
	f.WantReady(node, "w1")
	isNode := func(key string, _ Told) bool { return strings.HasPrefix(key, "node ") }
	want, got := then.Objects.Settled(), f.ObjectsFromAPI(node).Settled()
	nodes := len(got)
	maps.DeleteFunc(want, isNode)
	maps.DeleteFunc(got, isNode)
	if nodes -= len(got); nodes != 4 {
		f.Errorf("the swarm has %d nodes", nodes)
	}
	if diff := cmp.Diff(want, got); diff != "" {
		f.Errorf("other objects than then (-then +now)\n%s", diff)
	}
	f.WaitFor("the tasks run again", func() bool { return f.Tasks("m1") == 1 && f.Tasks("w1") == 1 })
}

// Moment is a position in a live manager's log, with the objects that dockerd reported at that
// position.
type Moment struct {
	Index   uint64
	At      time.Time
	Objects Objects
}

// Moment returns m1's current position. It retries until no write occurs while it queries dockerd.
func (f *Fixture) Moment(flags ...string) Moment {
	f.Helper()
	m := Moment{}
	f.WaitFor("nothing is written", func() bool {
		before, again := f.Index(flags), f.ObjectsFromAPI("m1")
		m.Objects = f.ObjectsFromAPI("m1")
		m.Index = f.Index(flags)
		return before == m.Index && reflect.DeepEqual(again, m.Objects)
	})
	m.At = time.Now()
	return m
}

// Index returns the log index that `log state` reports on m1 with these flags.
func (f *Fixture) Index(flags []string) uint64 {
	f.Helper()
	var st struct {
		Index uint64 `json:"index"`
	}
	f.Decode(f.On("m1", append([]string{"log", "state", "-o", "json"}, flags...)...), &st)
	return st.Index
}

// Undeleted is the output of recover undelete.
type Undeleted struct {
	Token   string
	Objects []struct{ Kind, Name, Fate, Why, ID string }
}
