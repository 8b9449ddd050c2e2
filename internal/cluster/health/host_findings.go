package health

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/swarmdr/swarmdr/internal/cluster/keyring"
	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/rules/replacement"
	"github.com/swarmdr/swarmdr/internal/sys/remedy"
	"github.com/swarmdr/swarmdr/internal/sys/words"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// UnfinishedJournal returns nil if there is no unfinished recovery, or this user may not read the journal.
func UnfinishedJournal(stateDir string) (*recovery.Journal, error) {
	j, err := recovery.OpenJournal(stateDir)
	switch {
	case errors.Is(err, recovery.ErrNoJournal), errors.Is(err, fs.ErrPermission):
		return nil, nil
	case err != nil:
		return nil, err
	case !j.IsUnfinished():
		return nil, nil
	case j.IsOfEarlierRelease() && j.Undo == nil && !j.Recovered().IsZero(): // that release left the rest to the operator
		return nil, nil
	}
	return j, nil
}

// FindUnfinished reports a recovery on this host that has steps left, unless it is running.
func FindUnfinished(hostname, stateDir string) (all quorum.Findings) {
	switch j, err := UnfinishedJournal(stateDir); {
	case err != nil:
		all.Add(quorum.StatusWarning, quorum.CodeUnfinished, hostname, "it is not known whether the last recovery on %s has finished: %v", hostname, err)
	case j != nil && !j.IsRunning():
		all.Add(quorum.StatusWarning, quorum.CodeUnfinished, hostname, "a recovery on %s is unfinished", hostname).
			Fix(remedy.Say("Run %s for the command that continues it", statusOn(hostname)))
	}
	return all
}

// FindKeyOnWorker reports that this host, which must be a worker, has an unlock key. swarmdr does not delete the key,
// because the host may be promoted again, and no other host may have the earlier keys.
func FindKeyOnWorker(h *host.Host) (all quorum.Findings) {
	file := cmp.Or(h.Config.UnlockKeyFile, filepath.Join(filepath.Dir(h.Options().ConfigPath()), "unlock-key"))
	var action string
	switch files := keyring.Files(file); {
	case len(files) > 0:
		action = "delete " + words.List(files) + ", and remove unlock_key_file from the configuration"
	case config.IsCredential(file):
		action = "delete the systemd credential, and remove unlock_key_file from the configuration"
	case len(h.Config.UnlockKeyCommand) > 0:
		action = "revoke its access to the key, and remove unlock_key_command from the configuration"
	default:
		return nil
	}
	hostname, _ := os.Hostname()
	all.Add(quorum.StatusWarning, quorum.CodeKeyOnWorker, hostname, "%s is a worker, but has the unlock key", hostname).
		Fix(remedy.Say("Unless it is a spare or will be promoted again, %s on %s", action, hostname))
	return all
}

// FindReplaced returns the one finding of a replaced host.
func FindReplaced(v *replacement.Verdict) (all quorum.Findings) {
	old := oldHost(v.Hostname, v.Addr)
	all.Add(quorum.StatusCritical, quorum.CodeHostReplaced, v.Hostname, "%s", v).
		Explain(v.DescribeRunning()).
		Fix(remedy.Say("Run %s", statusOn(old))).
		OldHost = old
	return all
}

// FindReturned is a manager's finding about a removed node.
func FindReturned(hostname, ip string, hasSuccessor bool) quorum.Finding {
	fate := "removed"
	if hasSuccessor {
		fate = "replaced"
	}
	var all quorum.Findings
	old := oldHost(hostname, ip)
	all.Add(quorum.StatusWarning, quorum.CodeHostReplaced, hostname, "%s was %s, and is running again", hostname, fate).
		Explain("The swarm gives it no tasks, but its disk may have writes that no backup has").
		Fix(remedy.Say("Run %s", statusOn(old))).
		OldHost = old
	return all[0]
}

// IsLockedAfterDemotion reports whether an unlock is all that this host needs. That is then its only problem, because the
// managers refuse its requests.
func (r *Report) IsLockedAfterDemotion() bool {
	return r.DemotedBy != "" && r.Local.State == string(engine.StateLocked)
}

func (r *Report) findDemoted() (all quorum.Findings) {
	all.Add(quorum.StatusWarning, quorum.CodeLocked, r.Local.Hostname, "%s is locked, and was demoted while it was down", r.Local.Hostname).
		Explain("The swarm of " + r.DemotedBy + " still lists it").
		Fix(remedy.RunAfter("To let it take its present role", remedy.Cmd("swarmdr key unlock")))
	return all
}

// oldHost adds the address, because the successor may have the same name.
func oldHost(hostname, ip string) string {
	if ip == "" {
		return "the old " + hostname
	}
	return "the old " + hostname + " (" + ip + ")"
}
