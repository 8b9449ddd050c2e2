package keys_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// keyRig is a fixture that keeps the output of commands and the command lines of all
// programs that they start, to look for keys in them at the end.
type keyRig struct {
	*e2e.Fixture
	said, commandLines *strings.Builder
	keys               map[string]bool // all texts of keys that the swarm ever had
}

func (k keyRig) with(t *testing.T) keyRig {
	k.Fixture = k.Fixture.With(t)
	return k
}

// key runs `swarmdr key` on m1, expects this exit code, and returns stdout and stderr.
func (k keyRig) key(code int, args ...string) string {
	k.Helper()
	begin := time.Now()
	out, stderr, got := k.traced(append([]string{"-v", "key"}, args...)...)
	k.said.WriteString(out + stderr)
	if got != code {
		k.Fatalf("swarmdr key %s: exit %d, want %d\n%s%s", strings.Join(args, " "), got, code, out, stderr)
	}
	k.Logf("swarmdr key %s: exit %d after %.1f s\n%s%s", strings.Join(args, " "), got, time.Since(begin).Seconds(), out, stderr)
	return out + stderr
}

func (k keyRig) wantPrinted(text string, lines ...string) {
	k.Helper()
	flat := strings.Join(strings.Fields(text), " ")
	for _, line := range lines {
		if !strings.Contains(flat, line) {
			k.Errorf("it did not say %q:\n%s", line, text)
		}
	}
}

// readKey reads a key file, and adds the key to those that must not leak.
func (k keyRig) readKey(path string) unlock.Key {
	k.Helper()
	data, err := os.ReadFile(path)
	k.Check(err)
	key, err := unlock.ParseKey(string(data))
	k.Check(err)
	k.keys[key.Reveal()] = true
	return key
}

// opens reports whether the key decrypts a manager's node key.
func (k keyRig) opens(name string, key unlock.Key) bool {
	k.Helper()
	file, err := os.ReadFile(filepath.Join(k.Node(name).SwarmDir(), "certificates/swarm-node.key"))
	k.Check(err)
	n, err := unlock.OpenNodeKey(file, key)
	return err == nil && n.Locked()
}

func (k keyRig) wantOpens(name string, key, not unlock.Key) {
	k.Helper()
	if !k.opens(name, key) || k.opens(name, not) {
		k.Errorf("%s: opened by the one key %v, by the other %v", name, k.opens(name, key), k.opens(name, not))
	}
}

func (k keyRig) states() string {
	var states []string
	for _, s := range k.Lab.List(k.Context()) {
		states = append(states, s.State)
	}
	return strings.Join(states, " ")
}

func (k keyRig) wantStates(want string) {
	k.Helper()
	k.WaitFor("the managers are "+want, func() bool { return k.states() == want })
}

func (k keyRig) stateDir(name string) string { return filepath.Join(k.Node(name).Dir(), "swarmdr") }

// TestKeys has three autolocked managers, and each subtest builds on the previous one. No key may
// appear in any output, log, command line or state file.
func TestKeys(t *testing.T) {
	e2e.OnSwarms(t, e2e.InstalledFirst(t), e2e.AutolockOnly, testKeys)
}

func testKeys(t *testing.T, c e2e.SwarmCase) {
	if _, err := exec.LookPath("strace"); err != nil {
		tier.Missing(t, "strace")
	}
	k := keyRig{
		e2e.NewFixture(t, c.Lab(3, 0)), &strings.Builder{}, &strings.Builder{}, map[string]bool{},
	}
	first := k.readKey(k.Lab.UnlockKeyFile())
	for _, part := range []struct {
		name string
		test func(keyRig, unlock.Key)
	}{
		{"unlock", keyRig.testUnlock},
		{"rotate", keyRig.testRotate},
		{"rotate while one is down", keyRig.testRotateMissed},
		{"rotate with all node keys at hand", keyRig.testRotateLab},
		{"rotate and be killed", keyRig.testRotateKilled},
		{"quorum lost", keyRig.testUnlockHangs},
	} {
		if !t.Run(part.name, func(t *testing.T) { part.test(k.with(t), first) }) {
			break
		}
	}
	k.wantNoKey("what the commands said", k.said.String())
	k.wantNoKey("a command line", k.commandLines.String())
	for _, name := range []string{"m1", "m2", "m3"} {
		for path, content := range treeOf(t, k.stateDir(name)) {
			k.wantNoKey(path, content)
		}
	}
}

func (k keyRig) wantNoKey(where, text string) {
	k.Helper()
	for key := range k.keys {
		if strings.Contains(text, strings.TrimPrefix(key, "SWMKEY-1-")) {
			k.Errorf("a key is in %s", where)
		}
	}
	if len(k.keys) < 2 || text == "" {
		k.Errorf("%s: %d keys looked for in %d bytes", where, len(k.keys), len(text))
	}
}

func treeOf(t *testing.T, dir string) map[string]string {
	t.Helper()
	files := map[string]string{}
	names, err := filepath.Glob(dir + "/*")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range names {
		if data, err := os.ReadFile(name); err == nil && len(data) > 0 {
			files[name] = string(data)
		}
	}
	return files
}

// traced runs swarmdr on m1 under strace, which records the arguments of every program
// that it starts, however briefly that runs.
func (k keyRig) traced(args ...string) (stdout, stderr string, code int) {
	k.Helper()
	trace := filepath.Join(k.TempDir(), "trace")
	strace := []string{"-f", "--seccomp-bpf", "-qq", "-s", "131072", "-e", "trace=execve,execveat", "-e", "signal=none", "-o", trace, e2e.Exe}
	cmd := k.Node("m1").Command(k.Context(), "strace", append(strace, args...)...)
	var out, errs strings.Builder
	cmd.Stdout, cmd.Stderr = &out, &errs
	if err := cmd.Run(); cmd.ProcessState == nil {
		k.Fatal(err)
	}
	lines := k.Read(trace)
	if !strings.Contains(lines, `"`+strings.Join(args, `", "`)+`"]`) {
		k.Fatalf("the trace lacks the command itself:\n%s%s", lines, &errs)
	}
	k.commandLines.WriteString(lines)
	return out.String(), errs.String(), cmd.ProcessState.ExitCode()
}

func (k keyRig) testUnlock(unlock.Key) {
	k.AwaitLogs()
	k.Kill("m1", "m2", "m3")
	k.Start("m1", "m2", "m3")
	k.wantStates("locked locked locked")
	wrong := filepath.Join(k.Dir, "wrong.key")
	k.Write(wrong, "SWMKEY-1-"+strings.Repeat("A", 43)+"\n")
	said := k.key(4, "unlock", "--lab", k.Lab.Dir(), "--unlock-key-file", wrong)
	k.wantPrinted(said, "m1 wrong key", "m3 wrong key", "could not unlock 3 of 3 managers", "hint: the key may have been rotated")
	k.wantPrinted(k.key(4, "escrow", "-r", k.Recipient, "--out", filepath.Join(k.Dir, "none.age")), "needs to be unlocked", "hint: `swarmdr key unlock`")

	said = k.key(0, append([]string{"unlock"}, k.ManagerFlags([]string{"m2", "m3"})...)...)
	k.wantPrinted(said, "m1 unlocked", "m2 unlocked", "m3 unlocked")
	k.wantStates("active active active")
	k.wantPrinted(k.key(0, "unlock", "--lab", k.Lab.Dir()), "m1 was not locked", "m2 was not locked", "m3 was not locked")
}

func (k keyRig) testRotate(first unlock.Key) {
	k.wantPrinted(k.key(0, "check"), "m1/data/swarm: current", "result this is the swarm's current unlock key")
	out := filepath.Join(k.Dir, "second.key")
	k.AwaitReachable(3)
	said := k.key(0, "rotate", "-r", k.Recipient, "--out", out)
	k.wantPrinted(said, "m1 yes", "m2 not verified", "m3 not verified", "still contains the old key")
	second := k.readKey(out)
	k.wantOpens("m1", second, first)
	for _, name := range []string{"m2", "m3"} {
		k.WaitFor("what was not verified is so on "+name, func() bool { return k.opens(name, second) && !k.opens(name, first) })
	}
	k.wantEscrows(first, second)
	k.wantPrinted(k.key(4, "check"), "m1/data/swarm: wrong", "rotated", "needs "+second.Fingerprint())
	k.wantPrinted(k.key(0, "check", "--unlock-key-file", out), "m1/data/swarm: current")

	k.wantPrinted(k.key(3, "rotate", "-r", k.Recipient), "rotated just now", "hint: the rotation is complete. Use --again")
	k.wantOpens("m1", second, first)
	k.Write(k.Lab.UnlockKeyFile(), second.Reveal()+"\n")
}

// wantEscrows checks that m1's state directory has an escrow of each key, that age decrypts it, and
// that the history names both.
func (k keyRig) wantEscrows(keys ...unlock.Key) {
	k.Helper()
	history, err := os.ReadFile(filepath.Join(k.stateDir("m1"), "unlock-keys.json"))
	k.Check(err)
	for _, key := range keys {
		k.wantPrinted(string(history), key.Fingerprint())
		path := filepath.Join(k.stateDir("m1"), "unlock-key-"+key.Fingerprint()[7:19]+".age")
		k.wantPrinted(string(history), path)
		if got := k.MustRun(exec.Command("age", "-d", "-i", k.Identity(), path)); got != key.Reveal()+"\n" {
			k.Errorf("%s does not hold its key", path)
		}
		if got, _, code := k.traced("key", "open", "-i", k.Identity(), path); code != 0 || got != key.Reveal()+"\n" {
			k.Errorf("key open of %s: another key", path)
		}
	}
}

// testRotateMissed: m3 is down during a rotation, and needs the previous key once.
func (k keyRig) testRotateMissed(unlock.Key) {
	tier.Need(k, tier.E2E)
	second := k.readKey(k.Lab.UnlockKeyFile())
	k.Check(k.Lab.Stop(k.Context(), 10*time.Second, "m3"))
	k.AwaitReachable(2) // m3 is unreachable, and is no longer the leader
	rotate := append([]string{"rotate", "--again", "--replace-key-file"}, k.ManagerFlags([]string{"m2", "m3"})...)
	k.wantPrinted(k.key(3, rotate...), "not all managers are reachable: m3", "hint: start those managers")
	if !k.opens("m1", second) {
		k.Fatal("a rotation that was refused was done")
	}
	said := k.key(0, append(rotate, "--allow-missed")...)
	k.wantPrinted(said, "m1 yes", "m2 yes", "m3 no: it is unreachable and needs the old key", "Copy the new file to each manager")
	third := k.readKey(k.Lab.UnlockKeyFile())
	kept := k.Lab.UnlockKeyFile() + "." + second.Fingerprint()[7:19]
	if !k.readKey(kept).Equal(second) {
		k.Errorf("%s does not hold the key of before", kept)
	}
	k.wantOpens("m2", third, second)
	k.wantOpens("m3", second, third)

	dir := k.Node("m3").SwarmDir()
	k.wantPrinted(k.key(3, "check", "--dir", dir, "--unlock-key-file", kept), "m3/data/swarm: older", "swarm "+third.Fingerprint())
	k.wantPrinted(k.key(4, "check", "--dir", dir), "m3/data/swarm: wrong", "result this is the swarm's current key, but the source is locked with another key", "needs "+second.Fingerprint())

	k.Start("m3")
	k.wantStates("active active locked")
	k.wantPrinted(k.key(4, "unlock", "--lab", k.Lab.Dir()), "m1 was not locked", "m3 wrong key", "could not unlock 1 of 3 managers")
	k.wantPrinted(k.key(0, "unlock", "--lab", k.Lab.Dir(), "--unlock-key-file", kept), "m3 unlocked")
	k.WaitFor("m3 takes the key that it missed", func() bool { return k.opens("m3", third) })
	k.wantPrinted(k.key(0, "check", "--dir", dir), "m3/data/swarm: current")
}

func (k keyRig) testRotateLab(unlock.Key) {
	tier.Need(k, tier.E2E)
	third := k.readKey(k.Lab.UnlockKeyFile())
	k.AwaitReachable(3)
	said := k.key(0, "rotate", "--again", "--replace-key-file", "--lab", k.Lab.Dir(), "-o", "json")
	if n := strings.Count(said, `"state": "proven"`); n != 3 {
		k.Errorf("%d managers verified that they have the key, want 3", n)
	}
	fourth := k.readKey(k.Lab.UnlockKeyFile())
	for _, name := range []string{"m1", "m2", "m3"} {
		k.wantOpens(name, fourth, third)
	}
	sealed := filepath.Join(k.Dir, "fourth.age")
	k.wantPrinted(k.key(0, "escrow", "-r", k.Recipient, "--out", sealed), fourth.Fingerprint(), "the swarm's current unlock key")
	if got := k.MustRun(exec.Command("age", "-d", "-i", k.Identity(), sealed)); got != fourth.Reveal()+"\n" {
		k.Error("the escrow holds another key")
	}
}

// testRotateKilled kills rotations at times from before their start to after their end. After the next
// run, every key that the swarm ever had must have an escrow.
func (k keyRig) testRotateKilled(unlock.Key) {
	tier.Need(k, tier.E2E)
	rotate := []string{"rotate", "--again", "-r", k.Recipient, "--lab", k.Lab.Dir()}
	finished := 0
	for after := 30 * time.Millisecond; after < 300*time.Millisecond; after += 15 * time.Millisecond {
		before := k.swarmKey()
		cmd := k.Command("m1", append([]string{"key"}, rotate...)...)
		k.Check(cmd.Start())
		time.Sleep(after)
		cmd.Process.Kill()
		if cmd.Wait() == nil {
			break // the rotation finished before the kill
		}
		between := k.swarmKey()
		if said := k.key(0, rotate...); strings.Contains(said, "was rotated by an interrupted run") {
			finished++
			// between is the previous key if dockerd was still rotating.
			if !between.Equal(before) && !k.swarmKey().Equal(between) {
				k.Errorf("killed after %s: it was rotated once more", after)
			}
		}
		k.wantEscrows(before, between, k.swarmKey())
	}
	k.Logf("%d runs finished a rotation that was cut off", finished)
	k.Write(k.Lab.UnlockKeyFile(), k.swarmKey().Reveal()+"\n")
}

// swarmKey asks dockerd for the unlock key.
func (k keyRig) swarmKey() unlock.Key {
	k.Helper()
	r, err := k.Client("m1").SwarmGetUnlockKey(k.Context())
	k.Check(err)
	key, err := unlock.ParseKey(r.Key)
	k.Check(err)
	k.keys[r.Key] = true
	return key
}

// testUnlockHangs: without a quorum dockerd never responds, so the command must time out.
func (k keyRig) testUnlockHangs(unlock.Key) {
	tier.Need(k, tier.E2E)
	k.Kill("m1", "m2", "m3")
	k.Start("m1")
	k.wantStates("locked down down")
	begin := time.Now()
	said := k.key(1, "unlock", "--timeout", "3s")
	if took := time.Since(begin); took < 3*time.Second || took >= time.Minute { // the default timeout
		k.Errorf("it took %s with a limit of 3 s", took)
	}
	k.wantPrinted(said, "m1 timed out", "could not unlock 1 of 1 manager:", "hint: the quorum may be lost. Check `swarmdr quorum`")
	// From now on dockerd takes 20 s to report its own state.
	said = k.key(1, append([]string{"unlock", "--timeout", "2s"}, k.ManagerFlags([]string{"m2"})...)...)
	k.wantPrinted(said, "this manager timed out", "m2 failed", "could not unlock 2 of 2 managers", "hint: the quorum may be lost")
}
