package notify

import (
	"regexp"
	"strings"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
)

const setupCommand = "swarmdr setup"

var isPlainName = regexp.MustCompile(`^[-a-z0-9_.]+$`).MatchString

// nextStep returns a remedy only if it is harmless, and has no condition and no placeholder. It leaves each choice between
// remedies to status, because an alarm may be hours old when somebody reads it.
func (f finding) nextStep(r *health.Report) (host, command string) {
	switch f.code {
	case quorum.CodeNotSetUp, quorum.CodeSigner:
		return f.subject, setupCommand
	case quorum.CodeDisabled:
		return f.subject, "systemctl enable swarmdr"
	case quorum.CodeOutdated:
		return r.Local.Hostname, "swarmdr backup --mode hot"
	case quorum.CodeDataStale:
		if isPlainName(f.subject) {
			return r.Local.Hostname, "swarmdr volume backup " + f.subject
		}
	case quorum.CodeNoKit:
		if l := managerNamed(r, f.subject).Local; l != nil && l.Kit != nil && l.Kit.Anchor == "" {
			return f.subject, setupCommand
		}
	case quorum.CodeKeyWrong:
		if l := managerNamed(r, f.subject).Local; l != nil && l.KeySource.Kind == quorum.KeyFile && l.State != "locked" {
			return f.subject, setupCommand
		}
	case quorum.CodeHostReplaced:
		return f.oldHost, statusCommand
	case quorum.CodeCause, quorum.CodeUnfinished, quorum.CodeLocked, quorum.CodeDisk: // status shows more on the affected host
		return f.subject, statusCommand
	}
	if strings.HasPrefix(f.key, missing) { // status does not show why
		return r.Local.Hostname, "journalctl -e -u swarmdr"
	}
	return r.Local.Hostname, statusCommand
}
