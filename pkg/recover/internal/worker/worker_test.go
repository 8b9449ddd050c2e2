package worker

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/fixture"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/pkg/recover/internal/fault"
	"github.com/swarmdr/swarmdr/pkg/recover/internal/nodedir"
)

// answering returns a Probe that reports the given identity for each address.
func answering(who map[string]Identity) func(context.Context, []string) []Identity {
	return func(_ context.Context, addrs []string) []Identity {
		all := make([]Identity, len(addrs))
		for i, addr := range addrs {
			all[i] = who[addr]
		}
		return all
	}
}

// calls is a Control that records its calls.
type calls []string

func (c *calls) Stop(context.Context) error {
	*c = append(*c, "stop")
	return nil
}

func (c *calls) Start(context.Context) error {
	*c = append(*c, "start")
	return nil
}

// workerCase is a worker whose manager is at 10.98.0.3 now. Its Relay records that address, as dockerd
// does.
func workerCase(t *testing.T) (o Options, known []Remote, cluster string) {
	t.Helper()
	dir := fixture.Copy(t, fixture.Worker).Dir
	leaf, err := nodedir.ReadLeaf(os.DirFS(dir))
	if err != nil {
		t.Fatal(err)
	}
	cluster = leaf.Subject.Organization[0]
	if known, err = ReadRemotes(dir); err != nil || len(known) == 0 {
		t.Fatalf("%v, %v", known, err)
	}
	o = Options{Dir: dir, Managers: []string{"10.98.0.3"}, Progress: func(string) {}}
	o.Probe = answering(map[string]Identity{"10.98.0.3:2377": {"new", cluster}})
	o.Relay = func(_ context.Context, from, to []string, done func() (bool, error)) error {
		if !slices.Contains(from, known[0].Addr) || !slices.Equal(to, []string{"10.98.0.3:2377"}) {
			t.Errorf("from %v to %v", from, to)
		}
		if ok, err := done(); ok || err != nil {
			t.Errorf("done before: %v", err)
		}
		if err := replaceRemotes(o.Dir, []Remote{{"new", "10.98.0.3:2377"}}); err != nil {
			return err
		}
		if ok, err := done(); !ok || err != nil {
			t.Errorf("not done after: %v", err)
		}
		return nil
	}
	return o, known, cluster
}

func TestRedirect(t *testing.T) {
	for name, relay := range map[string]bool{"relay": true, "restart": false} {
		t.Run(name, func(t *testing.T) {
			o, _, _ := workerCase(t)
			var daemon calls
			o.Control = &daemon
			if !relay {
				o.Relay = nil
			}
			for _, changed := range []bool{true, false} {
				result, err := Redirect(t.Context(), o)
				if err != nil || result.Changed != changed || !slices.Contains(result.Managers, Remote{"new", "10.98.0.3:2377"}) {
					t.Errorf("%+v, %v", result, err)
				}
			}
			if _, err := os.Stat(filepath.Join(o.Dir, nodedir.RemotesFile+".swarmdr-old")); err != nil {
				t.Error(err)
			}
			if got := strings.Join(daemon, ","); relay && got != "" || !relay && got != "stop,start" {
				t.Errorf("calls %s", got)
			}
		})
	}
}

// An old address that is still reachable is not forwarded.
func TestRedirectSkipsReachableAddresses(t *testing.T) {
	o, known, cluster := workerCase(t)
	o.Probe = answering(map[string]Identity{"10.98.0.3:2377": {"new", cluster}, known[0].Addr: {"alive", cluster}})
	errRelay := errors.New("no relay")
	o.Relay = func(_ context.Context, from, _ []string, _ func() (bool, error)) error {
		if slices.Contains(from, known[0].Addr) {
			t.Errorf("from %v", from)
		}
		return errRelay
	}
	if _, err := Redirect(t.Context(), o); !errors.Is(err, errRelay) {
		t.Errorf("got %v", err)
	}
}

func TestRedirectRefuses(t *testing.T) {
	for _, c := range []struct {
		name   string
		change func(o *Options)
		want   error
	}{
		{"a manager", func(o *Options) { o.Dir = fixture.Copy(t, fixture.Plain).Dir }, ErrNotWorker},
		{"silence", func(o *Options) { o.Managers = []string{"10.98.0.9:2377"} }, ErrNoManagerReachable},
		{"another swarm", func(o *Options) {
			o.Probe = answering(map[string]Identity{"10.98.0.3:2377": {"new", "other"}})
		}, fault.ErrOtherSwarm},
		{"no cluster in the certificate", func(o *Options) {
			o.Probe = answering(map[string]Identity{"10.98.0.3:2377": {NodeID: "new"}})
		}, fault.ErrOtherSwarm},
		{"no directory", func(o *Options) { o.Dir = t.TempDir() }, os.ErrNotExist},
	} {
		t.Run(c.name, func(t *testing.T) {
			o, _, _ := workerCase(t)
			o.Relay = nil
			o.Control = nil // it is not stopped
			c.change(&o)
			if result, err := Redirect(t.Context(), o); !errors.Is(err, c.want) || result != nil {
				t.Errorf("%+v, %v", result, err)
			}
		})
	}
}

// A full disk has left the list of managers empty.
func TestRedirectWithoutRemotes(t *testing.T) {
	o, _, _ := workerCase(t)
	require.NoError(t, os.Truncate(filepath.Join(o.Dir, nodedir.RemotesFile), 0))
	o.Relay, o.Control = nil, &calls{}
	if result, err := Redirect(t.Context(), o); err != nil || !slices.Equal(result.Managers, []Remote{{"new", "10.98.0.3:2377"}}) {
		t.Errorf("%+v, %v", result, err)
	}
}
