package e2e

import (
	"bytes"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/labtest"
)

// losingAllMoved loses all managers. The swarm is recovered on hosts with new names and addresses, and
// its worker is redirected.
func losingAllMoved(f *fixture) situation {
	saved := f.leader()
	first, others := "w2", []string{"w3", "w4"}
	f.leave("w2", "w3", "w4")
	f.removeDown(saved, 3)
	l := f.loseAll(saved)
	addr := f.node(first).Address.String()
	f.awayWorker = "w1"
	flags := slices.Concat(f.snapshotFlags(), f.managerFlags(others), []string{
		"--fenced", "m1,m2,m3", "--advertise-addr", addr, "--manager-addr", others[0] + "=" + f.node(others[0]).Address.String(),
	})
	return situation{host: first, flags: flags, end: func() {
		f.wantManagers(first)
		f.wantRestored(first, l, f.lab.Autolock())
		if n := len(f.nodes(first)); n != 4 {
			f.Errorf("%d nodes", n)
		}
		f.bringWorker(first, addr+":2377", l)
	}}
}

// movingOne is like losing, but the survivor gets a new address.
func movingOne(f *fixture) situation {
	s := losing("readdress")(f)
	f.addAddress(s.host, "10.99.0.200/24")
	return s
}

// promotingOne loses two of three managers, and a worker takes the place of one.
func promotingOne(f *fixture) situation {
	survivor, others, acked := f.establish()
	f.restartWorker(survivor, "w1")
	f.destroy(others...)
	f.start(others[0])
	flags := append(f.managerFlags(others[:1]), "--fenced", strings.Join(others, ","), "--promote", "w1")
	return situation{host: survivor, flags: flags, end: func() {
		f.wantManagers(survivor)
		f.wantSecrets(survivor, acked)
		f.wantUnlockKey(survivor, f.lab.Autolock())
		want := slices.Sorted(slices.Values([]string{survivor, others[0], "w1"}))
		if got := f.managersOf(survivor); !slices.Equal(got, want) {
			f.Errorf("managers %v, want %v", got, want)
		}
		if n := len(f.nodes(survivor)); n != 3 {
			f.Errorf("%d nodes", n)
		}
	}}
}

// expiring expires the certificates of all managers. The worker's stays valid.
func expiring(f *fixture) situation {
	f.populate("m1")
	acked := f.secrets("m1", "acked", 3)
	all := f.managers()
	f.kill(all...)
	survivor := f.newest()
	cluster := f.clusterOf(survivor)
	for _, name := range all {
		f.date(name, cluster, time.Now().Add(-time.Minute)) // the CA is younger than an hour
	}
	f.start(all...)
	f.wantOff(survivor, f.lab.Autolock())
	flags := f.recoverFlags(swarmCase{method: "rebuild"}, f.others(survivor))
	return situation{host: survivor, flags: flags, end: func() {
		f.wantSame(survivor, acked)
		f.wantReady(survivor, "w1")
	}}
}

// damaging loses two of three managers, and flips a byte in the log of the third. All entries from
// that byte on are discarded.
func damaging(f *fixture) situation {
	survivor, others, acked := f.establish()
	f.label(survivor, others[0])
	log, err := os.ReadFile(f.walFile(survivor))
	f.check(err)
	f.secrets(survivor, "behind", 3)
	f.kill(survivor)
	f.flip(f.walFile(survivor), int64(len(bytes.TrimRight(log, "\x00"))+60), 1)
	f.renew(others...)
	f.start(survivor)
	flags := append(f.managerFlags(others), "--fenced", strings.Join(others, ","), "--accept-loss")
	return situation{host: survivor, flags: flags, end: func() {
		f.wantSame(survivor, acked)
		f.wantLabel(survivor, others[0])
		if f.count(survivor, "behind-0") != 0 {
			f.Error("nothing was discarded: this scenario proves nothing")
		}
	}}
}

// repairingLog has a sole manager whose log is complete, but keeps every dockerd version from starting.
func repairingLog(f *fixture) situation {
	e := f.plant(repairCase{damage: commitBehind}, false)
	if f.starts("") {
		f.Fatal("dockerd starts on it")
	}
	return situation{host: "m1", end: func() { f.wantListed(e) }}
}

// leavingTwo loses three of five managers; the recovery spreads the tasks and stops the
// leader once.
func leavingTwo(f *fixture) situation {
	gone, acked := f.loseThreeOfFive()
	return situation{host: "m3", flags: f.fromNewest(gone), end: func() { f.wantRecoveredNewest(acked) }}
}

// halfDead is like losing, but follows a failed attempt at Docker's own procedure.
func halfDead(f *fixture) situation {
	survivor, others, acked := f.establish()
	f.destroy(others...)
	f.failForce(survivor, f.lab.Autolock())
	f.start(others...)
	return situation{host: survivor, flags: f.recoverFlags(swarmCase{method: "auto"}, others), end: func() {
		f.wantRecovered(survivor, acked)
	}}
}

// inheriting restores a snapshot of the oldest Docker Engine.
func inheriting(f *fixture) situation {
	engines := labtest.Engines(f.T)
	flags, acked := f.inherit(engines[len(engines)-1], false)
	return situation{host: "m1", flags: flags, end: func() {
		f.wantManagers("m1")
		f.wantSecrets("m1", acked)
	}}
}
