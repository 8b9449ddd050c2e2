package workload

import (
	"cmp"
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
	CompareLabel = BackupLabel + ".compare"
	ExcludeLabel = BackupLabel + ".exclude"

	MaxPauseLabel    = PauseLabel + ".max"
	VaryingLabel     = CompareLabel + ".except"
	DumpMountsLabel  = DumpLabel + ".mounts"
	DumpTimeoutLabel = DumpLabel + ".timeout"
	IsolateLabel     = RestoreLabel + ".isolate"
)

// StackLabel has the name of a service's stack.
const StackLabel = "com.docker.stack.namespace"

// Method is how a backup gets a consistent copy.
type Method string

// The methods. Backups store these values.
const (
	Live  Method = "live"
	Pause Method = "pause"
	Dump  Method = "dump"
	// Save is the method of the backups of images.
	Save Method = "image"
)

// DefaultMaxPause limits a pause if the labels do not.
const DefaultMaxPause = 10 * time.Minute

// DefaultShortPause limits a pause that swarmdr itself has chosen.
const DefaultShortPause = 5 * time.Second

// DefaultDumpTimeout limits a dump if the labels do not.
const DefaultDumpTimeout = 4 * time.Hour

// BackupPolicy is what the labels of a service request.
type BackupPolicy struct {
	Method Method
	// Automatic means that the labels name no method, so that the files decide. Method is then Live, and ShortPause
	// limits the pause for a database.
	Automatic  bool
	ShortPause time.Duration
	// ExcludeFiles are patterns for MatchesFile.
	ExcludeFiles []string
	// Dump and Restore are commands for the task's container. They may contain passwords.
	Dump, Restore         []string
	MaxPause, DumpTimeout time.Duration
	// Varies means that no backup is suspect. Varying has the names or paths of the mounts that make none suspect.
	Varies  bool
	Varying []string
	// Connected means that the service keeps its networks and ports while its dump is loaded.
	Connected bool
	// mounts and dumped are the subsets of all that the labels select. dumped may be empty.
	mounts, dumped, all []Mount
}

// BackupPolicy returns nil if the service requests no backup. Errors never quote a command.
func (s Service) BackupPolicy() (*BackupPolicy, error) {
	keys := backupLabels(s.Labels)
	_, ok := parseBool(s.Labels[BackupLabel])
	switch {
	case len(keys) == 0, s.OptsOut():
		return nil, nil
	case !ok && slices.Contains(keys, BackupLabel):
		return nil, fmt.Errorf("label %s must be true or false", BackupLabel)
	}
	p := &BackupPolicy{Method: Live, all: s.Mounts, ShortPause: DefaultShortPause}
	p.Automatic = !slices.Contains(keys, DumpLabel) && !slices.Contains(keys, PauseLabel)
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
	case p.Dump == nil && ((p.DumpTimeout > 0 && !p.Automatic) || slices.Contains(keys, DumpMountsLabel)):
		return nil, fmt.Errorf("the labels %s and %s need the label %s", DumpMountsLabel, DumpTimeoutLabel, DumpLabel)
	case s.Job:
		return nil, errors.New("the data of a job cannot be backed up")
	case p.Dump != nil:
		p.Method = Dump
		p.DumpTimeout = cmp.Or(p.DumpTimeout, DefaultDumpTimeout)
	case p.MaxPause > 0:
		p.Method = Pause
	}
	if err := p.chooseMounts(s); err != nil {
		return nil, err
	}
	return p, nil
}

// OptsOut reports whether the service has the label swarmdr.backup=false.
func (s Service) OptsOut() bool {
	enabled, ok := parseBool(s.Labels[BackupLabel])
	return ok && !enabled
}

// ignoredLabels returns an error for a label that is meant for backups, but has no effect.
func (s Service) ignoredLabels() error {
	if s.OptsOut() {
		return nil
	}
	for _, key := range slices.Sorted(maps.Keys(s.Labels)) {
		if resemblesBackupLabel(key) && !isBackupLabel(key) {
			return fmt.Errorf("label %q has no effect: the labels for backups begin with %s", key, BackupLabel)
		}
	}
	if s.MisplacedLabels {
		return fmt.Errorf("a label of its containers or volumes has no effect, because %s must be a service label: move it below deploy.labels", BackupLabel)
	}
	return nil
}

func isBackupLabel(key string) bool { return strings.HasPrefix(key+".", BackupLabel+".") }

var resemblesBackupLabel = regexp.MustCompile(`(?i)swarm[-_.]?dr[-_./ ]*(ba|dump|restore|pause|mounts)`).MatchString

func backupLabels(labels map[string]string) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(labels)), func(key string) bool { return !isBackupLabel(key) })
}

// HasBackupLabel reports whether labels contains a backup label, or a misspelled one.
func HasBackupLabel(labels map[string]string) bool {
	return slices.ContainsFunc(slices.Collect(maps.Keys(labels)), resemblesBackupLabel)
}

// BackupLabels returns the labels for backups. They may contain passwords.
func (s Service) BackupLabels() map[string]string {
	labels := map[string]string{}
	for _, key := range backupLabels(s.Labels) {
		labels[key] = s.Labels[key]
	}
	return labels
}

// WithBackupLabels returns the service with other labels for backups in place of its own.
func (s Service) WithBackupLabels(labels map[string]string) Service {
	s.Labels = maps.Collect(maps.All(s.Labels))
	maps.DeleteFunc(s.Labels, func(key, _ string) bool { return isBackupLabel(key) })
	for _, key := range backupLabels(labels) {
		s.Labels[key] = labels[key]
	}
	return s
}

func (p *BackupPolicy) set(key, value string) (err error) {
	switch key {
	case BackupLabel, MountsLabel, DumpMountsLabel:
	case DumpLabel:
		p.Dump, err = ParseCommand(value)
	case RestoreLabel:
		p.Restore, err = ParseCommand(value)
	case PauseLabel:
		if on, ok := parseBool(value); !ok {
			if p.MaxPause, err = units.ParseDuration(value); p.MaxPause == 0 {
				err = errors.New("it must be true, false or the longest pause, such as 30s")
			}
		} else if on {
			p.MaxPause = DefaultMaxPause
		}
	case MaxPauseLabel:
		p.ShortPause, err = parseLimit(value)
	case DumpTimeoutLabel:
		p.DumpTimeout, err = parseLimit(value)
	case ExcludeLabel:
		for pattern := range strings.SplitSeq(value, ",") {
			if pattern = strings.TrimSpace(pattern); pattern != "" {
				p.ExcludeFiles, err = append(p.ExcludeFiles, pattern), cmp.Or(err, checkPattern(pattern))
			}
		}
	case CompareLabel:
		p.Varies, err = isOff(value)
	case VaryingLabel:
		p.Varying = splitNames(value)
	case IsolateLabel:
		p.Connected, err = isOff(value)
	default:
		err = errors.New("no such label exists: use mounts, exclude, dump, dump.mounts, dump.timeout, restore, restore.isolate, pause, pause.max, compare or compare.except after " + BackupLabel)
	}
	return err
}

func parseLimit(text string) (time.Duration, error) {
	if limit, _ := units.ParseDuration(text); limit > 0 {
		return limit, nil
	}
	return 0, errors.New("it must be a duration, such as 30s or 2h")
}

func isOff(text string) (bool, error) {
	if on, ok := parseBool(text); ok {
		return !on, nil
	}
	return false, errors.New("it must be true or false")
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

// ParseCommand reads a label in one of the two forms of a Dockerfile. Without pipefail, `pg_dump | gzip` would
// succeed although pg_dump has failed.
func ParseCommand(text string) (argv []string, err error) {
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

func (p *BackupPolicy) chooseMounts(s Service) (err error) {
	local := slices.DeleteFunc(slices.Clone(s.Mounts), func(m Mount) bool { return !m.isLocalData() })
	if len(local) == 0 {
		return errors.New("the service has no named local volume and no bind mount to back up")
	}
	if p.mounts, err = s.namedMounts(MountsLabel, local); err != nil {
		return err
	}
	if p.mounts == nil {
		p.mounts = local
	}
	p.dumped, err = s.namedMounts(DumpMountsLabel, local)
	p.mounts = slices.Concat(p.mounts, p.dumped)
	return err
}

func (s Service) namedMounts(label string, local []Mount) (named []Mount, err error) {
	for name := range strings.SplitSeq(s.Labels[label], ",") {
		if name = strings.TrimSpace(name); name == "" {
			continue
		}
		names := []string{path.Clean(name), s.Labels[StackLabel] + "_" + name}
		i := slices.IndexFunc(local, func(m Mount) bool {
			return slices.Contains(names, path.Clean(m.Source)) || names[0] == path.Clean(m.Target)
		})
		if i < 0 {
			return nil, fmt.Errorf("label %s: the service has no local volume or bind mount %q", label, name)
		}
		named = append(named, local[i])
	}
	return named, nil
}

// Choose returns the part of a home's data that the policy covers.
func (p *BackupPolicy) Choose(data []Data) []Data {
	return slices.DeleteFunc(slices.Clone(data), func(d Data) bool { return len(Service{Mounts: p.all}.among(p.mounts, d)) == 0 })
}

// DumpedMounts returns the mounts of d that the labels name as covered by the dump. ok is false if the
// labels name no mount of the service.
func (p *BackupPolicy) DumpedMounts(d Data) (mounts []Mount, ok bool) {
	return Service{Mounts: p.all}.among(p.dumped, d), len(p.dumped) > 0
}

// MountsOf returns all mounts of d. A volume may be mounted several times, with different subpaths.
func (s Service) MountsOf(d Data) []Mount { return s.among(s.Mounts, d) }

func (s Service) among(mounts []Mount, d Data) []Mount {
	from := s.MountOf(d)
	return slices.DeleteFunc(slices.Clone(mounts), func(m Mount) bool { return m.Type != from.Type || m.Source != from.Source })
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
		if !strings.Contains(m.Source, "{{") {
			continue
		}
		pattern := placeholder.ReplaceAllLiteralString(m.Source, `\E.*\Q`)
		matches, _ := regexp.MatchString(`^\Q`+pattern+`\E$`, d.Source) // an invalid pattern matches nothing
		if n := len(placeholder.ReplaceAllString(m.Source, "")); matches && n > longest {
			found = m
			longest = n
		}
	}
	return found
}

var placeholder = regexp.MustCompile(`\{\{.*?\}\}`)
