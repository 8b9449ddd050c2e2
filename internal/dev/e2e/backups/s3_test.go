package backups_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/s3test"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// swarmdr runs where the S3 server can be reached: outside of the lab's network.
func swarmdr(b *e2e.Bucket, code int, args ...string) (stdout, stderr string) {
	b.Helper()
	c := exec.CommandContext(b.Context(), e2e.Exe, args...)
	c.Env = append(os.Environ(), "SWARMDR_CONFIG="+b.Config, "DOCKER_HOST="+b.Node("m1").DockerHost())
	var out, errs strings.Builder
	c.Stdout, c.Stderr = &out, &errs
	if err := c.Run(); c.ProcessState == nil {
		b.Fatal(err)
	}
	if got := c.ProcessState.ExitCode(); got != code {
		b.Fatalf("swarmdr %s: exit %d, want %d\n%s%s", strings.Join(args, " "), got, code, out.String(), errs.String())
	}
	return out.String(), errs.String()
}

type delivery struct {
	Name    string `json:"name"`
	Spooled bool   `json:"spooled"`
	Stores  []struct {
		URL   string `json:"url"`
		Error string `json:"error"`
	} `json:"stores"`
}

func backupToBucket(b *e2e.Bucket, code int, more ...string) delivery {
	b.Helper()
	var d delivery
	out, _ := swarmdr(b, code, append([]string{"backup", "-o", "json"}, more...)...)
	b.Decode(out, &d)
	return d
}

func wantStored(b *e2e.Bucket, store string, want ...string) {
	b.Helper()
	out, _ := swarmdr(b, 0, "snapshot", "list", "--store", store, "-o", "json")
	var entries []struct {
		Name string `json:"name"`
	}
	b.Decode(out, &entries)
	var names []string
	for _, e := range entries {
		names = append(names, e.Name)
	}
	if strings.Join(names, " ") != strings.Join(want, " ") {
		b.Errorf("%s holds %s, want %s", store, names, want)
	}
}

// TestBackupToS3 backs up to a bucket and a directory, and reads what is in the bucket.
func TestBackupToS3(t *testing.T) {
	b := &e2e.Bucket{Fixture: e2e.NewFixture(t, lab.Options{Managers: 1, Autolock: true})}
	server := s3test.VersityGW(t)
	b.URL = "s3://" + server.Bucket(t) + "/swarm"
	b.Configure(server, "")
	swarmdr(b, 0, "store", "check")
	hot := backupToBucket(b, 0, "--mode", "hot")
	cold := backupToBucket(b, 0, "--mode", "cold", "--allow-outage")
	wantStored(b, b.URL, hot.Name, cold.Name)
	wantStored(b, b.Store(), hot.Name, cold.Name)
	wantRestorable(b, cold.Name)
}

// TestBucketOutOfReach makes the bucket unreachable, and later uploads the spooled backups.
func TestBucketOutOfReach(t *testing.T) {
	tier.Need(t, tier.E2E)
	b := e2e.NewBucket(t)
	swarmdr(b, 0, "store", "check")
	first := backupToBucket(b, 0, "--mode", "hot")
	wantStored(b, b.URL, first.Name)
	wantStored(b, b.Store(), first.Name)

	b.Check(b.Cable.Disable())
	second := backupToBucket(b, 6, "--mode", "hot")
	if !second.Spooled || second.Stores[0].Error == "" || second.Stores[1].Error != "" {
		t.Errorf("with the bucket out of reach: %+v", second)
	}
	wantStored(b, b.Store(), first.Name, second.Name)
	if _, stderr := swarmdr(b, 6, "store", "check", "--store", b.URL); stderr != "" {
		t.Errorf("store check said %s", stderr)
	}
	b.Check(b.Cable.Enable())
	wantStored(b, b.URL, first.Name)

	third := backupToBucket(b, 0, "--mode", "cold", "--allow-outage")
	wantStored(b, b.URL, first.Name, second.Name, third.Name)
	wantStored(b, b.Store(), first.Name, second.Name, third.Name)
	if third.Spooled {
		t.Errorf("kept in the spool: %+v", third)
	}
	wantStored(b, "file://"+filepath.Join(b.Node("m1").Dir(), "swarmdr", "spool"))
	wantRestorable(b, second.Name)
	wantLocked(b, first.Name)

	fourth := backupToBucket(b, 6, "--mode", "hot", "--store", "file:///dev/null/none", "--store", b.Store())
	if fourth.Stores[0].URL != b.Store() || fourth.Stores[1].Error == "" {
		t.Errorf("with a first store that cannot be written: %+v", fourth)
	}
	wantStored(b, b.Store(), first.Name, second.Name, third.Name, fourth.Name)
}

// wantRestorable reads a snapshot in the bucket in every way.
func wantRestorable(b *e2e.Bucket, name string) {
	b.Helper()
	opened := filepath.Join(b.Dir, "opened")
	swarmdr(b, 0, "snapshot", "verify", name, "-i", b.Identity())
	swarmdr(b, 0, "snapshot", "verify", "--all", "-i", b.Identity())
	swarmdr(b, 0, "snapshot", "fetch", name, "-i", b.Identity(), "--out", opened)
	swarmdr(b, 0, "log", "verify", "--dir", opened)
	swarmdr(b, 0, "log", "verify", "--snapshot", name, "-i", b.Identity())
	swarmdr(b, 0, "snapshot", "copy", name, "--to", "file://"+filepath.Join(b.Dir, "copy"))
}

// wantLocked checks that object lock prevents the removal of a snapshot, and that this is not an
// error.
func wantLocked(b *e2e.Bucket, name string) {
	b.Helper()
	out, _ := swarmdr(b, 0, "snapshot", "expire", "--store", b.URL, "--keep-last", "1", "--delete", "--allow-shrink")
	if !strings.Contains(out, name) || !strings.Contains(out, "locked") {
		b.Errorf("expire of what is locked:\n%s", out)
	}
	out, _ = swarmdr(b, 0, "snapshot", "show", name)
	if !strings.Contains(out, "\n  locked ") {
		b.Errorf("show of what is locked:\n%s", out)
	}
}
