package cli

import (
	"errors"
	"io/fs"
	"os"
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/drill"
)

// rootHint replaces the hints of the table for a user other than root. The table itself never advises to become root.
const rootHint = "this user lacks the permission. Run the command as root, for example with sudo"

func needsRoot(err error) bool {
	return errors.Is(err, fs.ErrPermission) || errors.Is(err, drill.ErrNotAllowed)
}

// readingCommands change neither a store nor this host.
var readingCommands = []string{
	"key check", "key open", "key strip", "kit check", "services", "volume files", "volume list",
	"log diff", "log rewind", "log show", "log state", "log verify",
	"log export config", "log export secret", "log export service", "log export stack",
	"snapshot fetch", "snapshot list", "snapshot show", "snapshot verify",
}

// readConfig does without root's configuration if the command only reads, and its command line names the input.
func (o *hostOptions) readConfig() (*host.Host, error) {
	h, err := host.Open(o.Options)
	if !errors.Is(err, fs.ErrPermission) || os.Geteuid() == 0 || !o.UsesDefaultConfig() || !o.readsNamedInput() {
		return h, err
	}
	h = host.New(config.Default(), o.Options)
	h.Noticef("warning: this user may not read %s, so its settings, such as trusted_signers, do not apply", o.ConfigPath())
	return h, nil
}

func (o *hostOptions) readsNamedInput() bool {
	if o.command == nil {
		return false
	}
	name := strings.TrimPrefix(o.command.CommandPath(), "swarmdr ")
	isReading := slices.Contains(readingCommands, name) || (name == "volume restore" && o.command.Flags().Changed("target"))
	return isReading && (o.namesInput || slices.ContainsFunc([]string{"store", "kit", "dir"}, o.command.Flags().Changed))
}
