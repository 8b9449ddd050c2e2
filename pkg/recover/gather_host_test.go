package recover

import (
	"context"
	"net/netip"
	"os"
	"path/filepath"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/fixture"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/pkg/recover/internal/nodedir"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// A snapshot needs two copies, the unpacked one and the prepared one. Neither directory has to exist
// yet.
func TestGatherMeasuresDiskSpace(t *testing.T) {
	s := newFakeSwarm(t, fixture.Autolock)
	one, err := nodedir.CopySize(os.DirFS(s.swarm.Dir))
	if err != nil {
		t.Fatal(err)
	}
	if r := gather(t, s.options("", PlanOptions{}).Gather).Room; r == nil || r.Free == 0 || r.Needed != one+segmentSize {
		t.Errorf("%+v, a copy has %d", r, one)
	}
	above := filepath.Join(t.TempDir(), "not", "there")
	if r, err := measureSpace(above, os.DirFS(s.swarm.Dir), 2); err != nil || r.Free == 0 || r.Needed != 2*one+segmentSize {
		t.Errorf("%+v, %v", r, err)
	}
}

// answersAt simulates a manager at one address.
type answersAt struct {
	addr string
	Answer
}

func (p answersAt) Probe(_ context.Context, addrs []string) []Answer {
	all := make([]Answer, len(addrs))
	for i, addr := range addrs {
		if addr == p.addr {
			all[i] = p.Answer
		}
	}
	return all
}

func TestProbeNewAddress(t *testing.T) {
	here := []netip.Addr{netip.MustParseAddr("127.0.0.1"), netip.MustParseAddr("10.0.0.3")}
	for name, c := range map[string]struct {
		answer, engine string
		advertise      string
		snapshot       *Fetched
		taken          bool
	}{
		"recovered elsewhere already":    {"id-m3", "", "10.0.0.9", &Fetched{}, true},
		"another manager":                {"id-m1", "", "10.0.0.9", nil, true},
		"nobody":                         {"", "", "10.0.0.9", &Fetched{}, false},
		"its own, through a NAT":         {"id-m3", "id-m3", "10.0.0.9", nil, false},
		"its own, unreachable otherwise": {"id-m3", "", "10.0.0.9", nil, false},
		"its own, of the swarm before":   {"id-x", "", "10.0.0.3", &Fetched{}, false},
		"no new address":                 {"id-m1", "", "", nil, false},
	} {
		e := &Evidence{Addrs: here, Snapshot: c.snapshot, Contents: snapshot.Contents{NodeID: "id-m3", Address: "10.0.0.8:2377"}}
		e.Engine.NodeID = c.engine
		e.probeNewAddress(t.Context(), answersAt{c.advertise + ":2377", Answer{NodeID: c.answer}}, c.advertise)
		if (e.Taken != nil) != c.taken {
			t.Errorf("%s: %+v", name, e.Taken)
		}
	}
}

// A drill sees the directory of its sandbox through /proc/PID/root.
func TestDirInAnotherRoot(t *testing.T) {
	for dir, want := range map[string]string{
		"/proc/24543/root/run/data/swarm": "/run/data/swarm", "/root/swarm": "/root/swarm", "/data/swarm": "/data/swarm",
	} {
		if got := pathInRoot(dir); got != want {
			t.Errorf("%s: %s, want %s", dir, got, want)
		}
	}
}

func TestCheckOwnDir(t *testing.T) {
	root := t.TempDir()
	data, link := filepath.Join(root, "data"), filepath.Join(root, "link")
	require.NoError(t, os.MkdirAll(filepath.Join(data, "swarm"), 0o700))
	require.NoError(t, os.Symlink(data, link))
	for dir, other := range map[string]bool{
		filepath.Join(data, "swarm"): false, filepath.Join(link, "swarm"): false, filepath.Join(root, "copy"): true,
	} {
		e := &Evidence{Dir: dir}
		e.Engine.DataRoot = link
		e.checkOwnDir(t.Context(), GatherOptions{})
		if (e.OwnDir != "") != other {
			t.Errorf("%s: %q", dir, e.OwnDir)
		}
	}
}
