package workload

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"
)

// Action is what the backups do with the data of a service.
type Action int

// The actions.
const (
	// NotRequested means that nobody has decided about the data.
	NotRequested Action = iota
	BackUp
	Exclude
	// Invalid means that a backup is requested, but that there are no valid settings to make it with.
	Invalid
)

// DataService is a service with the decision of Resolve about its data. It contains secrets.
type DataService struct {
	Service
	// Homes are the nodes to which its tasks belong, and Completes is as in a Hold. Only Model.DataServices sets them.
	Homes     []Home
	Completes bool
	Action    Action
	// Policy is set if and only if Action is BackUp. Settings are the labels that state it, for the record.
	Policy   *BackupPolicy
	Settings map[string]string
	// ByPolicy means that the settings come from the swarm's policy, and not from labels. Remembered means that they
	// were read from the last backup, so that its commands must be decrypted.
	ByPolicy, Remembered bool
	// Exclusion explains the action Exclude.
	Exclusion string
	// Err describes a setting that is invalid, has no effect, or is gone. The backups may continue in spite of it.
	Err error
}

// Requested reports whether the policy, the labels or earlier backups ask for backups.
func (d DataService) Requested() bool { return d.Action == BackUp || d.Action == Invalid }

// IsPolicyLost reports whether the backups continue for a policy that was removed from the swarm.
func (d DataService) IsPolicyLost() bool { return d.ByPolicy && errors.Is(d.Err, ErrSettingsGone) }

// ErrSettingsGone is the DataService.Err of data whose labels or whose policy have disappeared since its last backup.
var ErrSettingsGone = errors.New("it has backups, but no longer has their settings")

// Recorded is how the newest backup of a subject was made.
type Recorded struct {
	Started time.Time
	// Settings, ByPolicy and PolicyLost come from its DataService.
	Settings             map[string]string
	ByPolicy, PolicyLost bool
	ExcludeFiles         []string
	// Sources are the volumes and paths that it was meant to contain.
	Sources []string
}

// Resolve merges the defaults, the policy and the labels. Only an exclusion or another policy ends backups: if a
// setting is invalid or gone, Resolve reports that, and falls back to the last backup. last may be nil.
func Resolve(s Service, p Policy, last *Recorded) DataService {
	d := p.decide(s, last)
	d.Service = s
	return d
}

func (p Policy) decide(s Service, last *Recorded) DataService {
	byPolicy := len(s.BackupLabels()) == 0
	if reason := p.exclusionOf(s, byPolicy); reason != "" {
		return DataService{Action: Exclude, Exclusion: reason, ByPolicy: byPolicy}
	}
	settings := p.settingsOf(s)
	d := p.evaluate(s, settings, byPolicy)
	d.Err = cmp.Or(d.Err, s.ignoredLabels())
	switch {
	case last != nil && d.Action != BackUp && d.Err != nil:
		return p.remember(s, last, d.Err)
	case last != nil && byPolicy && p.lacksSettingsOf(s, last, d):
		return p.remember(s, last, cmp.Or(d.Err, ErrSettingsGone))
	case d.Action == BackUp:
		return d
	case d.Err != nil && p.Volumes == AllData:
		return p.firstValid(s, byPolicy, d.Err, validSettings(settings), defaultSettings())
	case d.Err != nil:
		d.Action = Invalid
	case p.Volumes == ExternalData:
		d.Action = Exclude
		d.Exclusion = "its data is backed up in another way"
	}
	return d
}

func defaultSettings() map[string]string { return map[string]string{BackupLabel: "true"} }

// exclusionOf explains why no data of a service is backed up, or returns "".
func (p Policy) exclusionOf(s Service, byPolicy bool) string {
	stack := s.Labels[StackLabel]
	isWanted := func(m Mount) bool { return m.isLocalData() && !p.excludesMount(s, m, byPolicy) }
	switch {
	case s.OptsOut():
		return "it has the label " + BackupLabel + "=false"
	case byPolicy && p.Excludes("service", s.Name):
		return "the policy excludes the service"
	case byPolicy && p.Excludes("stack", stack):
		return "the policy excludes the stack " + stack
	case len(s.LocalData()) > 0 && !slices.ContainsFunc(s.Mounts, isWanted):
		return "its mounts are excluded by the policy, or belong to the host"
	}
	return ""
}

// excludesMount applies the rules for mounts only to services without labels, and those for targets to all.
func (p Policy) excludesMount(s Service, m Mount, byPolicy bool) bool {
	isExcluded := p.ExcludesData(Data{m.Type, m.Source}) || ReadsHostLogs(m.Source, m.ReadOnly)
	return p.ExcludesTarget(s.Name, m.Target) || (byPolicy && isExcluded)
}

// settingsOf returns the labels for backups that the policy stands for, overridden by the service's own.
func (p Policy) settingsOf(s Service) map[string]string {
	own := s.BackupLabels()
	if len(s.LocalData()) == 0 { // the policy may have a setting that was made in advance
		return own
	}
	settings := Service{Labels: p.settings(s.Name)}.BackupLabels()
	isCovered := (p.Volumes == AllData && !s.Job) || s.IsIncluded()
	if isCovered && len(own) == 0 {
		settings[BackupLabel] = "true"
	}
	maps.Copy(settings, own)
	return settings
}

// evaluate returns the action BackUp, or else NotRequested with any error in the settings.
func (p Policy) evaluate(s Service, settings map[string]string, byPolicy bool) DataService {
	b, err := s.WithBackupLabels(settings).BackupPolicy()
	if b == nil {
		return DataService{ByPolicy: byPolicy, Err: err}
	}
	b.mounts = slices.DeleteFunc(b.mounts, func(m Mount) bool { return p.excludesMount(s, m, byPolicy) })
	if _, isSet := settings[ExcludeLabel]; !isSet {
		b.ExcludeFiles = validPatterns(p.excluded("files"))
	}
	if _, isSet := settings[MaxPauseLabel]; !isSet {
		b.ShortPause = p.ShortPause()
	}
	return DataService{Action: BackUp, Policy: b, Settings: settings, ByPolicy: byPolicy}
}

// firstValid backs up with the first settings that are valid, and reports the problem of the real ones.
func (p Policy) firstValid(s Service, byPolicy bool, problem error, candidates ...map[string]string) DataService {
	for _, settings := range candidates {
		if d := p.evaluate(s, settings, byPolicy); d.Action == BackUp {
			d.Err = problem
			return d
		}
	}
	return DataService{Action: Invalid, ByPolicy: byPolicy, Err: problem}
}

// validSettings leaves out each label that is invalid by itself.
func validSettings(settings map[string]string) map[string]string {
	valid := maps.Clone(settings)
	maps.DeleteFunc(valid, func(key, value string) bool { return new(BackupPolicy).set(key, strings.TrimSpace(value)) != nil })
	valid[BackupLabel] = "true"
	if settings[ExcludeLabel] != valid[ExcludeLabel] { // the policy's patterns would leave out files that the label keeps
		valid[ExcludeLabel] = ""
	}
	return valid
}

// remember continues with the settings of the last backup, apart from those that only an earlier release has accepted.
// If the mounts have changed since, it backs up all of them.
func (p Policy) remember(s Service, last *Recorded, problem error) DataService {
	allMounts := maps.Clone(last.Settings)
	delete(allMounts, MountsLabel)
	delete(allMounts, DumpMountsLabel)
	allMounts[BackupLabel] = "true"
	d := p.firstValid(s, last.ByPolicy, problem, last.Settings, validSettings(last.Settings), allMounts, validSettings(allMounts))
	if d.Action != BackUp {
		return d
	}
	d.Remembered = true
	d.Settings = last.Settings
	if d.IsPolicyLost() && len(d.Policy.ExcludeFiles) == 0 {
		d.Policy.ExcludeFiles = validPatterns(last.ExcludeFiles)
	}
	return d
}

// lacksSettingsOf reports whether a service without labels has lost the settings of its last backup by accident. d is
// what the policy decides now.
func (p Policy) lacksSettingsOf(s Service, last *Recorded, d DataService) bool {
	switch {
	case s.IsIncluded() && !p.includes(s):
		return true // see Model.WithRecorded
	case d.Action != BackUp:
		return !last.ByPolicy || p.Volumes == ""
	}
	isDefault := func(settings map[string]string) bool { return maps.Equal(settings, defaultSettings()) }
	return last.ByPolicy && p.hasReplacedPolicyOf(last) && isDefault(d.Settings) && !isDefault(last.Settings)
}

func (p Policy) includes(s Service) bool {
	return !slices.ContainsFunc(s.Mounts, func(m Mount) bool { return !slices.Contains(p.Include, m.Source) })
}

// hasReplacedPolicyOf reports whether the config with the policy of a backup was removed, and not just edited.
func (p Policy) hasReplacedPolicyOf(last *Recorded) bool {
	isMissing := p.Err != nil || (p.Created.IsZero() && p.Volumes == "")
	return isMissing || last.PolicyLost || p.Created.After(last.Started)
}
