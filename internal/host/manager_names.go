package host

import (
	"cmp"
	"maps"
	"path/filepath"

	"github.com/swarmdr/swarmdr/internal/sys/durable"
)

// ManagerNames has the host name for each node ID. A manager that a reboot has locked cannot read them from its log.
type ManagerNames map[string]string

func (h *Host) managerNamesFile() string { return filepath.Join(h.Config.StateDir, "managers.json") }

// ManagerNames returns the names that were last remembered, or none.
func (h *Host) ManagerNames() ManagerNames {
	names, _ := durable.ReadJSON[ManagerNames](h.managerNamesFile(), "the names of the managers") // the node IDs stand in
	return *cmp.Or(names, new(ManagerNames))
}

// RememberManagerNames writes only if the names have changed.
func (h *Host) RememberManagerNames(names ManagerNames) error {
	if maps.Equal(names, h.ManagerNames()) {
		return nil
	}
	if _, err := h.StateDir(); err != nil {
		return err
	}
	return durable.WriteJSON(h.managerNamesFile(), names)
}
