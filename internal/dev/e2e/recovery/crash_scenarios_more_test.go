package recovery_test

import (
	"bytes"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/labtest"
)

// losingAllMoved loses all managers. The swarm is recovered on hosts with new names and addresses, and
// its worker is redirected.
func losingAllMoved(f *e2e.Fixture) situation {
	saved := f.Leader()
	first, others := "w2", []string{"w3", "w4"}
	f.Leave("w2", "w3", "w4")
	f.RemoveDown(saved, 3)
	l := loseAll(f, saved)
	addr := f.Node(first).Address.String()
	f.AwayWorker = "w1"
	flags := slices.Concat(f.SnapshotFlags(), f.ManagerFlags(others), []string{
		"--fenced", "m1,m2,m3", "--advertise-addr", addr, "--manager-addr", others[0] + "=" + f.Node(others[0]).Address.String(),
	})
	return situation{host: first, flags: flags, end: func() {
		f.WantManagers(first)
		f.WantRestored(first, l, f.Lab.Autolock())
		if n := len(f.Nodes(first)); n != 4 {
			f.Errorf("%d nodes", n)
		}
		bringWorker(f, first, addr+":2377", l)
	}}
}

// movingOne is like losing, but the survivor gets a new address.
func movingOne(f *e2e.Fixture) situation {
	s := losing("readdress")(f)
	f.AddAddress(s.host, "10.99.0.200/24")
	return s
}

// promotingOne loses two of three managers, and a worker takes the place of one.
func promotingOne(f *e2e.Fixture) situation {
	survivor, others, acked := f.Establish()
	restartWorker(f, survivor, "w1")
	f.Destroy(others...)
	f.Start(others[0])
	flags := append(f.ManagerFlags(others[:1]), "--fenced", strings.Join(others, ","), "--promote", "w1")
	return situation{host: survivor, flags: flags, end: func() {
		f.WantManagers(survivor)
		f.WantSecrets(survivor, acked)
		f.WantUnlockKey(survivor, f.Lab.Autolock())
		want := slices.Sorted(slices.Values([]string{survivor, others[0], "w1"}))
		if got := f.ManagersOf(survivor); !slices.Equal(got, want) {
			f.Errorf("managers %v, want %v", got, want)
		}
		if n := len(f.Nodes(survivor)); n != 3 {
			f.Errorf("%d nodes", n)
		}
	}}
}

// expiring expires the certificates of all managers. The worker's stays valid.
func expiring(f *e2e.Fixture) situation {
	f.Populate("m1")
	acked := f.Secrets("m1", "acked", 3)
	all := f.Managers()
	f.Kill(all...)
	survivor := f.Newest()
	cluster := f.ClusterOf(survivor)
	for _, name := range all {
		f.Date(name, cluster, time.Now().Add(-time.Minute)) // the CA is younger than an hour
	}
	f.Start(all...)
	f.WantOff(survivor, f.Lab.Autolock())
	flags := f.RecoverFlags(e2e.SwarmCase{Method: "rebuild"}, f.Others(survivor))
	return situation{host: survivor, flags: flags, end: func() {
		f.WantSame(survivor, acked)
		f.WantReady(survivor, "w1")
	}}
}

// damaging loses two of three managers, and flips a byte in the log of the third. All entries from
// that byte on are discarded.
func damaging(f *e2e.Fixture) situation {
	survivor, others, acked := f.Establish()
	f.Label(survivor, others[0])
	log, err := os.ReadFile(f.WalFile(survivor))
	f.Check(err)
	f.Secrets(survivor, "behind", 3)
	f.Kill(survivor)
	f.Flip(f.WalFile(survivor), int64(len(bytes.TrimRight(log, "\x00"))+60), 1)
	f.Renew(others...)
	f.Start(survivor)
	flags := append(f.ManagerFlags(others), "--fenced", strings.Join(others, ","), "--accept-loss")
	return situation{host: survivor, flags: flags, end: func() {
		f.WantSame(survivor, acked)
		wantLabel(f, survivor, others[0])
		if f.Count(survivor, "behind-0") != 0 {
			f.Error("nothing was discarded: this scenario proves nothing")
		}
	}}
}

// repairingLog has a sole manager whose log is complete, but keeps every dockerd version from starting.
func repairingLog(f *e2e.Fixture) situation {
	e := f.Plant(e2e.RepairCase{Damage: e2e.CommitBehind}, false)
	if f.Starts("") {
		f.Fatal("dockerd starts on it")
	}
	return situation{host: "m1", end: func() { f.WantListed(e) }}
}

// leavingTwo loses three of five managers; the recovery spreads the tasks and stops the
// leader once.
func leavingTwo(f *e2e.Fixture) situation {
	gone, acked := loseThreeOfFive(f)
	return situation{host: "m3", flags: fromNewest(f, gone), end: func() { wantRecoveredNewest(f, acked) }}
}

// halfDead is like losing, but follows a failed attempt at Docker's own procedure.
func halfDead(f *e2e.Fixture) situation {
	survivor, others, acked := f.Establish()
	f.Destroy(others...)
	failForce(f, survivor, f.Lab.Autolock())
	f.Start(others...)
	return situation{host: survivor, flags: f.RecoverFlags(e2e.SwarmCase{Method: "auto"}, others), end: func() {
		f.WantRecovered(survivor, acked)
	}}
}

// inheriting restores a snapshot of the oldest Docker Engine.
func inheriting(f *e2e.Fixture) situation {
	engines := labtest.Engines(f.T)
	flags, acked := inherit(f, engines[len(engines)-1], false)
	return situation{host: "m1", flags: flags, end: func() {
		f.WantManagers("m1")
		f.WantSecrets("m1", acked)
	}}
}
