package autopilot

import (
	"context"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/rules/membership"
	"github.com/swarmdr/swarmdr/internal/sys/durable"
	"github.com/swarmdr/swarmdr/internal/sys/nodecert"
)

var restartOrder = membership.Request{Order: membership.OrderRestart}

func (d *fakeDockerd) lock(name string) {
	lock, err := durable.Lock(d.t.Context(), filepath.Join(d.config.StateDir, name))
	require.NoError(d.t, err)
	d.t.Cleanup(func() { lock.Close() })
}

func TestOrdersAreRefused(t *testing.T) {
	for name, c := range map[string]struct {
		prepare func(*fakeDockerd)
		err     error
	}{
		"the mode is advise":  {func(d *fakeDockerd) { d.config.Autopilot.Mode = "advise" }, errNotActMode},
		"a backup runs":       {func(d *fakeDockerd) { d.lock("lock") }, durable.ErrLocked},
		"a recovery holds it": {func(d *fakeDockerd) { d.writeState("held.json", "{}") }, errKeptStopped},
		"the hold is damaged": {func(d *fakeDockerd) { d.writeState("held.json", "{") }, errKeptStopped},
	} {
		t.Run(name, func(t *testing.T) {
			d := newWorker(t)
			d.bubble(func(t *testing.T) {
				c.prepare(d)
				wantError(t, d.answer(restartOrder), c.err)
				wantError(t, d.answer(membership.Request{Order: membership.OrderRejoin, Invitation: &membership.Invitation{NodeID: "id-w1"}}), c.err)
				d.wantRejoining(false)
				d.wantCalls()
			})
		})
	}
}

func TestManagerRefusesTheOrdersForWorkers(t *testing.T) {
	d := newWorker(t)
	d.writeCertificate("id-w1", nodecert.ManagerRole)
	d.write("docker-state.json", `{"RemoteAddr":"192.0.2.1:2377","ListenAddr":"127.0.0.1:0"}`)
	wantError(t, d.answer(restartOrder), errNotWorker)
	wantError(t, d.answer(membership.Request{Order: membership.OrderListen}), errNotWorker)
	d.wantCalls()
}

func TestRestart(t *testing.T) {
	d := newWorker(t)
	d.bubble(func(t *testing.T) {
		d.inject("restart", refuse)
		wantError(t, d.answer(restartOrder), errInjected)
		wantText(t, d.report().JoinAddr, "192.0.2.1:2377")

		d.restartTime = 10 * time.Second
		gone, cancel := context.WithCancel(t.Context()) // the leader may die meanwhile
		cancel()
		_, err := d.spare.Answer(gone, restartOrder)
		require.NoError(t, err)
		if time.Now().Before(d.activeAt) {
			t.Error("the answer came before the node was active")
		}
		if addr := d.report().JoinAddr; addr != "" {
			t.Errorf("it still depends on %s", addr)
		}

		require.NoError(t, d.answer(restartOrder))
		d.wantCalls("restart", "restart") // the third order needs no restart
	})
}

func TestDockerdThatStartedAfterTheJoinIsNotRestarted(t *testing.T) {
	d := newWorker(t)
	if birthTime(d.dir).IsZero() {
		tier.Missing(t, "a file system that records birth times")
	}
	time.Sleep(20 * time.Millisecond) // birth times advance with the kernel's tick
	require.NoError(t, os.Mkdir(filepath.Join(d.dir, "..", "tmp"), 0o700))
	require.NoError(t, d.answer(restartOrder))
	d.wantCalls()
}

func TestTrusts(t *testing.T) {
	for name, c := range map[string]struct {
		role, caller string
		serving, off bool
		want         bool
	}{
		"a known manager":                      {role: nodecert.WorkerRole, caller: "id-m1", want: true},
		"a known manager, with autopilot off":  {role: nodecert.WorkerRole, caller: "id-m1", off: true},
		"an unknown manager, on a worker":      {role: nodecert.WorkerRole, caller: "id-m9"},
		"an unknown manager, with a quorum":    {role: nodecert.ManagerRole, caller: "id-m9", serving: true},
		"an unknown manager, without a quorum": {role: nodecert.ManagerRole, caller: "id-m9", want: true},
	} {
		d := newWorker(t)
		d.writeCertificate("id-w1", c.role)
		d.serving = c.serving
		if c.off {
			d.config.Autopilot.Managers = 0
		}
		if got := d.spare.Trusts(c.caller); got != c.want {
			t.Errorf("%s: trusted is %v", name, got)
		}
	}
}

func TestReportOfAWorker(t *testing.T) {
	d := newWorker(t)
	if proof := d.report().KeyProof; proof != "" {
		t.Errorf("a proof without a key: %s", proof)
	}
	d.key = newKey(t)
	r := d.report()
	if !r.Acts || r.Managers != 3 || r.Busy || r.Engine != "28.5.2" || r.DiskFree <= 0 || r.Port.Number != "2377" || r.Index != 0 {
		t.Errorf("report %+v", r)
	}
	wantList(t, "known managers", r.Knows, "id-m1")
	if r.KeyProof != keyProof(d.key, "id-w1", "nonce") || r.KeyProof == keyProof(d.key, "id-w2", "nonce") || r.KeyProof == keyProof(d.key, "id-w1", "old") {
		t.Errorf("the proof %q is not bound to the node and the nonce", r.KeyProof)
	}
}

func TestRaftAddrOfAWorker(t *testing.T) {
	for advertised, want := range map[string]string{
		"":                   "192.0.2.9:2477",
		"198.51.100.9:2477":  "198.51.100.9:2477",
		"203.0.113.9:12377":  "203.0.113.9:12377", // a forwarded port
		"[2001:db8::9]:2477": "[2001:db8::9]:2477",
		"0.0.0.0:12377":      "192.0.2.9:12377",
	} {
		d := newWorker(t)
		d.write("docker-state.json", `{"ListenAddr":"0.0.0.0:2477","AdvertiseAddr":"`+advertised+`"}`)
		if got := d.report().RaftAddr("192.0.2.9"); got != want {
			t.Errorf("advertising %q: %s, want %s", advertised, got, want)
		}
	}
}

func TestReportOfAManager(t *testing.T) {
	d, _ := newReplacedManager(t)
	r := d.report()
	if r.Index == 0 || r.KeyProof != "" {
		t.Errorf("report %+v", r)
	}
	wantList(t, "reaches", r.Reaches, "id-m2")
	require.NoError(t, os.RemoveAll(filepath.Join(d.dir, "raft")))
	if index := d.report().Index; index != 0 {
		t.Errorf("index %d without a log", index)
	}
}

func TestBusyHostDoesNotAskDockerd(t *testing.T) {
	for name, prepare := range map[string]func(*fakeDockerd){
		"backup":   func(d *fakeDockerd) { d.lock("lock") },
		"recovery": func(d *fakeDockerd) { d.lock("recover.lock") },
		"hold":     func(d *fakeDockerd) { d.writeState("held.json", "{}") },
		"rejoin":   func(d *fakeDockerd) { d.writeState("rejoin.json", "{}") },
	} {
		d := newWorker(t)
		prepare(d)
		if r := d.report(); !r.Busy || r.Engine != "" {
			t.Errorf("%s: report %+v", name, r)
		}
	}
}

// This test uses real sockets on loopback, and so real time.
func TestPortCheck(t *testing.T) {
	tier.Need(t, tier.Quick)
	occupant, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	addr := occupant.Addr().String()
	d := newWorker(t)
	d.config.Autopilot.Mode = "advise" // the check changes nothing, so it does not need act mode
	d.write("docker-state.json", `{"ListenAddr":"`+addr+`"}`)
	check := func(nonces ...string) membership.PortCheck {
		require.NoError(t, d.answer(membership.Request{From: "id-m1", Order: membership.OrderListen, Nonce: "right"}))
		for _, nonce := range nonces {
			tcpNetwork{}.SendNonce(t.Context(), addr, nonce)
		}
		return d.report().Port
	}
	wantText(t, check().Error, "address already in use")
	require.NoError(t, occupant.Close())
	if got := check("wrong", "right"); got.Error != "" || got.By != "id-m1" || "127.0.0.1:"+got.Number != addr {
		t.Errorf("with the nonce: %+v", got)
	}
	wantText(t, check("wrong").Error, "no connection was received")
}
