package history_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// TestTimeBeforeARemoval names a time between the creation and the removal of a secret. The removal
// has no timestamp, neither in the live log nor in a snapshot.
func TestTimeBeforeARemoval(t *testing.T) {
	tier.Need(t, tier.E2E)
	f := e2e.NewFixture(t, lab.Options{Managers: 1})
	now := func() string {
		time.Sleep(time.Second)
		defer time.Sleep(time.Second)
		return time.Now().UTC().Round(0).String()
	}
	f.Succeed("m1", "echo x | docker secret create dbpw -")
	created := strings.TrimSpace(f.Succeed("m1", "docker secret inspect --pretty dbpw | sed -n 's/^Created at:[[:space:]]*//p'"))
	before := now()
	f.Succeed("m1", "docker secret rm dbpw")
	after := now()
	check := func(source ...string) {
		for _, args := range [][]string{
			{"log", "state", "secret", "--at", created},
			{"log", "state", "secret", "--at", before},
			{"log", "show", "--op", "remove", "--since", before},
			{"log", "show", "--op", "remove", "--until", before},
			{"recover", "undelete", "--any-signer", "--all-missing", "--at", before},
		} {
			out, stderr, code := f.Try("m1", slices.Concat(args, source)...)
			if code != 0 || !strings.Contains(out, "dbpw") || !strings.Contains(stderr, "no timestamp") {
				t.Errorf("%q %q: exit %d\n%s%s", args, source, code, out, stderr)
			}
		}
	}
	check()
	f.WantPrinted("m1", []string{"recover", "plan", "--rewind-to", before}, "dbpw", "no timestamp")
	if out := f.On("m1", "log", "state", "secret", "--at", after) + f.On("m1", "log", "show", "--since", after); strings.Contains(out, "dbpw") {
		t.Errorf("the log has not changed since before %s, but:\n%s", after, out)
	}
	f.On("m1", "backup", "--mode", "hot", "--store", f.Store(), "--recipient", f.Recipient)
	check(f.SnapshotFlags()...)
	f.On("m1", "snapshot", "fetch", "latest", "--store", f.Store(), "--identity", f.Identity(), "--at", before, "--out", f.Dir+"/then")
	f.WantPrinted("m1", []string{"log", "state", "secret", "--dir", f.Dir + "/then"}, "dbpw")
}
