package history_test

import (
	"fmt"
	"path"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// TestLatestOfACutOffManager: a manager that is partitioned from its leader is still backed up. Its
// snapshot is the newest by name, but lacks the writes since the partition. It is reported, and not
// chosen as the latest.
func TestLatestOfACutOffManager(t *testing.T) {
	tier.Need(t, tier.E2E)
	f := e2e.NewFixture(t, lab.Options{Managers: 3})
	leader := f.Leader()
	cut := f.Others(leader)[1]
	f.Backup(cut, "--mode", "hot")
	f.Check(f.Lab.Partition(cut))
	f.WaitFor("the others take writes", func() bool {
		_, err := f.Secret(leader, fmt.Sprintf("acknowledged-%d", time.Now().UnixNano()))
		return err == nil
	})
	f.Secrets(leader, "more", 5)
	whole := f.Backup(leader, "--mode", "hot")
	behind := f.Backup(cut, "--mode", "hot")
	if behind.Contents.Index >= whole.Contents.Index || path.Base(behind.Name) < path.Base(whole.Name) {
		t.Fatalf("%+v is not behind %+v", behind, whole)
	}
	flags := []string{"--store", f.Store(), "-o", "json"}
	for _, args := range [][]string{{"snapshot", "show", "latest"}, {"snapshot", "verify", "latest"}, {"log", "state", "--snapshot", "latest", "-i", f.Identity()}} {
		out, stderr, code := f.Try(cut, append(args, flags...)...)
		if code != 0 || !strings.Contains(stderr, behind.Name+", ") || !strings.Contains(stderr, "lags behind, or was isolated") {
			t.Errorf("%s: exit %d, %s", strings.Join(args, " "), code, stderr)
		}
		if args[0] == "snapshot" && !strings.Contains(out, `"name": "`+whole.Name+`"`) {
			t.Errorf("%s: not %s\n%s", strings.Join(args, " "), whole.Name, out)
		}
	}
	if out := f.On(cut, "log", "state", "secret", "--snapshot", "latest", "-i", f.Identity(), "--store", f.Store()); !strings.Contains(out, "acknowledged") {
		t.Errorf("the latest lacks what was acknowledged:\n%s", out)
	}
}
