package health

import (
	"path/filepath"
	"regexp"
	"strings"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/sys/textfile"
)

// KitOf returns the known state of a manager's recovery kit. checked is the result of the last check
// of the stores. It may be nil, or belong to an earlier configuration.
func KitOf(cfg *config.Config, checked *quorum.Kit) *quorum.Kit {
	switch {
	case cfg.Kit.Anchor == "" && len(cfg.Recipients) == 0:
		return nil
	case checked != nil && checked.Anchor == cfg.Kit.Anchor:
		return checked
	}
	return &quorum.Kit{Anchor: cfg.Kit.Anchor, StoresKey: cfg.Kit.StoreUnlockKey}
}

// KeySourceOf describes where the configuration of h takes the unlock key from.
func KeySourceOf(h *host.Host) quorum.KeySource {
	o := h.Options()
	file := h.Config.UnlockKeyFile
	switch {
	case o.KeyFile != "" || o.KeyCommand != "":
		return quorum.KeySource{}
	case config.IsCredential(file):
		_, name, _ := strings.Cut(file, ":")
		return findCredential("/etc/systemd/system/swarmdr.service.d", name)
	case file != "":
		return quorum.KeySource{Kind: quorum.KeyFile}
	}
	return quorum.KeySource{Kind: quorum.KeyCommand}
}

// findCredential looks for the file of a credential in the drop-ins of a unit. The last match wins. It
// omits a path that systemd or a shell would expand.
func findCredential(dropIns, name string) quorum.KeySource {
	s := quorum.KeySource{Kind: quorum.KeyCredential, Name: name}
	setting := regexp.MustCompile(`(?m)^LoadCredential(Encrypted)?=` + regexp.QuoteMeta(name) + `:(?:(/[\w./-]+)|.*)$`)
	files, _ := filepath.Glob(filepath.Join(dropIns, "*.conf"))
	for _, file := range files {
		text, _ := textfile.Read(file)
		for _, m := range setting.FindAllStringSubmatch(string(text), -1) {
			s.Encrypted, s.Path = m[1] != "", m[2]
		}
	}
	return s
}

// CompareCluster sets ReplacedCluster if this manager is not in the expected swarm, and Kit.OtherSwarm
// if its kit belongs to another swarm.
func (l *Local) CompareCluster(expected host.ClusterRecord) {
	if expected.IsReplacedBy(l.ClusterID) {
		l.ReplacedCluster = expected.ID
	}
	if l.Kit != nil && l.ClusterID != "" && expected.HasOtherKit(l.ClusterID, l.Kit.Anchor) {
		l.Kit = &quorum.Kit{Anchor: l.Kit.Anchor, StoresKey: l.Kit.StoresKey, OtherSwarm: true}
	}
}
