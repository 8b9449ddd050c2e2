package recovery_test

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// rowWriter writes its last row three seconds after the signal to stop, as a database does at its shutdown.
const rowWriter = `swarmdr/shell:1 bash -c 'exec >>/data/rows; trap "sleep 3; echo last; exit" TERM; while :; do echo $HOSTNAME $((++n)); sleep 0.2; done'`

// startWriters runs a service "on-NODE" on each node. It returns the confirmed command that retires m1.
func startWriters(v *e2e.VolumeRig, to string, nodes ...string) []string {
	v.Configure("")
	v.ImportShellImage()
	for _, n := range v.Lab.Nodes() {
		v.Succeed("m1", "docker save swarmdr/shell:1 | docker -H "+n.DockerHost()+" load")
	}
	agents := v.Agents()
	for _, node := range nodes {
		agents.StartAgent(node)
		v.CreateService("on-"+node, "--constraint node.hostname=="+node+" "+rowWriter)
	}
	plan := v.Must("recover", "retire", "--new-addr", to)
	if !strings.Contains(plan, "--undo: on-"+strings.Join(nodes, ", on-")) || strings.Contains(plan, "volume on-") {
		v.Errorf("the plan must stop all writers, and ask for none of their volumes:\n%s", plan)
	}
	return printedCommand(plan, "To run this plan: swarmdr ")
}

func printedCommand(out, after string) []string {
	_, rest, _ := strings.Cut(out, after)
	line, _, _ := strings.Cut(rest, "\n")
	return strings.Fields(line)
}

// TestMoveUnderWrites moves the manager to w3 and the worker w1 to w4. The worker w2 stays.
func TestMoveUnderWrites(t *testing.T) {
	tier.Need(t, tier.E2E)
	v := e2e.NewVolumeRig(t, lab.Options{Managers: 1, Workers: 4})
	for _, spare := range []string{"w3", "w4"} {
		v.Leave(spare)
		v.Succeed("m1", "docker node rm --force "+spare)
	}
	to := v.Node("w3").Address.String()
	retire := startWriters(v, to, "m1", "w1", "w2")
	kit := filepath.Join(v.Dir, "kit.txt")
	v.Must("kit", "create", "--identity", v.Identity(), "--out", kit)
	out := v.Must(retire...)

	moves := map[string]string{"m1": "w3", "w1": "w4", "w2": "w2"}
	rows := func(old, node string) string { return v.Read(filepath.Join(v.VolumeDir(node, "on-"+old), "rows")) }
	acked := map[string]string{}
	for old := range moves {
		if acked[old] = rows(old, old); !strings.HasSuffix(acked[old], "last\n") {
			t.Errorf("the writer on %s has not stopped", old)
		}
	}
	flags := printedCommand(strings.ReplaceAll(out, "KITFILE", kit), "swarmdr recover plan ")
	flags = append(flags, "--no-setup", "--worker", "w1="+v.Node("w4").DockerHost())
	run := e2e.RecoverRun(v.Plan("w3", flags).Token, flags)
	if out, stderr, code := v.Try("w3", run...); code != 8 || !strings.Contains(out, "swarmdr recover worker --managers") {
		t.Fatalf("the run must ask to redirect w2, but exits with code %d:\n%s%s", code, stderr, out)
	}
	v.On("w2", "recover", "worker", "--managers", to)
	v.On("w3", run...)
	for old, now := range moves {
		v.WaitFor("new rows on "+now, func() bool { return len(rows(old, now)) > len(acked[old]) })
		if !strings.HasPrefix(rows(old, now), acked[old]) {
			t.Errorf("%s lacks rows that %s has written", now, old)
		}
		t.Logf("compared %d rows of %s with those on %s", strings.Count(acked[old], "\n"), old, now)
		if spec := v.Succeed("w3", "docker service inspect --format '{{json .Spec}}' on-"+old); strings.Contains(spec, "swarmdr.data.") {
			t.Errorf("a service is still held: %s", spec)
		}
	}
}

// TestMoveOntoCopies moves the manager to w2, which has an exact copy of its volume. The worker w1 moves to w3, which has an older copy.
func TestMoveOntoCopies(t *testing.T) {
	tier.Need(t, tier.E2E)
	t.Parallel()
	t.Run("remedy", func(t *testing.T) { testMoveOntoCopies(t, false) })
	t.Run("keep-old", func(t *testing.T) { testMoveOntoCopies(t, true) })
}

func testMoveOntoCopies(t *testing.T, keepOld bool) {
	v := e2e.NewVolumeRig(t, lab.Options{Managers: 1, Workers: 3})
	for _, spare := range []string{"w2", "w3"} {
		v.Leave(spare)
		v.Succeed("m1", "docker node rm --force "+spare)
	}
	retire := startWriters(v, v.Node("w2").Address.String(), "m1", "w1")
	kit := filepath.Join(v.Dir, "kit.txt")
	v.Must("kit", "create", "--identity", v.Identity(), "--out", kit)
	rows := func(old, node string) string { return v.Read(filepath.Join(v.VolumeDir(node, "on-"+old), "rows")) }
	copyVolume := func(old, now string) {
		v.Succeed(now, fmt.Sprintf("docker volume create on-%s && cp -a %s/. %s", old, v.VolumeDir(old, "on-"+old), v.VolumeDir(now, "on-"+old)))
	}
	copyVolume("w1", "w3")
	older := rows("w1", "w3")
	out := v.Must(retire...)
	copyVolume("m1", "w2")

	flags := printedCommand(strings.ReplaceAll(out, "KITFILE", kit), "swarmdr recover plan ")
	flags = append(flags, "--no-setup", "--worker", "w1="+v.Node("w3").DockerHost())
	if keepOld {
		flags = append(flags, "--keep-old")
	}
	t.Log(v.On("w2", append([]string{"recover", "plan"}, flags...)...))
	run := "swarmdr " + strings.Join(e2e.RecoverRun(v.Plan("w2", flags).Token, flags), " ")
	if !keepOld {
		out, code := v.Shell("w2", run)
		if code != 8 || !strings.Contains(out, "on-w1 has other files") || strings.Contains(out, "on-m1 has other files") || rows("w1", "w3") != older {
			t.Fatalf("the run must report only the older copy, and leave it alone; it exits with code %d", code)
		}
		v.Agents().StartAgent("w3")
		remedy := strings.Replace(regexp.MustCompile("swarmdr volume restore [^`]*").FindString(out), "FILE", kit, 1)
		out, _ = v.Shell("w2", remedy+" 2>&1")
		v.Succeed("w2", remedy+regexp.MustCompile(` --confirm [\w-]+`).FindString(out))
	}
	v.Succeed("w2", run)
	for old, now := range map[string]string{"m1": "w2", "w1": "w3"} {
		v.WaitFor("new rows on "+now, func() bool { return len(rows(old, now)) > len(rows(old, old)) })
		if !strings.HasPrefix(rows(old, now), rows(old, old)) {
			t.Errorf("%s lacks rows that %s has written", now, old)
		}
	}
	for node, want := range map[string]string{"w2": "", "w3": older} {
		if got := v.Succeed(node, "find "+v.Node(node).DataRoot()+"/volumes -path '*swarmdr-old*/rows' -exec cat {} +"); got != want {
			t.Errorf("the renamed copy on %s has %q, want %q", node, got, want)
		}
	}
}

// TestRetirementStartsWritersAgain has a suspect last backup. Then it kills a retirement, resumes it and undoes it.
func TestRetirementStartsWritersAgain(t *testing.T) {
	tier.Need(t, tier.E2E)
	v := e2e.NewVolumeRig(t, lab.Options{Managers: 1, Workers: 1, Autolock: true})
	retire := startWriters(v, "10.99.0.200", "w1")
	large := filepath.Join(v.VolumeDir("w1", "on-w1"), "large")
	v.Write(large, strings.Repeat("x", 1<<20))
	failAt := func(step int, disturb func(*os.Process) error) string {
		said, err := v.RunWatching("m1", retire, func(line string, p *os.Process) {
			if strings.Contains(line, fmt.Sprintf("[%d/5]", step)) {
				v.Check(disturb(p))
			}
		})
		if err == nil {
			t.Fatalf("the manager was retired:\n%s", said)
		}
		t.Log(said)
		return said
	}

	if said := failAt(2, func(*os.Process) error { return os.Remove(large) }); !strings.Contains(said, "the backup is suspect") {
		t.Error("the retirement does not report the suspect backup")
	}
	v.WantReleased("on-w1", "w1")
	v.Must("volume", "backup", "on-w1", "--accept")

	failAt(4, (*os.Process).Kill)
	if out := v.Must("recover", "retire"); !strings.Contains(out, "This retirement is not finished. To undo it") {
		t.Errorf("the command does not show how to go on:\n%s", out)
	}
	out := v.Must(retire...)
	v.Must(printedCommand(out, "until the new host runs the swarm: swarmdr ")...)
	v.WantReleased("on-w1", "w1")
}
