package data_test

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

// TestInstantsOnWorkers backs up through the agents of two workers.
func TestInstantsOnWorkers(t *testing.T) {
	tier.Need(t, tier.E2E)
	v := newRigOnExt4(t, lab.Options{Managers: 1, Workers: 2})
	v.Configure("")
	for _, n := range v.Lab.Nodes() {
		program{}.importImage(v, n.Name, "member")
	}
	v.Agents().StartAgent("w1", "w2")
	v.Must("volume", "policy", "--set", "*:pause.max=1m")
	part(v, "one pause at a time", testOnePauseAtATime)
	part(v, "many databases", testManyDatabases)
}

// testOnePauseAtATime has so many changed files that the pauses would overlap.
func testOnePauseAtATime(v *e2e.VolumeRig) {
	nodes := []string{"m1", "w1", "w2"}
	v.CreateService("member", `--mode global --stop-signal KILL swarmdr/member sh -c `+
		`'while sleep 0.2; do n=0; while [ $((n += 1)) -le 300 ]; do echo >>/data/$n.sqlite; done; done'`)
	for _, node := range nodes {
		v.WaitFor("the member on "+node+" to write", func() bool { return e2e.Exists(v.VolumeDir(node, "member") + "/300.sqlite") })
	}
	begin := time.Now().Unix()
	other := v.Begin("m1", "volume", "backup")
	v.Must("volume", "backup")
	if _, said, code := other.End(); code != 0 {
		v.Fatalf("the second run exits with %d:\n%s", code, said)
	}

	var events []string
	for _, node := range nodes {
		out := v.Succeed(node, fmt.Sprintf("docker events --since %d --until %d --filter event=pause --filter event=unpause --format '{{.TimeNano}} {{.Action}} %s'",
			begin, time.Now().Unix()+1, node))
		events = slices.AppendSeq(events, strings.Lines(out))
	}
	slices.Sort(events)
	paused, pauses := "", 0
	for _, event := range events {
		switch words := strings.Fields(event); {
		case paused != "" && paused != words[2]:
			v.Fatalf("two members were paused at once:\n%s", strings.Join(events, ""))
		case words[1] == "unpause":
			paused = ""
		case paused == "":
			paused = words[2]
			pauses++
		}
	}
	if pauses != 2*len(nodes) || paused != "" {
		v.Errorf("want two pauses of each member:\n%s", strings.Join(events, ""))
	}
}

// testManyDatabases also has a database whose name is not UTF-8, and which is the only one that changes.
func testManyDatabases(v *e2e.VolumeRig) {
	v.CreateService("tenants", "--constraint node.hostname==w1 --stop-signal KILL swarmdr/member sleep infinity")
	dir, page := v.VolumeDir("w1", "tenants"), fmt.Sprintf("%-512s", "SQLite format 3\x00")
	for i := range 600 {
		v.Write(fmt.Sprintf("%s/tenant-with-a-long-name-%d.db", dir, i), page)
	}
	v.Check(os.Mkdir(dir+"/busy", 0o755))
	v.Write(dir+"/busy/caf\xe9.db", page)
	v.Succeed("w1", "docker exec --detach "+e2e.ContainerOf("tenants")+` sh -c 'while sleep 0.05; do printf %512s >>/data/busy/$(printf "caf\351.db"); done'`)
	want := v.ListFiles(dir)
	v.Must("volume", "backup")
	b := backups(v, "tenants")[0]
	if b.Method != workload.Pause || !b.Instant || b.Parts[0].ChangesSnapshot == "" || len(b.Unsafe) > 0 {
		v.Errorf("got the backup %+v", b)
	}
	target := v.TempDir()
	v.Must("volume", "restore", "tenants", "--identity", v.Identity(), "--target", target)
	v.Must(v.Confirmed("tenants", "--keep-old")...)
	v.WantFiles(dir, want)
	if got := v.Read(dir + "/busy/caf\xe9.db"); len(got) <= len(page) || got != v.Read(target+"/data/busy/caf\xe9.db") {
		v.Errorf("the database has %d bytes, or differs between the two restores", len(got))
	}
}
