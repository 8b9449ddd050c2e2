package recover

import (
	"errors"

	"github.com/swarmdr/swarmdr/internal/sys/durable"
	"github.com/swarmdr/swarmdr/pkg/recover/internal/fault"
	"github.com/swarmdr/swarmdr/pkg/recover/internal/nodedir"
	"github.com/swarmdr/swarmdr/pkg/recover/internal/undelete"
)

var (
	// ErrQuorumAlive is returned by NewPlan and Run: a majority of the voters is running, and a
	// recovery would destroy their committed writes.
	ErrQuorumAlive = errors.New("a majority of the managers is still running")
	// ErrNoLeader is returned by NewPlan: a majority of the voters runs, and the
	// survivor knows no leader. They elect one as soon as they reach each other.
	ErrNoLeader = errors.New("the managers are reachable but have no leader")
	// ErrRevivable is returned by NewPlan and Run: unreachable managers have their logs and addresses,
	// and complete a majority if they are restarted or unlocked.
	ErrRevivable = errors.New("the managers can be brought back without a recovery")
	// ErrNothingToDo is returned by NewPlan when the survivor is a manager of a swarm
	// that has its quorum.
	ErrNothingToDo = errors.New("the swarm has its quorum")
	// ErrEvidenceChanged is returned by Run when the plan that the token
	// confirms is no longer the plan that the evidence leads to.
	ErrEvidenceChanged = fault.ErrEvidenceChanged
	// ErrObjectsMissing is returned by Run when an object of the log is missing in the
	// recovered swarm.
	ErrObjectsMissing = errors.New("objects are missing after the recovery")
	// ErrOtherSwarm is returned by Run for a manager that belongs to another swarm and is not touched,
	// and by NewPlan for a survivor whose dockerd and log have different node IDs, and for a snapshot
	// that would replace the directory of a different swarm.
	ErrOtherSwarm = fault.ErrOtherSwarm
	// ErrNotVoter is returned by NewPlan for a survivor that was removed from
	// the managers: its own log records that, and raft never readmits it.
	ErrNotVoter = errors.New("no longer a manager of the swarm")
	// ErrTimeout is in the error's tree when dockerd did not reach a state in time.
	ErrTimeout = fault.ErrTimeout
	// ErrNoJournal is returned by OpenJournal when no recovery was begun.
	ErrNoJournal = errors.New("no recovery has been started")
	// ErrLocked is returned by Run and Rollback while another process runs a recovery or
	// a rollback in the same state directory. It is unrelated to autolock.
	ErrLocked = durable.ErrLocked
	// ErrUnknownManager is returned by NewPlan for a named manager whose name is
	// not the host name of any manager in the log.
	ErrUnknownManager = errors.New("no manager of that name in the log")
	// ErrOtherDir is returned by NewPlan for a directory that dockerd on this host does not use.
	// dockerd would create another swarm in its own directory.
	ErrOtherDir = errors.New("dockerd on this host uses another swarm directory")
	// ErrAddressTaken is returned by NewPlan and Run while a manager answers at the
	// new address of this manager.
	ErrAddressTaken = errors.New("another manager already uses the new address")
	// ErrClonedManager is returned by NewPlan on a host whose directory was copied from a
	// manager that participates in raft from another host.
	ErrClonedManager = errors.New("this host is a clone of another manager")
	// ErrClock is returned by NewPlan when the node certificate is not valid yet. dockerd does not
	// start with such a certificate, whatever its options.
	ErrClock = errors.New("the host's clock is behind")
	// ErrExternalCA is returned by NewPlan and Run for an expired certificate of a swarm whose log
	// contains no CA key to renew it with.
	ErrExternalCA = nodedir.ErrExternalCA
	// ErrCAUnavailable is returned by Run for a manager that gets no certificate to join
	// with, in a swarm that uses an external CA. ErrTimeout is in its tree.
	ErrCAUnavailable = errors.New("the node is waiting for the swarm's external CA to sign its certificate")
	// ErrDamaged is returned by NewPlan for a log that is damaged before its
	// end, unless PlanOptions.AcceptLoss is set.
	ErrDamaged = errors.New("the log is damaged, and the entries after the damage are lost")
	// ErrNotFenced is returned by Run while an unreachable manager may still act on
	// its log, and by NewPlan if a manager named in PlanOptions.Fenced still answers.
	ErrNotFenced = errors.New("unreachable managers are not fenced")
	// ErrBehind is returned by NewPlan when another manager's log is newer than
	// the survivor's.
	ErrBehind = errors.New("another manager has a newer log")
	// ErrStopped is in the tree of Status's error for a dockerd that is known not to run: on its own
	// host, nothing listens on its socket.
	ErrStopped = errors.New("dockerd is not running")
	// ErrHostKeyChanged is in the tree of Status's error if ssh knows another key for the host.
	ErrHostKeyChanged = errors.New("has a new ssh host key")
	// ErrUnknownWorker is returned by NewPlan for a node to promote that is not
	// a worker in the log.
	ErrUnknownWorker = errors.New("no worker of that name in the log")
	// ErrManagersRunning is returned by NewPlan and Run for a rewind if a manager is reachable and the
	// plan does not make it leave.
	ErrManagersRunning = errors.New("other managers are still running and would keep the changes that the rewind discards")
	// ErrForeign is returned by NewUndelete and RunUndelete for a state that
	// belongs to a swarm other than the running one.
	ErrForeign = undelete.ErrForeign
	// ErrNotInState is returned by NewUndelete and RunUndelete for a name that the
	// state does not contain.
	ErrNotInState = undelete.ErrNotInState
	// ErrRefused is returned by Undelete.Refused: objects cannot be restored.
	ErrRefused = undelete.ErrRefused
	// ErrCostsQuorum is returned by NewPlan and Run: without that manager the
	// others would not be a majority.
	ErrCostsQuorum = errors.New("the swarm would lose its quorum")
	// ErrMayReturn is returned by NewPlan for a manager that is missing from a swarm
	// with a quorum, and that may come back with its log.
	ErrMayReturn = errors.New("the manager may come back by itself")
	// ErrAlive is returned by NewPlan for a node to remove that still sends
	// heartbeats.
	ErrAlive = errors.New("the node is still running")
	// ErrManagerUnreachable is returned by NewPlan for a broken manager that cannot be
	// reached from this host.
	ErrManagerUnreachable = errors.New("the manager cannot be repaired from this host")
	// ErrPortHeld is returned by Run for a dockerd whose manager cannot listen on its port. Usually
	// dockerd itself holds the port for a manager that exited during startup: that manager's listener
	// is never closed (swarmkit manager.go, serveListener), and only a restart of dockerd frees it.
	ErrPortHeld = errors.New("the manager's port is in use")
	// ErrInSwarm is returned by Daemon.Join for a dockerd that is in a swarm. After a killed run, it
	// can mean that the join of that run has just succeeded, because dockerd continues a join when the
	// caller is gone.
	ErrInSwarm = errors.New("dockerd is already in a swarm")
	// ErrLeftDown is in the tree of the error of Run, Rollback and RedirectWorker when a dockerd that
	// was stopped could not be started again.
	ErrLeftDown = fault.ErrLeftDown
	// ErrUnlocking is in the tree of the error of Daemon.Unlock for a dockerd that has accepted the
	// key but did not become the leader in time. It may still do so.
	ErrUnlocking = errors.New("dockerd accepted the unlock key but is not the leader yet")
	// ErrUnfinished is returned by Run while another recovery has its directory in
	// place and can still be rolled back.
	ErrUnfinished = errors.New("another recovery is not finished")
	// ErrEarlierRelease is returned by Run for a journal that lacks what the remaining steps need.
	ErrEarlierRelease = errors.New("an earlier release of swarmdr began it, and this one cannot continue it")
	// ErrNoExchange is returned by NewPlan and Run where the swarm directory cannot be exchanged
	// for another one in one step.
	ErrNoExchange = errors.New("the swarm directory cannot be swapped")
	// ErrNoSpaceForCopy is returned by NewPlan and Run while the file system of the swarm
	// directory has no space for the copy that the recovery works on.
	ErrNoSpaceForCopy = errors.New("not enough disk space for the working copy")
	// ErrDiskFull is returned by NewPlan while there is no disk space for a raft log.
	ErrDiskFull = errors.New("the disk is full")
)
