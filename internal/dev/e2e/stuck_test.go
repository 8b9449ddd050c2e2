package e2e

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
	flags := f.recoverFlags(swarmCase{method: "rebuild"}, others)
	run := append([]string{"recover", "run", "--confirm", f.plan(survivor, flags).Token}, flags...)
	b := f.begin(survivor, run...)

	f.loseAnswer(others[0], others[1])
	f.strand(b, survivor, others[0], others[1])
	f.waitFor(others[0]+" leads", func() bool { return f.hasLeader(others[0]) })
	f.waitFor(others[1]+" does not find whom to answer", func() bool {
		return strings.Contains(f.daemonLog(others[1]), "failed to find longest active peer")
	})
	f.filter(others[1], "-F")
	f.start(survivor)
	f.wantStuck(others[0], others[1])
	ids := f.nodeIDs(others[1])

	out, said, code := f.try(survivor, run...)
	if code != 0 || !strings.Contains(out, "finished") || !strings.Contains(said, others[1]+" joined while the leader was lost") {
		f.Fatalf("exit %d\n%s%s", code, out, said)
	}
	f.wantSame(survivor, acked)
	f.wantNodeIDs(ids)
	f.wantNoProofs(survivor)
}

// largeAndLost returns a swarm with a config of 400 kB, in which only one manager still has its log.
func largeAndLost(t *testing.T) (f *fixture, survivor string, others, acked []string) {
	f = newFixture(t, lab.Options{Managers: 3, Dockerd: labtest.Engines(t)[0]})
	survivor = f.leader()
	others = f.others(survivor)
	_, err := f.client(survivor).ConfigCreate(t.Context(), client.ConfigCreateOptions{Spec: swarm.ConfigSpec{
		Annotations: swarm.Annotations{Name: "large"}, Data: bytes.Repeat([]byte("x"), 400<<10),
	}})
	f.check(err)
	acked = f.secrets(survivor, "acked", 3)
	f.kill(survivor)
	f.destroy(others...)
	f.start(append(others, survivor)...)
	return f, survivor, others, acked
}

// loseAnswer resets the connections from last to leader as soon as leader sends a large message, which
// can only be a raft snapshot.
func (f *fixture) loseAnswer(leader, last string) {
	f.Helper()
	address := f.node(leader).Address.String()
	f.filter(last, "-I", "INPUT", "-s", address, "-p", "tcp", "--dport", "2377",
		"-m", "connbytes", "--connbytes", "100000:", "--connbytes-dir", "original", "--connbytes-mode", "bytes",
		"-m", "recent", "--name", "snapshot", "--set", "--rsource")
	f.filter(last, "-I", "OUTPUT", "-d", address, "-p", "tcp", "--dport", "2377",
		"-m", "recent", "--name", "snapshot", "--rcheck", "--rdest", "-j", "REJECT", "--reject-with", "tcp-reset")
}

// strand kills the survivor just as it has admitted last. It blocks the survivor's connection back to
// last until last waits for its vote. It delays the commit of that vote by suspending other, which the
// quorum needs. After the commit, only the response to the join request gets from the survivor to
// last.
func (f *fixture) strand(b *running, survivor, other, last string) {
	f.Helper()
	address := f.node(last).Address.String()
	calls := []string{"OUTPUT", "-d", address, "-p", "tcp", "--dport", "2377", "-j", "DROP"}
	isCalled := []string{"INPUT", "-s", address, "-p", "tcp", "--syn", "--dport", "2377", "-j", "DROP"}

	f.waitFor(other+" joins", func() bool { return strings.Contains(b.said.String(), "] join "+other+" again") })
	f.filter(survivor, append([]string{"-I"}, calls...)...)
	f.waitFor("the survivor calls "+last+" back", func() bool { return f.dropped(survivor) })
	f.signal(syscall.SIGSTOP, other)
	f.Cleanup(func() { f.signal(syscall.SIGCONT, other) })
	f.filter(survivor, append([]string{"-D"}, calls...)...)
	f.soon("the vote of "+last+" is written", func() bool { return f.isMember(survivor, address) })
	f.filter(survivor, append([]string{"-I"}, calls...)...)
	f.filter(survivor, append([]string{"-I"}, isCalled...)...)
	f.signal(syscall.SIGCONT, other)
	f.soon(last+" is let in", func() bool {
		found, err := filepath.Glob(filepath.Join(f.node(last).SwarmDir(), "raft/wal-v3-encrypted/*.wal"))
		return err == nil && len(found) > 0
	})
	f.kill(survivor)
	b.killed() // its host died
	f.filter(survivor, "-F")
}

// dropped reports whether the first rule of OUTPUT has dropped a packet.
func (f *fixture) dropped(node string) bool {
	f.Helper()
	out, err := f.node(node).Command(f.Context(), "iptables", "-w", "-nvxL", "OUTPUT", "1").Output()
	f.check(err)
	packets := strings.Fields(string(out))
	return len(packets) > 0 && packets[0] != "0"
}

// isMember reports whether the log of a node without autolock has a member at that address, committed
// or not.
func (f *fixture) isMember(node, address string) bool {
	p, err := snapshot.VerifyDir(os.DirFS(f.node(node).SwarmDir()), unlock.Key{})
	return err == nil && slices.ContainsFunc(p.State.Members, func(m raftlog.Member) bool { return m.Addr == address+":2377" })
}

func (f *fixture) daemonLog(node string) string {
	f.Helper()
	log, err := os.ReadFile(f.node(node).LogFile())
	f.check(err)
	return string(log)
}

// wantStuck checks that the leader counts a manager that receives its messages, never responds, and
// has only the raft snapshot.
func (f *fixture) wantStuck(leader, name string) {
	f.Helper()
	lost := func() int {
		return strings.Count(f.daemonLog(name), "ignored message MsgHeartbeatResp to unknown peer")
	}
	began := lost()
	f.waitFor(name+" goes on without an answer", func() bool { return lost() >= began+5 })
	if !slices.ContainsFunc(f.managersOf(leader), func(told string) bool { return strings.HasPrefix(told, name) }) {
		f.Errorf("%s has no vote: %v", name, f.managersOf(leader))
	}
	behind, err := recovery.ReadPosition(f.node(name).SwarmDir())
	f.check(err)
	ahead, err := recovery.ReadPosition(f.node(leader).SwarmDir())
	f.check(err)
	if behind.Index >= ahead.Index {
		f.Errorf("%s has caught up: it ends at %d, and %s at %d", name, behind.Index, leader, ahead.Index)
	}
}
