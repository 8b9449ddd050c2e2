package cli

import (
	"errors"
	"io/fs"
	"os"
	"slices"

	"github.com/spf13/cobra"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/volume"
	"github.com/swarmdr/swarmdr/internal/store/s3"
	"github.com/swarmdr/swarmdr/internal/sys/errkind"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// hintEntry is the hint and the exit code for one kind of error. The first match wins, so
// more serious errors come first.
type hintEntry struct {
	err  error
	code int
	hint string
}

// hints returns the whole table, most serious errors first.
func hints() []hintEntry {
	return slices.Concat(
		criticalHints(),
		backupHints(),
		recoveryHints(),
		volumeHints(),
		busyHints(),
		kitHints(),
		keyHints(),
		storeHints(),
		damageHints(),
		drillHints(),
		runHints(),
		engineHints(),
		labHints(),
		notifyHints(),
		agentHints(),
		generalHints(),
	)
}

func findHint(err error) (hintEntry, bool) {
	for _, a := range hints() {
		if errors.Is(err, a.err) {
			return a, true
		}
	}
	damage := (*raftlog.DamageError)(nil)
	shrink := (*snapshot.ShrinkError)(nil)
	if errors.As(err, &shrink) {
		return hintEntry{code: exitRefused, hint: "review the plan, and apply it with --allow-shrink"}, true
	}
	if errors.As(err, &damage) {
		return hintEntry{code: exitDamaged, hint: "use another copy. The log is damaged, and not merely cut off by an interrupted write"}, true
	}
	return hintEntry{}, false
}

type hinted struct {
	error
	hint string
}

func (e hinted) Unwrap() error { return e.error }

func hint(err error) string { return hintFor(os.Geteuid() == 0, err) }

func hintFor(isRoot bool, err error) string {
	if !isRoot && needsRoot(err) {
		return rootHint
	}
	if own := (hinted{}); errors.As(err, &own) {
		return own.hint
	}
	if problems := (*config.Error)(nil); errors.As(err, &problems) {
		return "`swarmdr config check` lists all problems, and `swarmdr config reference` explains each field"
	}
	if unknown, ok := errors.AsType[host.UnknownServiceError](err); ok && len(unknown.Known) > 0 {
		if errors.Is(err, volume.ErrNoBackup) { // the name may be right
			return suggestServices(unknown.Name, "services with a backup", unknown.Known)
		}
		return suggestServices(unknown.Name, "possible services", unknown.Known)
	}
	hasRemedy := errors.Is(err, engine.ErrNoContext) || lacksRecipient(err)
	if usage := (host.UsageError{}); errors.As(err, &usage) && !hasRemedy {
		return "see --help"
	}
	if failed := (*recovery.ReleaseError)(nil); errors.As(err, &failed) && failed.Remedy != "" {
		return failed.Remedy
	}
	a, ok := findHint(err)
	if text := hintForKind(errkind.Of(err)); text != "" && (!ok || errors.Is(a.err, snapshot.ErrStore)) {
		return text
	}
	if ok {
		return a.hint
	}
	if key := (*unlock.KeyFormatError)(nil); errors.As(err, &key) {
		return "run `docker swarm unlock-key -q` on an unlocked manager to print the key"
	}
	if key := (host.KeyError{}); errors.As(err, &key) {
		if errors.Is(key, fs.ErrNotExist) {
			return "check the path, or copy the file to this host"
		}
		return "use a file that contains the key, or a command that prints it"
	}
	return ""
}

// hintForKind is apart from the table, because a kind does not change the exit code.
func hintForKind(kind errkind.Kind) string {
	switch kind {
	case errkind.DiskFull:
		return "free disk space on that node, in the file system that the error names"
	case errkind.KeysRejected:
		return "on each node that has these keys, " + s3.NewKeysAdvice.String()
	}
	return s3.Advice(kind)
}

func lacksRecipient(err error) bool {
	return errors.Is(err, snapshot.ErrNoRecipient) || errors.Is(err, unlock.ErrNoRecipient)
}

// withFlagHint adds a remedy that only some commands have a flag for.
func withFlagHint(c *cobra.Command, err error) error {
	hasFlag := func(name string) bool { return c.Flags().Lookup(name) != nil }
	switch {
	case errors.Is(err, host.ErrNoDir) && hasFlag("dir"):
		return hinted{err, hint(err) + ". --dir names the swarm directory for one command"}
	case lacksRecipient(err) && hasFlag("recipient"):
		return hinted{err, hint(err) + ". Without a setup, name your own public key with --recipient KEY"}
	case errors.Is(err, host.ErrNoKitFile) && hasFlag("new-kit"):
		return hinted{err, hint(err) + ". In the first setup of a swarm, use --new-kit FILE instead"}
	}
	return err
}

// exitCode looks at the type of an error first, then at the table.
func exitCode(err error) int {
	status := exitStatus{}
	usage := host.UsageError{}
	key := host.KeyError{}
	if errors.As(err, &status) {
		return status.Code
	}
	if errors.As(err, &usage) {
		return exitUsage
	}
	if code, ok := stoppedExit(err); ok {
		return code
	}
	if errors.As(err, &key) && !errors.Is(err, errInterrupted) {
		return exitKey
	}
	if a, ok := findHint(err); ok {
		return a.code
	}
	format := (*unlock.FormatError)(nil)
	keyFormat := (*unlock.KeyFormatError)(nil)
	if errors.As(err, &format) || errors.As(err, &keyFormat) {
		return exitDamaged
	}
	return exitFailed
}
