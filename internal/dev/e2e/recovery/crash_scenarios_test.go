package recovery_test

import (
	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// scenario is a failure to recover from.
type scenario struct {
	name string
	lab  lab.Options
	make func(f *e2e.Fixture) situation
}

// situation has the host that runs the recovery, the flags of plan and run, and the result that is
// expected however often the run is interrupted. The recovery cannot restart dockerd on the host named
// by away, and asks the operator instead. The helpers stop dockerd on the other managers, so no
// --fenced is needed.
type situation struct {
	host    string
	flags   []string
	end     func()
	away    string
	helpers helpers
}

// Outside make matrix, only one of the first two scenarios runs.
var scenarios = []scenario{
	{"quorum lost, force-new-cluster", lab.Options{Managers: 3, Autolock: true}, losing("force-new-cluster")},
	{"quorum lost, rebuild", lab.Options{Managers: 3}, losing("rebuild")},
	{"quorum lost, rebuild, autolock", lab.Options{Managers: 3, Autolock: true}, losing("rebuild")},
	{"quorum lost, force-new-cluster, open", lab.Options{Managers: 3}, losing("force-new-cluster")},
	{"all lost, force-new-cluster", lab.Options{Managers: 3, Workers: 1, Autolock: true}, losingAll("force-new-cluster")},
	{"all lost, rebuild", lab.Options{Managers: 3, Workers: 1}, losingAll("rebuild")},
	{"manager broken", lab.Options{Managers: 3, Autolock: true}, breaking},
	{"manager broken, repaired from elsewhere", lab.Options{Managers: 3, Autolock: true}, breakingElsewhere},
	{"manager replaced, with data", lab.Options{Managers: 3}, replacingWithData},
	{"ghosts", lab.Options{Managers: 3, Workers: 1}, leavingStaleVoter},
	{"rewind", lab.Options{Managers: 3, Workers: 1, Autolock: true}, rewinding},
	{"all lost, moved", lab.Options{Managers: 3, Workers: 4, Autolock: true}, losingAllMoved},
	{"quorum lost, at another address", lab.Options{Managers: 3, Autolock: true}, movingOne},
	{"quorum lost, a worker promoted", lab.Options{Managers: 3, Workers: 1, Autolock: true}, promotingOne},
	{"certificates expired", lab.Options{Managers: 3, Workers: 1, Autolock: true}, expiring},
	{"log damaged", lab.Options{Managers: 3}, damaging},
	{"log repaired", lab.Options{Managers: 1}, repairingLog},
	{"several survivors", lab.Options{Managers: 5, Workers: 1, Autolock: true}, leavingTwo},
	{"half-dead", lab.Options{Managers: 3, Autolock: true}, halfDead},
	{"quorum lost, a manager demoted", lab.Options{Managers: 3, Autolock: true}, demoting},
	{"all lost, onto a newer engine", lab.Options{Managers: 3}, inheriting},
}

// losing loses two of three managers, whose hosts return with empty disks.
func losing(method string) func(*e2e.Fixture) situation {
	return func(f *e2e.Fixture) situation {
		survivor, others, acked := f.Establish()
		ids := nodeIDs(f, others...)
		f.Label(survivor, others[0])
		f.Kill(survivor)
		f.Start(survivor)
		f.Renew(others...)
		return situation{host: survivor, flags: f.RecoverFlags(e2e.SwarmCase{Method: method}, others), end: func() {
			f.WantSame(survivor, acked)
			wantLabel(f, survivor, others[0])
			wantNodeIDs(f, ids)
		}}
	}
}

// losingAll loses all three; there is a snapshot.
func losingAll(method string) func(*e2e.Fixture) situation {
	return func(f *e2e.Fixture) situation {
		saved := f.Leader()
		l := loseAll(f, saved)
		others := f.Others(saved)
		f.Start(append(others, saved)...)
		flags := append(f.SnapshotFlags(), f.RecoverFlags(e2e.SwarmCase{Method: method}, others)...)
		return situation{host: saved, flags: flags, end: func() {
			f.WantSame(saved, l.Acked)
			f.WantRestored(saved, l, f.Lab.Autolock())
			f.WantReady(saved, "w1")
			wantContainer(f, l.Container)
		}}
	}
}

// breaking damages the log of one manager. The others keep the quorum.
func breaking(f *e2e.Fixture) situation {
	leader, others, acked := f.Establish()
	f.Label(leader, others[0])
	f.CorruptWAL(others[0], leader)
	flags := []string{"--dir", f.Node(others[0]).SwarmDir(), "--manager", others[1] + "=" + f.Node(others[1]).DockerHost()}
	return situation{host: others[0], flags: flags, end: func() {
		f.WantSame(leader, acked)
		wantLabel(f, leader, others[0])
	}}
}

// breakingElsewhere is like breaking, but runs the recovery on the leader.
func breakingElsewhere(f *e2e.Fixture) situation {
	leader := f.Leader()
	s := breaking(f)
	f.Unlock(s.host) // only now does dockerd find the damage
	return situation{host: leader, flags: f.ManagerFlags([]string{s.host}), end: s.end, away: s.host}
}

// leavingStaleVoter permanently loses a manager, which a worker replaces.
func leavingStaleVoter(f *e2e.Fixture) situation {
	leader, others, acked := f.Establish()
	gone := others[1]
	f.Kill(gone)
	awaitUnreachable(f, leader)
	return situation{host: leader, flags: []string{"--remove", gone, "--promote", "w1"}, end: func() {
		f.WantManagers(leader)
		f.WantReady("w1", "w1") // its API comes up after its vote
		f.WantSecrets("w1", acked)
		if n := len(f.Nodes(leader)); n != 3 {
			f.Errorf("%d nodes", n)
		}
	}}
}

// rewinding rewinds the swarm to before a mistake.
func rewinding(f *e2e.Fixture) situation {
	then, flags := f.Mistake()
	return situation{host: "m1", flags: flags, end: func() { f.WantRewound("m1", then, true) }}
}
