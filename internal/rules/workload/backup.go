package workload

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/units"
)

// The service labels that request a backup of local data. docs/volumes.md describes them.
const (
	BackupLabel  = "swarmdr.backup"
	MountsLabel  = BackupLabel + ".mounts"
	DumpLabel    = BackupLabel + ".dump"
	RestoreLabel = BackupLabel + ".restore"
	PauseLabel   = BackupLabel + ".pause"
)

// Method is how a backup gets a consistent copy.
type Method string

// The methods. Backups store these values.
const (
	Live  Method = "live"
	Pause Method = "pause"
	Dump  Method = "dump"
)

const defaultMaxPause = 10 * time.Minute

// BackupPolicy is what the labels of a service request.
type BackupPolicy struct {
	Method Method
	// Dump and Restore are commands for the task's container. They may contain passwords.
	Dump, Restore []string
	MaxPause      time.Duration
	// mounts is the selected subset of all.
	mounts, all []Mount
}

// BackupPolicy returns nil if the service requests no backup. Errors never quote a command.
func (s Service) BackupPolicy() (*BackupPolicy, error) {
	keys := backupLabels(s.Labels)
	switch enabled, ok := parseBool(s.Labels[BackupLabel]); {
	case len(keys) == 0 && s.MisplacedLabels:
		return nil, fmt.Errorf("%s is a label of its containers, but must be a service label: move it below deploy.labels", BackupLabel)
	case len(keys) == 0, ok && !enabled:
		return nil, nil
	case !ok && slices.Contains(keys, BackupLabel):
		return nil, fmt.Errorf("label %s must be true or false", BackupLabel)
	}
	p := &BackupPolicy{Method: Live, all: s.Mounts}
	for _, key := range keys {
		if err := p.set(key, strings.TrimSpace(s.Labels[key])); err != nil {
			return nil, fmt.Errorf("label %s: %w", key, err)
		}
	}
	switch {
	case (p.Dump == nil) != (p.Restore == nil):
		return nil, fmt.Errorf("the labels %s and %s must both be set", DumpLabel, RestoreLabel)
	case p.Dump != nil && p.MaxPause > 0:
		return nil, fmt.Errorf("the labels %s and %s exclude each other", DumpLabel, PauseLabel)
	case s.Job:
		return nil, errors.New("the data of a job cannot be backed up")
	case p.Dump != nil:
		p.Method = Dump
	case p.MaxPause > 0:
		p.Method = Pause
	}
	if err := p.chooseMounts(s); err != nil {
		return nil, err
	}
	return p, nil
}

func backupLabels(labels map[string]string) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(labels)), func(key string) bool { return !strings.HasPrefix(key+".", BackupLabel+".") })
}

// HasBackupLabel reports whether labels contains a backup label.
func HasBackupLabel(labels map[string]string) bool { return len(backupLabels(labels)) > 0 }

func (p *BackupPolicy) set(key, value string) (err error) {
	switch key {
	case BackupLabel, MountsLabel:
	case DumpLabel:
		p.Dump, err = parseCommand(value)
	case RestoreLabel:
		p.Restore, err = parseCommand(value)
	case PauseLabel:
		if on, ok := parseBool(value); !ok {
			if p.MaxPause, err = units.ParseDuration(value); p.MaxPause == 0 {
				err = errors.New("it must be true, false or the longest pause, such as 30s")
			}
		} else if on {
			p.MaxPause = defaultMaxPause
		}
	default:
		err = errors.New("no such label exists: use mounts, dump, restore or pause after " + BackupLabel)
	}
	return err
}

func parseBool(text string) (value, ok bool) {
	switch strings.ToLower(strings.Trim(text, " \"'")) {
	case "true", "yes", "on", "1":
		return true, true
	case "false", "no", "off", "0":
		return false, true
	}
	return false, false
}

// parseCommand accepts the two forms of a Dockerfile. Without pipefail, `pg_dump | gzip` would
// succeed although pg_dump has failed.
func parseCommand(text string) (argv []string, err error) {
	switch {
	case text == "":
		return nil, errors.New("the command is empty")
	case !strings.HasPrefix(strings.Join(strings.Fields(text), ""), `["`):
		return []string{"sh", "-c", pipefail, "sh", text}, nil
	case json.Unmarshal([]byte(text), &argv) != nil:
		return nil, errors.New("the command is not a JSON array of strings")
	}
	return argv, nil
}

// pipefail runs $1 in sh, or in bash if only that has pipefail, as in Debian's images.
const pipefail = `for s in sh bash; do if $s -o pipefail -c : 2>/dev/null; then exec $s -o pipefail -c "$1"; fi; done; exec sh -c "$1"`

func (p *BackupPolicy) chooseMounts(s Service) error {
	local := slices.DeleteFunc(slices.Clone(s.Mounts), func(m Mount) bool { return !m.isLocalData() })
	for name := range strings.SplitSeq(s.Labels[MountsLabel], ",") {
		if name = strings.TrimSpace(name); name == "" {
			continue
		}
		names := []string{path.Clean(name), s.Labels["com.docker.stack.namespace"] + "_" + name}
		i := slices.IndexFunc(local, func(m Mount) bool {
			return slices.Contains(names, path.Clean(m.Source)) || names[0] == path.Clean(m.Target)
		})
		if i < 0 {
			return fmt.Errorf("label %s: the service has no local volume or bind mount %q", MountsLabel, name)
		}
		p.mounts = append(p.mounts, local[i])
	}
	if p.mounts == nil {
		p.mounts = slices.DeleteFunc(local, func(m Mount) bool { return m.ReadOnly && p.Method == Dump })
	}
	if len(p.mounts) == 0 {
		return errors.New("the service has no named local volume and no bind mount to back up")
	}
	return nil
}

// Choose returns the part of a home's data that the policy covers.
func (p *BackupPolicy) Choose(data []Data) []Data {
	return slices.DeleteFunc(slices.Clone(data), func(d Data) bool {
		from := Service{Mounts: p.all}.MountOf(d)
		return !slices.ContainsFunc(p.mounts, func(m Mount) bool { return m.Type == from.Type && m.Source == from.Source })
	})
}

// MountOf returns the mount from which d was expanded, or the zero Mount. If several templates
// match, it returns the one with the most literal text.
func (s Service) MountOf(d Data) (found Mount) {
	longest := -1
	for _, m := range s.Mounts {
		if m.Type != d.Kind || !m.isLocalData() {
			continue
		}
		if m.Source == d.Source {
			return m
		}
		pattern := placeholder.ReplaceAllLiteralString(m.Source, `\E.*\Q`)
		matches, _ := regexp.MatchString(`^\Q`+pattern+`\E$`, d.Source) // an invalid pattern matches nothing
		if n := len(placeholder.ReplaceAllString(m.Source, "")); matches && n > longest {
			found, longest = m, n
		}
	}
	return found
}

var placeholder = regexp.MustCompile(`\{\{.*?\}\}`)

// DataService is a service that has local data or requests a backup. It contains secrets.
type DataService struct {
	Service
	Homes []Home
	// Policy is nil if the service requests no backup, or if its labels are invalid, which Err
	// reports.
	Policy *BackupPolicy
	Err    error
}

// DataServices returns the services that have local data or request a backup, ordered by name.
func (m *Model) DataServices() (all []DataService) {
	for _, s := range m.services {
		d := DataService{Service: s.Service, Homes: m.homes(s)}
		d.Policy, d.Err = s.BackupPolicy()
		if len(s.data) > 0 || d.Err != nil {
			all = append(all, d)
		}
	}
	return all
}
