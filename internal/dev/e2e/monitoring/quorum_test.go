package monitoring_test

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/moby/moby/api/types/swarm"
	"golang.org/x/sys/unix"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/labtest"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
)

// asker is not the leader, because m1 created the swarm.
const asker = "m3"

// TestQuorum checks the quorum of seven managers in three zones: all healthy, three hanging, the
// leader among those, and the quorum lost.
func TestQuorum(t *testing.T) {
	tier.Need(t, tier.E2E)
	e2e.OnSwarms(t, labtest.Engines(t), e2e.AutolockFirst, testQuorum)
}

func testQuorum(t *testing.T, c e2e.SwarmCase) {
	f := e2e.NewFixture(t, c.Lab(7, 1))
	t.Cleanup(func() { f.Signal(syscall.SIGCONT, f.Others("")...) })
	labelZones(f, map[string][]string{"a": {"m1", "m2", "m3"}, "b": {"m4", "m5"}, "c": {"m6", "m7"}})
	t.Run("well", func(t *testing.T) { testQuorumHealthy(f.With(t)) })
	leader := f.Leader()
	others := slices.DeleteFunc(f.Others(leader), func(name string) bool { return name == asker })
	t.Run("three hang", func(t *testing.T) { testQuorumHangs(f.With(t), others[:3]) })
	t.Run("the leader hangs", func(t *testing.T) { testQuorumHangs(f.With(t), []string{leader, others[0], others[1]}) })
	t.Run("port refused", func(t *testing.T) { testPortRefused(f.With(t)) })
	t.Run("watched", func(t *testing.T) { testQuorumWatched(f.With(t)) })
	t.Run("lost", func(t *testing.T) { testQuorumLost(f.With(t)) })
}

func labelZones(f *e2e.Fixture, zones map[string][]string) {
	f.Helper()
	for _, n := range f.Nodes("m1") {
		for zone, names := range zones {
			if slices.Contains(names, n.Description.Hostname) {
				f.UpdateNode("m1", n.ID, func(spec *swarm.NodeSpec) { spec.Labels = map[string]string{"zone": zone} })
			}
		}
	}
}

type seenQuorum struct {
	health.Quorum
	Warnings []string
	Local    health.Local
}

// quorumOf runs the command on the asker.
func quorumOf(f *e2e.Fixture) (seenQuorum, int) {
	f.Helper()
	var q seenQuorum
	out, stderr, code := f.Try(asker, "quorum", "-o", "json")
	if code > 2 {
		f.Fatalf("exit %d\n%s", code, stderr)
	}
	f.Decode(out, &q)
	f.Logf("%s by the %s: %s", q.Status, q.Source, q.Sentence)
	return q, code
}

func testQuorumHealthy(f *e2e.Fixture) {
	var q seenQuorum
	f.WaitFor("all are reachable", func() bool {
		code := 0
		q, code = quorumOf(f)
		return code == 0
	})
	if q.Source != "api" || q.Voters != 7 || q.Reachable != 7 || q.MayFail != 3 || q.Workers != 1 {
		f.Errorf("%+v", q.Quorum)
	}
	here := q.Local
	if here.Hostname != asker || here.Index == 0 || here.LogBytes == 0 || here.State != "active" || here.FsyncMin == 0 || len(here.Errors) > 0 || here.Autolock != (here.Key == quorum.KeyOpens) {
		f.Errorf("%+v", here)
	}
	for id, p := range here.Peers {
		if p.Reach != "reachable" || len(p.Closed) > 0 {
			f.Errorf("%s: %+v", id, p)
		}
	}
	for _, m := range q.Managers {
		if m.CertificateNotAfter.IsZero() || m.Engine == "" || m.Zone == "" || m.Availability != "active" {
			f.Errorf("%+v", m)
		}
	}
	text := f.On(asker, "quorum")
	for _, words := range []string{"ok: you can lose 3 more managers", "zone a  m", "without it 4 of 7: the quorum stays", "this manager can be stopped safely"} {
		if !strings.Contains(text, words) {
			f.Errorf("no %q in\n%s", words, text)
		}
	}
	f.Logf("\n%s", text)
	if text := f.On(asker, "quorum", "--safe-to-stop"); text != "this manager can be stopped safely\n" {
		f.Errorf("whether it may be stopped:\n%s", text)
	}
}

func testQuorumHangs(f *e2e.Fixture, names []string) {
	f.Signal(syscall.SIGSTOP, names...)
	for range 5 { // dockerd's API lags slightly
		q, code := quorumOf(f)
		want := 2 // until a new leader is elected
		if slices.ContainsFunc(q.Managers, func(m health.Member) bool { return m.Leader }) {
			want = 1
		}
		if code != want || q.Reachable != 4 || !q.HasQuorum || q.MayFail != 0 || q.SafeToStop {
			f.Errorf("exit %d, want %d: %+v", code, want, q.Quorum)
		}
		for _, m := range q.Managers {
			if slices.Contains(names, m.Hostname) == (m.Reach == "reachable") {
				f.Errorf("%s is %s", m.Hostname, m.Reach)
			}
		}
	}
	text, _, _ := f.Try(asker, "quorum")
	if !strings.Contains(text, "with the current failures, losing zone a would lose the quorum") {
		f.Errorf("of zones\n%s", text)
	}
	if text, _, code := f.Try(asker, "quorum", "--safe-to-stop"); code != 2 || !strings.Contains(text, "this manager cannot be stopped safely: ") {
		f.Errorf("whether it may be stopped: exit %d\n%s", code, text)
	}
	f.Signal(syscall.SIGCONT, names...)
	f.WaitFor("all are back", func() bool {
		_, code := quorumOf(f)
		return code == 0
	})
}

// testPortRefused has a firewall refuse what overlay networks send to a manager.
func testPortRefused(f *e2e.Fixture) {
	const told = "port 4789/udp of m5 is closed to " + asker
	rule := []string{"INPUT", "-p", "udp", "--dport", "4789", "-j", "REJECT"}
	f.Filter("m5", append([]string{"-I"}, rule...)...)
	f.WaitFor(told, func() bool {
		text, _, code := f.Try(asker, "quorum")
		return code == 1 && strings.Contains(text, told)
	})
	f.Filter("m5", append([]string{"-D"}, rule...)...)
	f.WaitFor("all is well", func() bool {
		_, code := quorumOf(f)
		return code == 0
	})
}

// testQuorumLost covers the time from when the survivors still report a leader until the API stops
// responding.
func testQuorumLost(f *e2e.Fixture) {
	f.Kill("m4", "m5", "m6", "m7")
	f.Poll(time.Second, "the API does not tell any more", func() bool {
		q, code := quorumOf(f)
		if code != 2 || q.Reachable != 3 || q.Majority != 4 || q.HasQuorum {
			f.Errorf("exit %d: %+v", code, q.Quorum)
		}
		return q.Source == "log"
	})
	q, _ := quorumOf(f)
	if q.Voters != 7 || len(q.Zones) != 3 || q.Local.Index == 0 {
		f.Errorf("%+v", q.Quorum)
	}
	out, _, code := f.Try(asker, "quorum", "-o", "nagios")
	want := "QUORUM CRITICAL - this manager cannot reach a quorum (7 managers, 3 reachable, 4 needed); 4 managers unreachable"
	if code != 2 || !strings.HasPrefix(out, want) || strings.Count(out, "\n") != 1 || !strings.Contains(out, "| may_fail=0;1:;;0;3 reachable=3;7:;4:;0;7 ") {
		f.Errorf("exit %d\n%s", code, out)
	}
	f.Log(fmt.Sprint(out))
}

// testQuorumWatched checks the output on a terminal.
func testQuorumWatched(f *e2e.Fixture) {
	for _, key := range []byte{'q', 3} {
		t := e2e.OpenTerminal(f.T)
		before, err := unix.IoctlGetTermios(int(t.Tty.Fd()), unix.TCGETS)
		f.Check(err)
		cmd := f.Command(asker, "quorum", "--watch", "--every", "300ms")
		cmd.Stdin, cmd.Stdout, cmd.Stderr = t.Tty, t.Tty, t.Tty
		f.Check(cmd.Start())
		f.WaitFor("some looks are drawn", func() bool { return strings.Count(t.Written(), "\x1b[H") > 3 })
		for _, words := range []string{"q to quit", "ok: you can lose 3 more managers", "m7", "zone c", "this manager can be stopped safely"} {
			f.WaitFor(words+" is on the screen", func() bool { return strings.Contains(text(t), words) })
		}
		f.Logf("\n%s", text(t))
		f.Check(press(t, key))
		if err := cmd.Wait(); err != nil {
			f.Errorf("key %d: %v", key, err)
		}
		after, err := unix.IoctlGetTermios(int(t.Tty.Fd()), unix.TCGETS)
		f.Check(err)
		if *before != *after {
			f.Errorf("the terminal is left as %+v, was %+v", after, before)
		}
		f.WaitFor("the first screen is back", func() bool { return strings.HasSuffix(t.Written(), "\x1b[?25h\x1b[?1049l") })
		if len(t.Screen.Mistakes) > 0 {
			f.Errorf("mistakes: %q", t.Screen.Mistakes)
		}
	}
	piped, code := watchPiped(f, asker, "quorum", "--watch")
	if strings.Count(piped, "\n") != 1 || !strings.Contains(piped, "Z ok: you can lose 3 more managers") || strings.Contains(piped, "\x1b") || code != 0 {
		f.Errorf("exit %d\n%q", code, piped)
	}
}

// watchPiped returns the command's output to a pipe. It interrupts the command three seconds after the
// first line.
func watchPiped(f *e2e.Fixture, node string, args ...string) (stdout string, code int) {
	f.Helper()
	cmd := f.Command(node, args...)
	pipe, err := cmd.StdoutPipe()
	f.Check(err)
	f.Check(cmd.Start())
	lines := bufio.NewReader(pipe)
	first, err := lines.ReadString('\n')
	time.AfterFunc(3*time.Second, func() { _ = cmd.Process.Signal(os.Interrupt) })
	rest, err2 := io.ReadAll(lines)
	f.Check(errors.Join(err, err2))
	if err := cmd.Wait(); err != nil && cmd.ProcessState == nil {
		f.Fatal(err)
	}
	return first + string(rest), cmd.ProcessState.ExitCode()
}
