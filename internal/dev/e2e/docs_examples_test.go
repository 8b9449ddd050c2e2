package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// TestExamples runs the examples of docs/cli.md, which come from the help, on a manager of a healthy
// swarm. It substitutes paths, times and bucket names.
func TestExamples(t *testing.T) {
	tier.Need(t, tier.E2E)
	r := newReader(t, lab.Options{Managers: 3, Autolock: true}, "m2")
	r.prepareExamples()
	r.befores["swarmdr quorum"] = r.awaitHealthy
	r.befores["swarmdr status"] = func() {
		r.on(r.here, "key", "escrow", "--confirm-copy")
		r.on(r.here, "volume", "policy", "--exclude", "image:"+lab.TaskImage)
		r.awaitHealthy()
	}
	r.befores["swarmdr snapshot protect"] = func() { r.on(r.here, "snapshot", "unprotect", "latest", "--store", r.store()) }
	for i, l := range claimedBy(t, "TestExamples") {
		fresh := filepath.Join(r.dir, "out", fmt.Sprint(i))
		r.check(os.MkdirAll(fresh, 0o700))
		r.words["--out /root"], r.words["--out /mnt"] = "--out "+fresh, "--out "+fresh
		r.words["key new identity.txt"], r.words["quantum identity.txt"] = "key new "+fresh+"/identity.txt", "quantum "+fresh+"/identity.txt"
		r.follow([]docLine{l})
	}
}

// prepareExamples creates the files and objects that the examples refer to.
func (r *reader) prepareExamples() {
	r.Helper()
	r.populate("m1")
	const label = " --label com.docker.stack.namespace=shop "
	for _, line := range []string{
		"docker service create -d --no-resolve-image --name shop_web" + label + lab.TaskImage,
		"printf " + canary + " | docker secret create" + label + "db-pass -",
		"printf plain | docker config create" + label + "db-pass -",
		"mkdir -p mnt/usb mnt/old mnt/new mnt/copy",
		"cp -a " + r.node(r.here).SwarmDir() + " mnt/old/swarm; for to in new copy; do cp -a mnt/old/swarm mnt/$to/swarm; done",
		"echo " + r.recipient + " > recipients.txt",
		"swarmdr key escrow --unlock-key-file " + r.lab.UnlockKeyFile() + " -r " + r.recipient + " --out unlock-key.age",
	} {
		r.succeed(r.here, "SWARMDR_CONFIG="+r.config+" && export SWARMDR_CONFIG; "+line)
	}
	var evidence struct {
		Index uint64 `json:"index"`
	}
	r.decode(r.on(r.here, "recover", "evidence", "-o", "json"), &evidence)
	for word, own := range map[string]string{
		"/etc/swarmdr/recipients.txt": "recipients.txt", "/etc/swarmdr/config.yaml.new": r.config, "/etc/swarmdr/config.yaml": r.config,
		"/var/tmp/": r.dir + "/", "/root/identity.txt": r.identity(), "/root/old-identity.txt": r.identity(), "/root/old.key": r.lab.UnlockKeyFile(), "/root/m1.pub": filepath.Join(r.node(r.here).Dir(), "swarmdr/signing.pub"),
		"/mnt/": r.dir + "/mnt/", "/var/lib/docker/swarm": r.node(r.here).SwarmDir(), "/var/lib/prometheus/node-exporter": r.dir,
		"s3://swarm-backups/prod": r.store(), "file:///var/lib/swarmdr/snapshots": r.store(), "/var/lib/swarmdr/lab": r.lab.Dir(),
		"4711": fmt.Sprint(evidence.Index - 3), "4720": fmt.Sprint(evidence.Index),
		"2026-11-21 14:00": time.Now().Add(-time.Hour).Format(time.RFC3339), "2026-11-21 14:02": time.Now().Format(time.RFC3339Nano), "90m": "1s",
	} {
		r.words[word] = own
	}
}

// TestLabExamples runs the examples of the lab commands, in their order of use.
func TestLabExamples(t *testing.T) {
	tier.Need(t, tier.E2E)
	r := newReader(t, lab.Options{Managers: 1}, "m1")
	r.follow(inOrder(t, claimedBy(t, "TestLabExamples"),
		"lab up", "lab exec m1", "lab ls", "lab partition", "lab heal", "lab stop", "lab start", "lab kill", "lab exec m3", "lab down",
	))
}

// TestVolumeExamples runs the examples of the volume commands.
func TestVolumeExamples(t *testing.T) {
	tier.Need(t, tier.E2E)
	tier.NeedCommands(t, "restic")
	r := newReader(t, lab.Options{Managers: 1}, "m1")
	v, kit := &volumeRig{fixture: r.fixture}, filepath.Join(r.dir, "kit.txt")
	v.createService("db", lab.TaskImage)
	v.fill(v.volumeDir("m1", "db"))
	r.setUp("m1", "--store", r.store(), "--new-kit", kit)
	r.wayTo("m1")
	r.words["/root/swarmdr-kit.txt"] = kit
	r.befores["swarmdr volume restore"] = func() { v.empty(v.volumeDir("m1", "db")) }
	r.codes["swarmdr volume restore"] = 3 // it asks for a confirmation before it stops the task
	r.follow(inOrder(t, claimedBy(t, "TestVolumeExamples"), "volume policy", "volume backup", "volume list", "volume ls", "volume restore", "volume remove"))
}

// inOrder sorts examples by the verbs that they begin with.
func inOrder(t *testing.T, lines []docLine, verbs ...string) []docLine {
	t.Helper()
	place := func(l docLine) int {
		return slices.IndexFunc(verbs, func(verb string) bool { return strings.HasPrefix(l.line, "swarmdr "+verb) })
	}
	slices.SortStableFunc(lines, func(a, b docLine) int { return place(a) - place(b) })
	if place(lines[0]) < 0 {
		t.Fatalf("when is %q to be run?", lines[0].line)
	}
	return lines
}
