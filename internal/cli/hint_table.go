package cli

import (
	"context"
	"io/fs"
	"syscall"

	"github.com/swarmdr/swarmdr/internal/agent"
	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/cluster/keyring"
	"github.com/swarmdr/swarmdr/internal/cluster/rpc"
	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/docker/dockerd"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
	"github.com/swarmdr/swarmdr/internal/docker/lease"
	"github.com/swarmdr/swarmdr/internal/docker/sandbox"
	"github.com/swarmdr/swarmdr/internal/docker/swarmdir"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/backup"
	"github.com/swarmdr/swarmdr/internal/ops/catalog"
	"github.com/swarmdr/swarmdr/internal/ops/drill"
	"github.com/swarmdr/swarmdr/internal/ops/keys"
	"github.com/swarmdr/swarmdr/internal/ops/restore"
	"github.com/swarmdr/swarmdr/internal/ops/setup"
	"github.com/swarmdr/swarmdr/internal/ops/verify"
	"github.com/swarmdr/swarmdr/internal/ops/volume"
	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/report/compose"
	"github.com/swarmdr/swarmdr/internal/report/logview"
	"github.com/swarmdr/swarmdr/internal/report/notify"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/file"
	"github.com/swarmdr/swarmdr/internal/store/kit"
	"github.com/swarmdr/swarmdr/internal/store/pitr"
	"github.com/swarmdr/swarmdr/internal/store/restic"
	"github.com/swarmdr/swarmdr/internal/store/s3"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/durable"
	"github.com/swarmdr/swarmdr/pkg/delta"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

const quorumMayBeLost = "the quorum may be lost: check `swarmdr quorum`; the engine waits until the others are unlocked too, or until it is killed"

const keyLost = "if it is lost: `swarmdr runbook unlock-key-lost`"

const noneLeft = "if no manager is left: `swarmdr runbook all-managers-lost`"

// criticalHints take precedence over all others.
func criticalHints() []hintEntry {
	return []hintEntry{
		{errInterrupted, exitInterrupted, ""},
		{snapshot.ErrEngineDown, exitEngine, "start dockerd by hand and unlock it: systemctl start docker && docker swarm unlock"},
		{recovery.ErrLeftDown, exitEngine, "start it there: `swarmdr recover unfence` if a recovery holds it, otherwise systemctl start docker"},
		{verify.ErrBreaks, exitBroken, "look at `swarmdr quorum` on every manager, and at `swarmdr runbook snapshot-bad`; once you know the cause: `swarmdr snapshot protect latest --accept-breaks --reason WHY`"},
		{keyring.ErrNotSaved, exitFailed, "the swarm has the new key: run the same command again; docker swarm unlock-key -q prints the key"},
	}
}

// backupHints are for managers that are stopped for a backup.
func backupHints() []hintEntry {
	return []hintEntry{
		{backup.ErrNotUp, exitEngine, "look at `swarmdr quorum`, and at dockerd and the agent on that manager; then `swarmdr backup --all --newer-than 12h` goes on"},
		{backup.ErrUnsafe, exitRefused, "look at `swarmdr quorum`; `swarmdr backup --all --mode hot` stops nothing"},
		{backup.ErrDataMove, exitRefused, "leave out --mode to take a hot backup instead, or pin each service to the node that has its data; --allow-data-move accepts the risk"},
		{backup.ErrNoAgent, exitRefused, "each manager needs an agent for --all: systemctl start swarmdr there; `swarmdr backup` backs up this manager without an agent"},
		{lease.ErrHeld, exitRefused, "wait for it to end, or give --lock-wait; if its holder died, the lease expires within 5 minutes"},
		{lease.ErrLost, exitRefused, "another swarmdr may be stopping managers now: look at `swarmdr quorum`, then run it again; --newer-than skips the managers that are done"},
		{backup.ErrIncomplete, exitFailed, "bring them back (see `swarmdr quorum`); then `swarmdr backup --all --newer-than 12h` does the rest"},
		{dockerd.ErrNoRestart, exitRefused, "fix that first, and run the same command again; `swarmdr backup --mode hot` stops nothing"},
		{dockerd.ErrOtherHost, exitRefused, "run it on that manager, or give the docker host of this one: --host, DOCKER_HOST or host in the configuration"},
		{dockerd.ErrUnsafe, exitRefused, "look at `swarmdr quorum`; `swarmdr backup --mode hot` stops nothing"},
	}
}

func recoveryHints() []hintEntry {
	return []hintEntry{
		{recovery.ErrServicesDown, exitAtRisk, "`swarmdr services` shows what each service needs"},
		{recovery.ErrDataMissing, exitRefused, "copy the data first; --on NODE names another node that has it, and --force accepts an empty volume"},
		{recovery.ErrServiceNotHeld, exitUsage, "`swarmdr services` shows which services are held"},
		{recovery.ErrDamaged, exitDamaged, "take the log of another manager, or a snapshot: `recover plan --snapshot latest`; --accept-loss keeps only the entries before the damage"},
		{recovery.ErrClock, exitRefused, "set the clock of that host and plan again"},
		{recovery.ErrExternalCA, exitRefused, "run it on a manager whose certificate is valid; or let your CA sign one for the same key, with CN=NODE, OU=swarm-manager and O=CLUSTER. Replace certificates/swarm-node.crt with it and plan again. To make the request: `swarmdr key strip --out FILE`, then sed /:/d FILE | openssl req -new -key /dev/stdin -subj /O=CLUSTER/OU=swarm-manager/CN=NODE"},
		{recovery.ErrHeld, exitRefused, "once that recovery is over or abandoned, run `swarmdr recover unfence` on the held manager to start it"},
		{recovery.ErrCAUnavailable, exitFailed, "make sure that the CA answers the managers, and run the same command again: it continues where it stopped"},
		{recovery.ErrStuck, exitFailed, "run the same command again: it takes the manager's vote away and joins it once more"},
		{recovery.ErrStillRunning, exitRefused, "run `swarmdr recover retire --new-addr ADDRESS` on the old host, with the address of this one. If the old host cannot be backed up, stop and disable its dockerd and its agent. If NAT forwards the old address to this host, stop both here"},
		{recovery.ErrAddressGone, exitRefused, "see `swarmdr runbook new-addresses`"},
		{restore.ErrNotOnlyManager, exitRefused, "move one manager at a time: see `swarmdr runbook replace-host`"},
		{restore.ErrOtherToken, exitRefused, "run `swarmdr recover retire` without --confirm and --undo to see the token"},
		{restore.ErrMoved, exitRefused, "to go back without a loss, retire the new host and restore here. To discard its changes, run `swarmdr recover rollback` there, or wipe it, and then add --discard-newer here"},
		{dockerd.ErrRetired, exitRefused, "back up on the new host"},
		{restore.ErrManagerAlive, exitRefused, "recover on that manager, without --snapshot"},
		{recovery.ErrRevivable, exitRefused, "start and unlock them, and the quorum comes back; --fenced NAME gives up a manager's log, --method recovers the only manager of a swarm anyway"},
		{recovery.ErrNotFenced, exitRefused, "a silent majority looks the same as a dead one: stop each of them or cut it off, then give your word with --fenced NAME,NAME; or reach its daemon with --manager"},
		{recovery.ErrBehind, exitRefused, "acknowledged writes may be in the newer log alone: run it on that manager; --behind NAME gives that log up"},
		{recovery.ErrLogPositionUnknown, exitRefused, "acknowledged writes may exist only in that log. Run `swarmdr recover evidence -o json` on that manager and pass the output with --survivor FILE. With its agent, or an ssh:// address in --manager, swarmdr does that for you; --behind NAME gives that log up unseen"},
		{recovery.ErrMayReturn, exitRefused, "start its daemon and unlock it; if the daemon exits at every start, as after a rollback of its virtual machine, --replace NAME joins it anew"},
		{recovery.ErrCostsQuorum, exitRefused, "bring other managers back first: `swarmdr quorum`"},
		{recovery.ErrAlive, exitRefused, "check its services with `swarmdr services --if-drained NODE`; then demote it, if it is a manager, and let it leave: docker node demote, docker swarm leave"},
		{recovery.ErrManagerUnreachable, exitRefused, "run it on the broken manager, with its --dir and a working manager in --manager; --remove NAME gives a dead manager up"},
		{recovery.ErrDiskFull, exitRefused, "make room and restart its daemon: a manager whose disk was full usually comes back by itself"},
		{recovery.ErrNoSpaceForCopy, exitRefused, "make room there: nothing was changed"},
		{recovery.ErrSwarmContinued, exitRefused, "the old directory is kept: `swarmdr recover status` names it"},
		{recovery.ErrQuorumAlive, exitRefused, "repair the others and this manager will follow; a recovery would destroy what the majority wrote"},
		{recovery.ErrNoLeader, exitRefused, "`swarmdr quorum` on each of them names those that do not reach each other: once port 2377/tcp is open both ways, they elect a leader. Where it cannot be opened, stop the others and give --fenced NAME,NAME"},
		{recovery.ErrJoined, exitRefused, "remove them first, or go on: `swarmdr recover status`"},
		{recovery.ErrOldLost, exitDamaged, "nothing was changed; put it back where it was, or go on with the recovery: `swarmdr recover status`"},
		{recovery.ErrUndoing, exitRefused, "`swarmdr recover status` shows the command that resumes it"},
		{recovery.ErrNotWorker, exitRefused, "managers join again: `swarmdr recover plan`"},
		{recovery.ErrNoManagerReachable, exitFailed, "is the address right, and port 2377 open?"},
		{engine.ErrNoContext, exitUsage, "`docker context ls` lists the contexts; they are those of the user that this runs as, unless DOCKER_CONFIG is set"},
		{recovery.ErrNotHere, exitUsage, "run the recovery on a host that has a manager's old address, so that the workers find it; only to move the swarm to a new address, give that with --advertise-addr"},
		{recovery.ErrEvidenceChanged, exitRefused, "look at `swarmdr recover plan` again, with the same flags, and confirm its token"},
		{recovery.ErrUnfinished, exitRefused, "`swarmdr recover run --confirm` with its token resumes it; `swarmdr recover rollback --confirm` undoes it"},
		{recovery.ErrNoExchange, exitRefused, "while dockerd is stopped, turn it into a plain directory: `cp -a DIR DIR.copy`, `umount DIR` if it is a mount point, `mv DIR DIR.before`, `mv DIR.copy DIR`; take the mount out of /etc/fstab, or mount the data root of dockerd instead. The file system must support renameat2(EXCHANGE), as ext4, xfs, btrfs and ZFS from 2.2 do"},
		{recovery.ErrNothingToDo, exitRefused, "look at `swarmdr quorum`"},
		{recovery.ErrNotVoter, exitRefused, "recover on a manager that was not removed"},
		{recovery.ErrOtherNodes, exitRefused, "they would lose their manager. If you do not need that swarm, run `docker swarm leave --force` on each of them (demote a manager first), and `docker node rm --force NAME` here"},
		{recovery.ErrOtherSwarm, exitRefused, "let it leave that swarm first, or name another daemon; for a snapshot, --other-swarm sets the directory of another swarm aside"},
		{recovery.ErrManagersRunning, exitRefused, "name each with --manager NAME=URL, so that swarmdr makes it leave, or stop it and give --fenced NAME"},
		{recovery.ErrForeign, exitRefused, "--other-swarm lets them in anyway"},
		{recovery.ErrNotInState, exitFailed, "`swarmdr log state --at` shows what existed; `swarmdr log show` shows when it was removed"},
		{recovery.ErrRefused, exitRefused, "remove or rename what is in the way, or export it: `swarmdr log export`"},
	}
}

// busyHints are for work that is going on elsewhere.
func busyHints() []hintEntry {
	return []hintEntry{
		{dockerd.ErrBusy, exitRefused, "wait for it to end"},
		{durable.ErrLocked, exitRefused, "another swarmdr works on this manager: wait for it to end"},
	}
}

// kitHints are for the recovery kit and its records.
func kitHints() []hintEntry {
	return []hintEntry{
		{kit.ErrNotKit, exitKey, "give the file that `swarmdr setup` or `swarmdr kit create` wrote; a plain identity belongs in --identity"},
		{kit.ErrDamaged, exitKey, "use another copy, or compare the lines from BEGIN SWARMDR KIT to END SWARMDR KIT with the original"},
		{kit.ErrNeedPassphrase, exitKey, "give it with --kit-passphrase-file, or with --identity-passphrase-file if the kit is the --identity"},
		{kit.ErrBadPassphrase, exitKey, "the kit is intact: check the passphrase"},
		{host.ErrNotRecipient, exitKey, "use --identity to name the identity of one of the recipients in the configuration"},
		{host.ErrKeyNotStored, exitKey, "give the unlock key with --unlock-key-file; on a running manager, `swarmdr setup --separate-unlock-key=false` stores the current one"},
		{keys.ErrNewerUntrusted, exitDamaged, "if one of your managers made them, run `swarmdr setup --kit FILE` there; otherwise somebody with write access to the store has forged them"},
		{host.ErrNoRecords, exitDamaged, "run `swarmdr setup --kit FILE` on a running manager; if the managers use another store now, name it with --store"},
		{keys.ErrUnknownSigner, exitUsage, "`swarmdr kit check --kit FILE` lists the signers"},
		{keys.ErrDependents, exitRefused, "name each of them: as another SIGNER to revoke it, or with --keep if you know that it belongs to one of your managers"},
		{keys.ErrWrongToken, exitRefused, "run it again without --confirm: it shows the plan and its token"},
		{host.ErrSwarmReplaced, exitRefused, "`swarmdr status` says how to put the old swarm back. To keep the new swarm, run `swarmdr recover accept` first"},
		{setup.ErrNotSetUp, exitUsage, "run `swarmdr setup`, which also writes a kit"},
		{setup.ErrHasKit, exitRefused, "`swarmdr setup` connects a manager to that kit, and --kit FILE reissues it; if it is lost, give --new-anchor"},
	}
}

// keyHints are for unlock keys and identities.
func keyHints() []hintEntry {
	return []hintEntry{
		{keyring.ErrMissed, exitRefused, "start them and unlock them with `swarmdr key unlock`; with --allow-missed they keep the old key"},
		{keyring.ErrJustRotated, exitRefused, "it is done; --again rotates once more"},
		{swarmdir.ErrInside, exitRefused, "name another place with --out"},
		{errOnTerminal, exitRefused, "pipe it to where it is needed, or give --reveal"},
		{unlock.ErrLocked, exitKey, "give the unlock key with --unlock-key-file, --unlock-key-command or the configuration; " + keyLost},
		{unlock.ErrWrongKey, exitKey, "the key may have been rotated: try the key from before or after that; " + keyLost},
		{config.ErrNoCredential, exitFailed, "the credential exists only while the agent runs, and only if LoadCredential= names it: systemctl status swarmdr; or name a file that holds the secret, as with --unlock-key-file"},
		{snapshot.ErrPlugin, exitKey, "install the plugin in /usr/local/bin or /usr/bin; connect its hardware key, and run the command on a terminal if it needs a PIN"},
		{host.ErrNoIdentity, exitKey, "give the identity with --identity FILE, or the recovery kit with --kit FILE"},
		{snapshot.ErrNeedPassphrase, exitKey, "give it with --identity-passphrase-file"},
		{snapshot.ErrBadPassphrase, exitKey, ""},
		{snapshot.ErrNoIdentity, exitKey, "`swarmdr snapshot show NAME` names the recipients: one of their identities is needed"},
		{unlock.ErrNoIdentity, exitKey, "give the identity of one of its recipients"},
		{keys.ErrUnverified, exitKey, "use --dir to name a locked directory that this key opens"},
		{engine.ErrLocked, exitKey, "`swarmdr key unlock` unlocks managers"},
		{engine.ErrUnlockRefused, exitKey, "the key may have been rotated"},
	}
}

// storeHints are for stores and their snapshots.
func storeHints() []hintEntry {
	return []hintEntry{
		{file.ErrStaleMount, exitStore, "mount the disk of the store, then run `systemctl restart swarmdr`"},
		{file.ErrMissing, exitStore, "mount the disk or share of the store again; if the store is new on purpose, remove the file that remembers it, which the error names"},
		{backup.ErrDelivery, exitStore, "the snapshot is good where it is; the next backup, or `swarmdr snapshot drain`, delivers what the spool keeps"},
		{catalog.ErrProtected, exitRefused, "to change the reason, run `swarmdr snapshot unprotect` first"},
		{backup.ErrNoSpace, exitStore, "make room there, or name a place on a larger disk: spool.dir, or another store"},
		{backup.ErrSpoolMax, exitStore, "raise spool.max in the configuration, or make sure that a store is reachable: `swarmdr store check`"},
		{s3.ErrNoCredentials, exitStore, "put the keys into a file, and name it in the store's credentials_file: the units of swarmdr see neither root's ~/.aws nor the variables of a shell"},
		{snapshot.ErrStore, exitStore, "`swarmdr store check` shows what fails"},
		{snapshot.ErrNotExist, exitStore, "`swarmdr snapshot list` lists the snapshots"},
		{snapshot.ErrEmptyPolicy, exitUsage, "give --keep flags, or retention in the configuration"},
		{snapshot.ErrStalePlan, exitRefused, "run it again: it makes a new plan"},
		{snapshot.ErrSeveralClusters, exitUsage, "choose one with --cluster ID"},
		{snapshot.ErrAmbiguous, exitUsage, "give more of the name: `swarmdr snapshot list`"},
	}
}

const wasManager = "if this host was a manager, `swarmdr status` looks for the cause"

// damageHints are for damaged logs and snapshots.
func damageHints() []hintEntry {
	return []hintEntry{
		{raftlog.ErrNotSwarmDir, exitDamaged, "run it on a manager, or name the directory that holds raft/ and certificates/; " + wasManager + "; " + noneLeft},
		{raftlog.ErrWorkerDir, exitDamaged, "workers hold no raft log: run it on a manager; " + noneLeft},
		{snapshot.ErrNotManager, exitDamaged, "run it on a manager; " + wasManager + "; " + noneLeft},
		{raftlog.ErrNotInLog, exitFailed, "`swarmdr log show` shows what the log holds; for anything older: `swarmdr snapshot list`"},
		{logview.ErrNoObject, exitFailed, removedHint},
		{raftlog.ErrOldKey, exitFailed, "the log has no state from before its raft snapshot; an older snapshot may: `swarmdr snapshot list`"},
		{raftlog.ErrNewerFormat, exitDamaged, "use a newer swarmdr"},
		{snapshot.ErrNewerFormat, exitDamaged, "use a newer swarmdr"},
		{snapshot.ErrBadVerifier, exitUsage, "trusted_signers takes the contents of signing.pub of a manager"},
		{delta.ErrMissing, exitDamaged, "try another --store; `swarmdr snapshot list` shows what is kept; a new backup begins a new chain"},
		{delta.ErrTooLarge, exitDamaged, "this swarmdr did not write that object: try another --store, or an --at before it; a new backup begins a new chain"},
		{delta.ErrDamaged, exitDamaged, "try another --store, or an --at before it; a new backup begins a new chain"},
		{delta.ErrNotEndorsed, exitDamaged, "it was planted, or the CA was rotated since the snapshot: list your managers in trusted_signers"},
		{delta.ErrSeveralTimelines, exitUsage, "choose one with --timeline ID; `swarmdr snapshot list` shows them"},
		{delta.ErrNoTimeline, exitUsage, "`swarmdr snapshot list` shows the timelines"},
		{pitr.ErrNotRetained, exitFailed, "`swarmdr snapshot list` shows how far each chain reaches"},
		{snapshot.ErrDamaged, exitDamaged, "the archive was already damaged when it was sealed: use another snapshot"},
		{snapshot.ErrUntrusted, exitDamaged, "whoever can write the store may have planted it; add its signer to trusted_signers only if you know it"},
		{host.ErrUnauthenticated, exitRefused, "whoever can write the store may have planted it: put signing.pub of the manager that made it into trusted_signers, or give --any-signer if you know that nobody else wrote there"},
		{snapshot.ErrDigest, exitDamaged, "the object was changed or cut after it was stored: use another snapshot"},
		{snapshot.ErrNotSealed, exitDamaged, "the object was replaced after it was stored: use another snapshot"},
		{snapshot.ErrMismatch, exitDamaged, "directories of different managers were mixed: use another copy"},
		{snapshot.ErrNotArchive, exitDamaged, "it was not made by swarmdr"},
		{snapshot.ErrContents, exitDamaged, "do not restore from it: use another snapshot"},
		{snapshot.ErrMalformed, exitDamaged, "the manifest was changed or cut after it was stored: use another snapshot"},
		{snapshot.ErrIncomplete, exitDamaged, "use another copy"},
		{raftlog.ErrNoCluster, exitDamaged, "if this manager has just joined, it has not received the log yet: use another manager or another copy"},
		{unlock.ErrCannotDecrypt, exitDamaged, "the node key and the log are of different times or managers: use another copy"},
		{unlock.ErrNotEscrow, exitDamaged, "name a file that `swarmdr key escrow` made"},
		{snapshot.ErrBehind, exitFailed, "look at the connection of this manager to the leader, or back up the leader"},
		{snapshot.ErrChanged, exitFailed, "the log is being compacted or its key rotated: try again"},
	}
}

// engineHints are for engines and swarms that refuse or do not answer.
func engineHints() []hintEntry {
	return []hintEntry{
		{keyring.ErrNotTaken, exitFailed, "keep the old key: `swarmdr key check` on each manager shows which one it needs"},
		{engine.ErrNoAutolock, exitFailed, "docker swarm update --autolock=true switches it on"},
		{engine.ErrUnlockHangs, exitFailed, quorumMayBeLost},
		{keyring.ErrNoAnswer, exitFailed, quorumMayBeLost},
		{recovery.ErrObjectsMissing, exitFailed, "the old directory is kept beside the new one: `swarmdr recover status` names it"},
		{recovery.ErrNoJournal, exitFailed, "`swarmdr recover plan` begins one"},
		{recovery.ErrPortHeld, exitFailed, "usually dockerd itself holds it: restart dockerd on that host, and run the same command again; `swarmdr services --if-stopped NODE` shows first what a restart does to its tasks"},
		{recovery.ErrTimeout, exitFailed, "run the same command again: it continues where it stopped"},
		{recovery.ErrUnknownWorker, exitUsage, "name workers by their host names: `swarmdr log state node`"},
		{recovery.ErrClonedManager, exitRefused, "the original stays as it is: have this host forget its copy with `docker swarm leave --force`, and join it as a node of its own"},
		{recovery.ErrOtherDir, exitUsage, "leave --dir out, or use --host to name the docker host that owns the directory"},
		{recovery.ErrAddressTaken, exitRefused, "the swarm may have been recovered there: check `docker node ls` on that host; otherwise give this host an address of its own with --advertise-addr"},
		{recovery.ErrAmbiguousName, exitUsage, "`swarmdr log state node` shows which node has which address; every option that takes a host name takes a node id"},
		{recovery.ErrUnknownManager, exitUsage, "name managers by their host names in the log: `swarmdr log state node`; for a new machine, use the name of the lost manager whose place it takes"},
		{compose.ErrNotFound, exitFailed, "`swarmdr log state service` lists the services; " + removedHint},
		{host.ErrNoDir, exitFailed, "is dockerd running? --host or DOCKER_HOST names it; if it is stopped, name the swarm directory: --dir, or swarm_dir in the configuration"},
		{engine.ErrUnavailable, exitFailed, "is dockerd running? --host or DOCKER_HOST names it"},
		{engine.ErrNoLeader, exitFailed, "the quorum may be lost: check `swarmdr quorum`; `swarmdr recover plan` shows the way out"},
		{engine.ErrNotManager, exitFailed, "run it on a manager; " + wasManager},
		{health.ErrNoSwarm, exitFailed, "run it on a manager"},
	}
}

func labHints() []hintEntry {
	return []hintEntry{
		{lab.ErrInside, exitRefused, "leave the lab first: this command would kill its own process"},
		{lab.ErrGone, exitFailed, "a lab does not outlive a reboot: `swarmdr lab up` makes it anew"},
		{lab.ErrNotOurs, exitRefused, "name an empty or a new directory with --dir"},
		{lab.ErrNoNode, exitUsage, "`swarmdr lab ls` lists the hosts"},
		{lab.ErrNoLab, exitFailed, "`swarmdr lab up` makes one; --dir names another"},
		{sandbox.ErrNoEngine, exitFailed, "apt-get install docker.io, or name another engine with --dockerd"},
		{lab.ErrNotStatic, exitFailed, "build it with CGO_ENABLED=0"},
		{lab.ErrNotRoot, exitFailed, "run it with sudo"},
	}
}

func notifyHints() []hintEntry {
	return []hintEntry{
		{notify.ErrNoTargets, exitUsage, "set notify.urls_file in the configuration, or try URLs with --urls-file"},
		{notify.ErrTarget, exitUsage, "shoutrrr.nickfedor.com lists the services and how their URLs are written"},
		{notify.ErrPing, exitUsage, ""},
	}
}

func volumeHints() []hintEntry {
	return []hintEntry{
		{volume.ErrUnconfirmed, exitRefused, ""},
		{restic.ErrUnusable, exitFailed, "install restic on that host, for example with `apt-get install restic`, or set volumes.restic"},
		{volume.ErrNoAgent, exitFailed, "run `swarmdr setup` on that host, and open its port 2378/tcp to the managers"},
		{node.ErrHasData, exitRefused, "`swarmdr volume restore SERVICE --keep-old` renames the existing data first"},
		{node.ErrNotAllowed, exitRefused, "run `swarmdr setup --bind-path DIRECTORY` on that host, or leave the mount out with the label " + workload.MountsLabel},
		{volume.ErrIncomplete, exitRefused, "copy that data to the node, or leave the mount out with the label " + workload.MountsLabel},
		{volume.ErrNoNode, exitRefused, "name another node with --on NODE, or a new host with --worker NAME=ssh://root@ADDRESS"},
		{volume.ErrNoBackup, exitFailed, "`swarmdr volume list` shows the backups; `swarmdr volume restore --from NODE` uses those of another node"},
		{volume.ErrNoIdentity, exitKey, "give the recovery kit with --kit FILE, or an identity with --identity FILE"},
		{volume.ErrUnknownSigner, exitDamaged, "use --kit, or set trusted_signers; --any-signer accepts the risk"},
		{volume.ErrShrink, exitRefused, "check the retention in the configuration; `swarmdr volume backup --allow-shrink` applies it"},
		{volume.ErrTooLarge, exitFailed, "name a directory on a disk with --scratch"},
		{volume.ErrNotRestorable, exitDamaged, "if a backup is missing, run `swarmdr volume backup`; a new backup reuses damaged data, so for damage see docs/volumes.md"},
		{volumes.ErrNotStored, exitStore, "the node and this manager must use the same store; a directory must be mounted on both"},
		{recovery.ErrRestoreUnfinished, exitRefused, "run `swarmdr volume restore` again; --force starts the service on incomplete data"},
	}
}

func drillHints() []hintEntry {
	return []hintEntry{
		{drill.ErrDiffers, exitDamaged, "the report names what differs; drill with an older snapshot: `swarmdr snapshot list`"},
		{drill.ErrUntrustedBackups, exitDamaged, "run `swarmdr setup --kit FILE` on the manager that made them; if none of your managers did, see `swarmdr runbook ransomware`"},
		{drill.ErrNotClosed, exitRefused, "do not trust this drill: the report shows what it found on its host"},
		{drill.ErrNotAllowed, exitFailed, "run it as root; in a container or a sandbox it needs CAP_SYS_ADMIN"},
		{drill.ErrEngine, exitFailed, "its output says why; if it was killed, it ran out of memory. A real recovery may fail the same way: drill with more memory and processors, or while the host is idle; --dockerd PATH names another engine"},
		{drill.ErrSlow, exitFailed, "a recovery on such a host would be as slow: drill with more processors and memory, or while the host is idle"},
		{drill.ErrHost, exitFailed, ""},
		{drill.ErrUnsigned, exitDamaged, "it was changed, or its signer is not trusted: give --signer FILE with signing.pub of the host that ran the drill"},
		{drill.ErrMalformed, exitDamaged, "name a file that `swarmdr drill --report` wrote"},
		{drill.ErrNewerFormat, exitDamaged, "use a newer swarmdr"},
		{drill.ErrNotProven, exitFailed, "the report says why; drill again, or with an older snapshot: `swarmdr snapshot list`"},
	}
}

func agentHints() []hintEntry {
	return []hintEntry{
		{setup.ErrNoSettings, exitRefused, "start the agent there, with agent.share_settings, and open port 2378; or give the recovery kit with --kit FILE; or give --store and the --recipient of the other managers. To begin anew with another identity: docker config rm " + setup.ClaimName},
		{setup.ErrNoSystemd, exitFailed, "give --no-agent, and have your init system run `swarmdr agent`"},
		{setup.ErrNotInstalled, exitFailed, "copy it to /usr/local/bin, or install the package"},
		{setup.ErrAgent, exitFailed, "journalctl -u swarmdr says why; then run `swarmdr setup` again"},
		{rpc.ErrImpostor, exitFailed, "the address belongs to another manager now: `swarmdr quorum` shows who is where"},
		{rpc.ErrUntrusted, exitFailed, "whatever listens there is not a manager of this swarm: is the address right, and its certificate valid?"},
		{rpc.ErrRefused, exitFailed, "is this node still a manager? Check `docker node ls`; the others learn of a new manager within seconds"},
		{rpc.ErrUnresponsive, exitFailed, "the backup may still be running: `swarmdr snapshot list` on that manager shows the result"},
		{rpc.ErrNewer, exitFailed, "use the same swarmdr on all managers"},
		{rpc.ErrBusy, exitRefused, "wait for it to end"},
		{rpc.ErrUnknownSchedule, exitUsage, "name one of the schedules in the configuration"},
		{rpc.ErrInUse, exitRefused, "only one agent can run on a machine: systemctl status swarmdr"},
		{rpc.ErrNotLoopback, exitUsage, "name 127.0.0.1:PORT or [::1]:PORT; use your own proxy for remote access"},
		{rpc.ErrNoIdentity, exitFailed, "run it on a manager, as root"},
		{agent.ErrAutopilotOff, exitFailed, "set autopilot.managers on all managers and spares, and reload their agents: `swarmdr config reference` shows the settings"},
		{agent.ErrAutopilotIdle, exitFailed, "run it on a manager; if you have just changed the configuration: systemctl reload swarmdr"},
		{rpc.ErrNoAgent, exitFailed, "is `swarmdr agent` running there, and its port, 2378, open between the managers? systemctl status swarmdr"},
	}
}

// generalHints are for any command.
func generalHints() []hintEntry {
	return []hintEntry{
		{syscall.ENOSPC, exitFailed, "make room, or set state_dir to a larger file system"},
		{context.DeadlineExceeded, exitFailed, ""},
		{fs.ErrPermission, exitFailed, "run it as root"},
	}
}

const removedHint = "if it was removed, give a moment before that with --at INDEX|TIME: `swarmdr log show --op remove` shows when"
