package packaging_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// A purge removes the files that swarmdr can recreate, and reports the files that it keeps. Kept
// snapshots are useful only with their verifier.
func TestPurge(t *testing.T) {
	made := []string{
		"etc/swarmdr/config.yaml", "state/agent.json", "state/drill.json", "state/drill.json.sig", "state/drill-good.json",
		"state/drill-good.json.sig", "state/recover.json", "state/signing.key", "state/signing.pub", "state/lock",
		"etc/swarmdr/config.yaml.old", "etc/systemd/system/swarmdr.service.d/setup.conf", "etc/my metrics/dr.prom",
		"state/store-ab12", "snapshots/.swarmdr-store-AB12", "state/kit/recovery-kit/c1/record",
		"state/volume.lock", "state/volume-paused.lock", "state/volume-paused.json", "state/volume-restores.json", "state/restic-cache/ab/index",
		"state/volume-records/ab12.json", "state/volume-index-files-ab12", "state/volume-parents/ab12",
		"etc/systemd/system/swarmdr.service.d/data-root.conf", "state/sandbox-renewal",
	}
	if left, output := purge(t, append(made, "state/signers/m2+1d8a3c2f.pub", "state/revoked-signers")); len(left) > 0 || strings.Contains(output, "irreplaceable") || !strings.Contains(output, "docker config ls") {
		t.Errorf("left: %q\n%s", left, output)
	}
	for _, c := range []struct{ more, kept []string }{
		{[]string{"snapshots/m1.age"}, []string{"state/signing.pub", "snapshots/.swarmdr-store-AB12", "snapshots/m1.age"}},
		{[]string{"state/spool/m1.age", "state/revoked-signers"}, []string{"state/signing.pub", "state/spool/m1.age", "state/revoked-signers"}},
		{[]string{"state/volume.key"}, []string{"state/volume.key"}},
		{[]string{"state/unlock-key-ab12.age"}, []string{"state/unlock-key-ab12.age"}},
	} {
		left, output := purge(t, slices.Concat(made, c.more))
		if !slices.Equal(left, c.kept) || !strings.Contains(output, "may be irreplaceable") {
			t.Errorf("left: %q, want %q\n%s", left, c.kept, output)
		}
	}
}

// purge runs the script on a directory with these files, named below /var/lib/swarmdr,
// and returns those that it leaves.
func purge(t *testing.T, files []string) (left []string, output string) {
	t.Helper()
	root := t.TempDir()
	path := func(name string) string {
		if strings.HasPrefix(name, "etc/") {
			return filepath.Join(root, name)
		}
		return filepath.Join(root, "var/lib/swarmdr", name)
	}
	content := map[string]string{
		"etc/swarmdr/config.yaml": `metrics: {textfile: "` + path("etc/my metrics/dr.prom") + `"} # ours`,
		"etc/my metrics/dr.prom":  "swarmdr_quorum_margin 1\n",
	}
	for _, name := range files {
		if err := os.MkdirAll(filepath.Dir(path(name)), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path(name), []byte(content[name]), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	script := strings.NewReplacer("/etc/", root+"/etc/", "/var/lib/", root+"/var/lib/", "/run/", root+"/run/").Replace(read(t, "deb/postrm"))
	out, err := exec.Command("sh", "-c", script, "postrm", "purge").CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	for _, name := range files {
		if _, err := os.Stat(path(name)); err == nil {
			left = append(left, name)
		}
	}
	return left, string(out)
}
