package recover

import (
	"errors"

	"github.com/swarmdr/swarmdr/internal/sys/durable"
	"github.com/swarmdr/swarmdr/pkg/recover/internal/fault"
	"github.com/swarmdr/swarmdr/pkg/recover/internal/nodedir"
	"github.com/swarmdr/swarmdr/pkg/recover/internal/undelete"
)

var (
	// ErrQuorumAlive is returned by NewPlan and Run: a majority of the voters
	// is alive, and a recovery would destroy what they agreed on.
	ErrQuorumAlive = errors.New("a majority of the managers is alive")
	// ErrNoLeader is returned by NewPlan: a majority of the voters answers, and the
	// survivor knows no leader. They elect one as soon as they reach each other.
	ErrNoLeader = errors.New("the managers answer, and none is known to lead")
	// ErrRevivable is returned by NewPlan and Run: daemons of silent managers
	// run with their logs, and would make a majority with the survivor.
	ErrRevivable = errors.New("managers can be brought back without a recovery")
	// ErrNothingToDo is returned by NewPlan when the survivor serves a swarm
	// that has its quorum.
	ErrNothingToDo = errors.New("the swarm has its quorum")
	// ErrEvidenceChanged is returned by Run when the plan that the token
	// confirms is no longer the plan that the evidence leads to.
	ErrEvidenceChanged = fault.ErrEvidenceChanged
	// ErrObjectsMissing is returned by Run when an object of the log is missing in the
	// recovered swarm.
	ErrObjectsMissing = errors.New("objects are missing after the recovery")
	// ErrOtherSwarm is returned by Run for a manager that belongs to another
	// swarm and is not touched, and by NewPlan for a survivor whose daemon is
	// another node than its log, and for a snapshot of another swarm than that of
	// the directory whose place it would take.
	ErrOtherSwarm = fault.ErrOtherSwarm
	// ErrNotVoter is returned by NewPlan for a survivor that was removed from
	// the managers: its own log says so, and raft never lets it in again.
	ErrNotVoter = errors.New("not a manager of the swarm any more")
	// ErrTimeout is in the error's tree when the engine did not get somewhere
	// in time.
	ErrTimeout = fault.ErrTimeout
	// ErrNoJournal is returned by OpenJournal when no recovery was begun.
	ErrNoJournal = errors.New("no recovery was begun")
	// ErrLocked is returned by Run and Rollback while another process runs a recovery or
	// a rollback in the same state directory. It is unrelated to autolock.
	ErrLocked = durable.ErrLocked
	// ErrUnknownManager is returned by NewPlan for a --manager whose name is
	// not the host name of any manager in the log.
	ErrUnknownManager = errors.New("no manager of that name in the log")
	// ErrOtherDir is returned by NewPlan for a directory that is not the one that the
	// daemon of this host works in: it would found another swarm there.
	ErrOtherDir = errors.New("the daemon of this host has another swarm directory")
	// ErrAddressTaken is returned by NewPlan and Run while a manager answers at the
	// address that this one is to have.
	ErrAddressTaken = errors.New("a manager answers at the new address")
	// ErrClonedManager is returned by NewPlan on a host whose directory is a copy of that of a
	// manager which takes part in the swarm from another host.
	ErrClonedManager = errors.New("this host holds a copy of another host's manager")
	// ErrClock is returned by NewPlan when the node certificate begins in the
	// future: no engine starts with it, whatever it is told.
	ErrClock = errors.New("the clock of its host is behind")
	// ErrExternalCA is returned by NewPlan and Run for an expired certificate of
	// a swarm whose log holds no CA key to renew it with.
	ErrExternalCA = nodedir.ErrExternalCA
	// ErrCAUnavailable is returned by Run for a manager that gets no certificate to join
	// with, in a swarm that has another CA sign them. ErrTimeout is in its tree.
	ErrCAUnavailable = errors.New("it waits for a certificate, which the swarm's external CA has to sign")
	// ErrDamaged is returned by NewPlan for a log that is damaged before its
	// end, unless it is told to accept the loss.
	ErrDamaged = errors.New("the log is damaged, and the entries after the damage are lost")
	// ErrNotFenced is returned by Run while a silent manager may still act on
	// its log, and by NewPlan if a manager named in PlanOptions.Fenced still answers.
	ErrNotFenced = errors.New("silent managers are not fenced")
	// ErrBehind is returned by NewPlan when another manager's log is newer than
	// the survivor's.
	ErrBehind = errors.New("another manager has a newer log")
	// ErrStopped is in the tree of Status's error for a daemon that is known not
	// to run: on its own host nobody listens where it would.
	ErrStopped = errors.New("the daemon does not run")
	// ErrUnknownWorker is returned by NewPlan for a node to promote that is no
	// worker of the log.
	ErrUnknownWorker = errors.New("no worker of that name in the log")
	// ErrManagersRunning is returned by NewPlan and Run for a rewind while a manager that
	// is not made to leave answers.
	ErrManagersRunning = errors.New("managers would go on with what is rewound")
	// ErrForeign is returned by NewUndelete and RunUndelete for a state that is
	// of another swarm than the living one.
	ErrForeign = undelete.ErrForeign
	// ErrNotInState is returned by NewUndelete and RunUndelete for a name that the
	// state does not hold.
	ErrNotInState = undelete.ErrNotInState
	// ErrRefused is returned by Undelete.Refused: objects cannot come back.
	ErrRefused = undelete.ErrRefused
	// ErrCostsQuorum is returned by NewPlan and Run: without that manager the
	// others would be no majority.
	ErrCostsQuorum = errors.New("it would cost the quorum")
	// ErrMayReturn is returned by NewPlan for a manager that a serving swarm
	// lacks, and that may come back with its log.
	ErrMayReturn = errors.New("the manager may come back by itself")
	// ErrAlive is returned by NewPlan for a node to remove that the managers
	// hear of.
	ErrAlive = errors.New("the node is alive")
	// ErrManagerUnreachable is returned by NewPlan for a broken manager that cannot be
	// reached from this host.
	ErrManagerUnreachable = errors.New("cannot be repaired from here")
	// ErrPortHeld is returned by Run for a daemon whose manager cannot listen on
	// its port. Mostly the daemon itself holds it, of a manager that ended while it
	// came up: the listener that it had opened is never closed (swarmkit
	// manager.go, serveListener), and only a restart of the daemon frees it.
	ErrPortHeld = errors.New("the manager's port is held")
	// ErrInSwarm is returned by Daemon.Join for a daemon that is in a swarm. Joining
	// again after a run was killed, it is the join of that run that has just
	// succeeded: the engine goes on with it when the caller is gone.
	ErrInSwarm = errors.New("the daemon is in a swarm already")
	// ErrLeftDown is in the tree of the error of Run, Rollback and RedirectWorker when a
	// daemon that was stopped could not be started again.
	ErrLeftDown = fault.ErrLeftDown
	// ErrUnlocking is in the tree of the error of Daemon.Unlock for a daemon that has
	// taken the key, and that does not lead its swarm in time. It may still get there.
	ErrUnlocking = errors.New("the engine has taken the key and does not lead yet")
	// ErrUnfinished is returned by Run while another recovery has its directory in
	// place and can still be taken back.
	ErrUnfinished = errors.New("another recovery is not finished")
	// ErrNoExchange is returned by NewPlan and Run where the swarm directory cannot be exchanged
	// for another one in one step.
	ErrNoExchange = errors.New("the swarm directory cannot be exchanged")
	// ErrNoSpaceForCopy is returned by NewPlan and Run while the file system of the swarm
	// directory has no room for the copy that the recovery works on.
	ErrNoSpaceForCopy = errors.New("no room for the copy")
	// ErrDiskFull is returned by NewPlan while there is no room for a raft log.
	ErrDiskFull = errors.New("the disk is full")
)
