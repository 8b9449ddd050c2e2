package e2e

import (
	"strings"
	"syscall"
	"time"

	"github.com/moby/moby/client"
)

// oldGossipStays is what Docker Engine 20.10 and 26.1 log if they leave a swarm and keep its gossip running.
const oldGossipStays = "Could not close DB: timeout waiting for leave broadcast"

// LeaveWithOldGossip makes a node leave the swarm, and suspends its dockerd until the announcement has timed out.
// With a single peer, that announcement takes most of the second that dockerd allows.
func (f *Fixture) LeaveWithOldGossip(name string) {
	f.Helper()
	n := f.Node(name)
	c := f.Client(name)
	pid := n.PID() // on a busy machine, the search takes longer than the announcement
	if pid == 0 {
		f.Fatalf("dockerd of %s is not running", name)
	}
	left := make(chan error, 1)
	go func() {
		_, err := c.SwarmLeave(f.Context(), client.SwarmLeaveOptions{Force: true})
		left <- err
	}()
	f.Poll(10*time.Millisecond, "the announcement of "+name, func() bool {
		return strings.Contains(f.Read(n.LogFile()), "/"+n.Address.String()+", left gossip cluster")
	})
	time.Sleep(100 * time.Millisecond) // dockerd starts its timer after that line
	f.Check(syscall.Kill(pid, syscall.SIGSTOP))
	time.Sleep(1200 * time.Millisecond)
	f.Check(syscall.Kill(pid, syscall.SIGCONT))
	f.Check(<-left)
	f.WaitFor("the announcement to time out", func() bool { return strings.Contains(f.Read(n.LogFile()), oldGossipStays) })
}

// RestartOldGossips follows a recovery's advice to restart a manager, but only if the log of that dockerd shows
// Docker's fault, which occurs by chance. swarmdr cannot restart a dockerd that it reaches through a socket.
func (f *Fixture) RestartOldGossips(advice string) (restarted bool) {
	f.Helper()
	for _, name := range f.Managers() {
		isAdvised := strings.Contains(advice, "restart and unlock dockerd on "+name)
		if isAdvised && strings.Contains(f.Read(f.Node(name).LogFile()), oldGossipStays) {
			f.Logf("dockerd of %s has kept its old gossip:\n%s", name, advice)
			f.restartUnlocked(name)
			f.WaitFor(name+" to find the leader", func() bool { return f.HasLeader(name) })
			restarted = true
		}
	}
	return restarted
}
