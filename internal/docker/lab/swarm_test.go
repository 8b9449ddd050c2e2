package lab_test

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/moby/moby/api/types/swarm"
	"github.com/moby/moby/client"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// Helpers for requests to a lab and for waiting.

func node(t *testing.T, l *lab.Lab, name string) *lab.Node {
	t.Helper()
	n, err := l.Node(name)
	require.NoError(t, err)
	return n
}

func output(t *testing.T, l *lab.Lab, on string, args ...string) string {
	t.Helper()
	cmd := node(t, l, on).Command(t.Context(), args[0], args[1:]...)
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("run %q on %s: %v\n%s", args, on, err, stderr.String())
	}
	return string(out)
}

func connect(t *testing.T, l *lab.Lab, name string) *client.Client {
	t.Helper()
	c, err := node(t, l, name).Client()
	require.NoError(t, err)
	t.Cleanup(func() { _ = c.Close() })
	return c
}

func unlockKey(t *testing.T, l *lab.Lab) string {
	t.Helper()
	data, err := os.ReadFile(l.UnlockKeyFile())
	require.NoError(t, err)
	return strings.TrimSpace(string(data))
}

// listed repeats List until m1 answers within its timeout.
func listed(t *testing.T, l *lab.Lab) (all []lab.Status) {
	t.Helper()
	require.Until(t, "m1 is listed as active", func() bool {
		all = l.List(t.Context())
		return len(all) > 0 && all[0].State == "active"
	})
	return all
}

// unlock expects a locked node, and returns when it is a reachable manager.
func unlock(t *testing.T, l *lab.Lab, name string) {
	t.Helper()
	c := connect(t, l, name)
	require.Until(t, name+" is locked", func() bool { return localState(t, c) == swarm.LocalNodeStateLocked })
	_, err := c.SwarmUnlock(t.Context(), client.SwarmUnlockOptions{Key: unlockKey(t, l)})
	require.NoError(t, err)
	require.Until(t, name+" is back", func() bool { return reachability(t, l, name) == swarm.ReachabilityReachable })
}

func localState(t *testing.T, c *client.Client) swarm.LocalNodeState {
	t.Helper()
	info, err := c.Info(t.Context(), client.InfoOptions{})
	if err != nil {
		return swarm.LocalNodeStateError
	}
	return info.Info.Swarm.LocalNodeState
}

// reachability returns a manager's reachability according to m1, if the manager
// is Ready.
func reachability(t *testing.T, l *lab.Lab, name string) swarm.Reachability {
	t.Helper()
	list, err := connect(t, l, "m1").NodeList(t.Context(), client.NodeListOptions{})
	if err != nil {
		return swarm.ReachabilityUnknown
	}
	for _, n := range list.Items {
		if n.Description.Hostname == name && n.ManagerStatus != nil {
			return n.ManagerStatus.Reachability
		}
	}
	return swarm.ReachabilityUnknown
}

// marked returns the pids of the lab's processes on a node, found by their
// environment. An empty name means all nodes, an empty comm all processes.
func marked(t *testing.T, l *lab.Lab, name, comm string) []int {
	t.Helper()
	files, err := filepath.Glob("/proc/[0-9]*/environ")
	require.NoError(t, err)
	var pids []int
	for _, file := range files {
		env, _ := os.ReadFile(file) // processes come and go
		is, _ := os.ReadFile(filepath.Join(filepath.Dir(file), "comm"))
		onNode := name == "" || strings.Contains(string(env), "SWARMDR_LAB_NODE="+name+"\x00")
		named := comm == "" || strings.TrimSpace(string(is)) == comm
		if onNode && named && strings.Contains(string(env), "SWARMDR_LAB="+l.Dir()+"\x00") {
			pid, err := strconv.Atoi(filepath.Base(filepath.Dir(file)))
			require.NoError(t, err)
			pids = append(pids, pid)
		}
	}
	return pids
}

func countProcesses(t *testing.T, l *lab.Lab, name, comm string) int {
	t.Helper()
	return len(marked(t, l, name, comm))
}

func killShims(t *testing.T, l *lab.Lab, name string) {
	t.Helper()
	pids := marked(t, l, name, "containerd-shim")
	if len(pids) == 0 {
		t.Errorf("no shim on %s", name)
	}
	for _, pid := range pids {
		require.NoError(t, syscall.Kill(pid, syscall.SIGKILL))
	}
}
