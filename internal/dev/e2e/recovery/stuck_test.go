package recovery_test

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/moby/moby/api/types/swarm"
	"github.com/moby/moby/client"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/labtest"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// TestStuckVoter creates a voter that never participates in raft. The survivor crashes right after it
// admits the last manager. The new leader sends a raft snapshot from before its own time, and the
// response is lost. The voter stays stuck after the survivor and the network are restored, although
// Docker 26.1.5 reports it as active. The recovery, which crashed with its host, resumes, removes the
// voter and rejoins it.
func TestStuckVoter(t *testing.T) {
	tier.Need(t, tier.Matrix)
	f, survivor, others, acked := largeAndLost(t)
	flags := f.RecoverFlags(e2e.SwarmCase{Method: "rebuild"}, others)
	run := append([]string{"recover", "run", "--confirm", f.Plan(survivor, flags).Token}, flags...)
	b := f.Begin(survivor, run...)

	loseAnswer(f, others[0], others[1])
	strand(f, b, survivor, others[0], others[1])
	f.WaitFor(others[0]+" leads", func() bool { return f.HasLeader(others[0]) })
	f.WaitFor(others[1]+" does not find whom to answer", func() bool {
		return strings.Contains(daemonLog(f, others[1]), "failed to find longest active peer")
	})
	f.Filter(others[1], "-F")
	f.Start(survivor)
	wantStuck(f, others[0], others[1])
	ids := nodeIDs(f, others[1])

	out, said, code := f.Try(survivor, run...)
	if code != 0 || !strings.Contains(out, "finished") || !strings.Contains(said, others[1]+" joined while the leader was lost") {
		f.Fatalf("exit %d\n%s%s", code, out, said)
	}
	f.WantSame(survivor, acked)
	wantNodeIDs(f, ids)
	wantNoProofs(f, survivor)
}

// largeAndLost returns a swarm with a config of 400 kB, in which only one manager still has its log.
func largeAndLost(t *testing.T) (f *e2e.Fixture, survivor string, others, acked []string) {
	f = e2e.NewFixture(t, lab.Options{Managers: 3, Dockerd: labtest.Engines(t)[0]})
	survivor = f.Leader()
	others = f.Others(survivor)
	_, err := f.Client(survivor).ConfigCreate(t.Context(), client.ConfigCreateOptions{Spec: swarm.ConfigSpec{
		Annotations: swarm.Annotations{Name: "large"}, Data: bytes.Repeat([]byte("x"), 400<<10),
	}})
	f.Check(err)
	acked = f.Secrets(survivor, "acked", 3)
	f.Kill(survivor)
	f.Destroy(others...)
	f.Start(append(others, survivor)...)
	return f, survivor, others, acked
}

// loseAnswer resets the connections from last to leader as soon as leader sends a large message, which
// can only be a raft snapshot.
func loseAnswer(f *e2e.Fixture, leader, last string) {
	f.Helper()
	address := f.Node(leader).Address.String()
	f.Filter(last, "-I", "INPUT", "-s", address, "-p", "tcp", "--dport", "2377",
		"-m", "connbytes", "--connbytes", "100000:", "--connbytes-dir", "original", "--connbytes-mode", "bytes",
		"-m", "recent", "--name", "snapshot", "--set", "--rsource")
	f.Filter(last, "-I", "OUTPUT", "-d", address, "-p", "tcp", "--dport", "2377",
		"-m", "recent", "--name", "snapshot", "--rcheck", "--rdest", "-j", "REJECT", "--reject-with", "tcp-reset")
}

// strand kills the survivor just as it has admitted last. It blocks the survivor's connection back to
// last until last waits for its vote. It delays the commit of that vote by suspending other, which the
// quorum needs. After the commit, only the response to the join request gets from the survivor to
// last.
func strand(f *e2e.Fixture, b *e2e.Running, survivor, other, last string) {
	f.Helper()
	address := f.Node(last).Address.String()
	calls := []string{"OUTPUT", "-d", address, "-p", "tcp", "--dport", "2377", "-j", "DROP"}
	isCalled := []string{"INPUT", "-s", address, "-p", "tcp", "--syn", "--dport", "2377", "-j", "DROP"}

	f.WaitFor(other+" joins", func() bool { return strings.Contains(b.Said.String(), "] join "+other+" again") })
	f.Filter(survivor, append([]string{"-I"}, calls...)...)
	f.WaitFor("the survivor calls "+last+" back", func() bool { return dropped(f, survivor) })
	f.Signal(syscall.SIGSTOP, other)
	f.Cleanup(func() { f.Signal(syscall.SIGCONT, other) })
	f.Filter(survivor, append([]string{"-D"}, calls...)...)
	f.Soon("the vote of "+last+" is written", func() bool { return isMember(f, survivor, address) })
	f.Filter(survivor, append([]string{"-I"}, calls...)...)
	f.Filter(survivor, append([]string{"-I"}, isCalled...)...)
	f.Signal(syscall.SIGCONT, other)
	f.Soon(last+" is let in", func() bool {
		found, err := filepath.Glob(filepath.Join(f.Node(last).SwarmDir(), "raft/wal-v3-encrypted/*.wal"))
		return err == nil && len(found) > 0
	})
	f.Kill(survivor)
	b.Killed() // its host died
	f.Filter(survivor, "-F")
}

// dropped reports whether the first rule of OUTPUT has dropped a packet.
func dropped(f *e2e.Fixture, node string) bool {
	f.Helper()
	out, err := f.Node(node).Command(f.Context(), "iptables", "-w", "-nvxL", "OUTPUT", "1").Output()
	f.Check(err)
	packets := strings.Fields(string(out))
	return len(packets) > 0 && packets[0] != "0"
}

// isMember reports whether the log of a node without autolock has a member at that address, committed
// or not.
func isMember(f *e2e.Fixture, node, address string) bool {
	p, err := snapshot.VerifyDir(os.DirFS(f.Node(node).SwarmDir()), unlock.Key{})
	return err == nil && slices.ContainsFunc(p.State.Members, func(m raftlog.Member) bool { return m.Addr == address+":2377" })
}

func daemonLog(f *e2e.Fixture, node string) string {
	f.Helper()
	log, err := os.ReadFile(f.Node(node).LogFile())
	f.Check(err)
	return string(log)
}

// wantStuck checks that the leader counts a manager that receives its messages, never responds, and
// has only the raft snapshot.
func wantStuck(f *e2e.Fixture, leader, name string) {
	f.Helper()
	lost := func() int {
		return strings.Count(daemonLog(f, name), "ignored message MsgHeartbeatResp to unknown peer")
	}
	began := lost()
	f.WaitFor(name+" goes on without an answer", func() bool { return lost() >= began+5 })
	if !slices.ContainsFunc(f.ManagersOf(leader), func(told string) bool { return strings.HasPrefix(told, name) }) {
		f.Errorf("%s has no vote: %v", name, f.ManagersOf(leader))
	}
	behind, err := recovery.ReadPosition(f.Node(name).SwarmDir())
	f.Check(err)
	ahead, err := recovery.ReadPosition(f.Node(leader).SwarmDir())
	f.Check(err)
	if behind.Index >= ahead.Index {
		f.Errorf("%s has caught up: it ends at %d, and %s at %d", name, behind.Index, leader, ahead.Index)
	}
}
