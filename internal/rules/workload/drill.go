package workload

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
)

// The service labels for `swarmdr drill --services`. Unlike those for backups, they request no backup.
const (
	DrillLabel = "swarmdr.drill"
	CheckLabel = DrillLabel + ".check"
)

// drillLabels has the labels by their names in Policy.Set.
var drillLabels = map[string]string{"drill": DrillLabel, "check": CheckLabel}

// DrillPolicy is what the labels of a service request from a drill.
type DrillPolicy struct {
	Skip bool
	// Check is a command for the task's container, or nil. It may contain a password.
	Check []string
}

// DrillPolicy evaluates the labels of a service, and the settings for it. Errors quote no command.
func (p Policy) DrillPolicy(s Service) (d DrillPolicy, err error) {
	labels := p.settings(s.Name)
	maps.Copy(labels, s.Labels)
	for _, key := range slices.Sorted(maps.Keys(labels)) {
		if !strings.HasPrefix(key+".", DrillLabel+".") {
			continue
		}
		if err := d.set(key, strings.TrimSpace(labels[key])); err != nil {
			return d, fmt.Errorf("label %s: %w", key, err)
		}
	}
	return d, nil
}

func (d *DrillPolicy) set(key, value string) (err error) {
	switch key {
	case DrillLabel:
		d.Skip, err = isOff(value)
	case CheckLabel:
		d.Check, err = ParseCommand(value)
	default:
		err = errors.New("no such label exists: use " + DrillLabel + " or " + CheckLabel)
	}
	return err
}

// IsClock reports whether the mount only gives a container the host's time zone, so that it can run without it.
func (m Mount) IsClock() bool {
	source := path.Clean(m.Source)
	return m.Type == Bind && (source == "/etc/localtime" || source == "/etc/timezone" || strings.HasPrefix(source+"/", "/usr/share/zoneinfo/"))
}

// OutsideNeed describes what the mount needs that scratch space cannot replace, or returns "". isBackedUp means
// that a backup has its files.
func (m Mount) OutsideNeed(isBackedUp bool) string {
	source := m.Source
	if m.Type == Volume && strings.Contains(m.Options["o"], "bind") {
		source = m.Options["device"]
	}
	isPath := path.IsAbs(source)
	switch {
	case m.Type == "tmpfs", m.Options["type"] == "tmpfs", m.IsClock():
	case isPath && path.Base(source) == "docker.sock":
		return "the Docker socket"
	case isPath && (IsHostPath(source) || ReadsHostLogs(source, m.ReadOnly) || path.Ext(source) == ".sock") && !isBackedUp:
		return "the system path " + source
	case m.Type == Bind:
	case m.Type != Volume, m.Driver != "" && m.Driver != "local", !isPath && !isLocalDevice(m.Options):
		return "the remote volume " + cmp.Or(m.Source, "at "+m.Target)
	}
	return ""
}
