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

	"github.com/swarmdr/swarmdr/internal/sys/errkind"
	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
)

// PolicyConfig is the config of the swarm whose labels have the Policy. It is part of every snapshot, and no
// deployment changes it.
const PolicyConfig = "swarmdr-volumes"

// The values of Policy.Volumes.
const (
	// AllData backs up all local data, and the images that no outside registry has.
	AllData = "all"
	// LabelledData backs up the services that have labels for that, as a swarm without a policy does.
	LabelledData = "labels"
	// ExternalData is like LabelledData, but the operator backs up the rest in another way.
	ExternalData = "external"
)

// Policy decides for the whole swarm which data is backed up. The labels of a service override it.
type Policy struct {
	// Volumes is empty until the operator has chosen.
	Volumes string `json:"volumes,omitempty"`
	// Exclude has rules of the form KIND:NAME.
	Exclude []string `json:"exclude,omitempty"`
	// Include has the volumes and the absolute paths that are backed up although no service mounts them.
	Include []string `json:"include,omitempty"`
	// Shares has the absolute paths and the volumes on shares in which the data of services is backed up.
	Shares []string `json:"shares,omitempty"`
	// Set has rules of the form SERVICE:NAME=VALUE, which stand for the label swarmdr.backup.NAME, or for a drill
	// label. They may contain passwords.
	Set []string `json:"set,omitempty"`

	Runs Runs `json:"-"`
	// Created is when PolicyConfig was created. It is zero if the swarm has none.
	Created time.Time `json:"-"`
	// Err means that the stored policy cannot be read. The other fields are then empty.
	Err error `json:"-"`
}

// Runs is what the backups have found out, for the other managers and for a recovery.
type Runs struct {
	// Failures has the services whose last backup has failed.
	Failures map[string]Failure `json:"failures,omitempty"`
	// WithoutData are the stopped services of which no node has data. Unsearched are those that have no backup, and of
	// which no node has data that could be asked.
	WithoutData []string `json:"without_data,omitempty"`
	Unsearched  []string `json:"unsearched,omitempty"`
	// Removed has the services that have only backups left, with the first run that has noticed it.
	Removed map[string]time.Time `json:"removed,omitempty"`
	// Servers has the result of Model.ServingTasks at the last run.
	Servers []string `json:"servers,omitempty"`
	// Outside describes the containers outside the swarm.
	Outside []string `json:"outside,omitempty"`
	// Pause is not empty while a backup may pause a task.
	Pause string `json:"pause,omitempty"`
	// Turn is not empty while a manager that uses cron backs up its data.
	Turn string `json:"turn,omitempty"`
	// Log and Machines tell a manual copy of the swarm from the original.
	Log      RunLog   `json:"log,omitzero"`
	Machines Machines `json:"machines,omitzero"`
	// Ended is when the last run or removal of backups ended. Accounted is the same for the last run of all services that
	// had no error but those which Failures and the records show.
	Ended     time.Time `json:"ended,omitzero"`
	Accounted time.Time `json:"accounted,omitzero"`
	// Expired is when the retention last covered all services. It is zero after a failure of the retention.
	Expired time.Time `json:"expired,omitzero"`
	// Counts has the records that each store must have. Losses stay until the records are back, or an operator accepts them.
	Counts []RecordCount `json:"counts,omitempty"`
	Losses []RecordLoss  `json:"losses,omitempty"`
	// Shared has the data that is on shares, whether or not it is backed up.
	Shared []SharedData `json:"shared,omitempty"`
	// Restored, RestoredMounts and OpenMounts have the oldest note first.
	Restored       []Restored      `json:"restored,omitempty"`
	RestoredMounts []RestoredMount `json:"restored_mounts,omitempty"`
	OpenMounts     []OpenMount     `json:"open_mounts,omitempty"`
	// Stacks has the newest note first.
	Stacks []StackRecovery `json:"stacks,omitempty"`
}

// Failure is a failed backup.
type Failure struct {
	At    time.Time `json:"at"`
	Error string    `json:"error"`
	// Kind, Hostname and Problem are lost when a manager of a release up to 8909fc07 writes the record.
	Kind     errkind.Kind `json:"kind,omitempty"`
	Hostname string       `json:"hostname,omitempty"`
	// Problem, if set, is Error without the advice that earlier releases need in it.
	Problem string `json:"problem,omitempty"`
	// Lasting means that another attempt would pause the service in vain.
	Lasting bool `json:"lasting,omitempty"`
	// Retries counts the failures in a row before this one.
	Retries int `json:"retries,omitempty"`
}

// FullStoreAdvice is the remedy for a Failure of the kind errkind.StoreFull.
const FullStoreAdvice = "Enlarge the store, or delete or exclude the files that need no backup"

// IsOn reports whether the backup has failed on this node.
func (f Failure) IsOn(hostname string) bool {
	if f.Hostname == "" { // the record of an earlier release has only the sentence
		return strings.HasPrefix(f.Error, "on "+hostname+", ")
	}
	return f.Hostname == hostname
}

// MayHaveUploaded reports whether the attempt may have left data in a store.
func (f Failure) MayHaveUploaded() bool {
	if f.Hostname == "" { // the record of an earlier release has only the sentence
		return strings.Contains(f.Error, "restic backup")
	}
	return f.Kind != ""
}

const (
	policyLabel = "policy"
	runsLabel   = "runs"
)

// ParsePolicy reads the policy from the labels and the creation time of PolicyConfig. Both may be zero values.
func ParsePolicy(labels map[string]string, created time.Time) (p Policy) {
	if json.Unmarshal([]byte(cmp.Or(labels[policyLabel], "{}")), &p) != nil {
		p = Policy{Err: fmt.Errorf("the policy in the config %s is damaged. Run `docker config rm %[1]s`, and set it again", PolicyConfig)}
	}
	runs, _ := sanitize.CutCommandOutput([]byte(labels[runsLabel]))
	_ = json.Unmarshal(runs, &p.Runs) // the next run replaces it
	p.Created = created
	return p
}

// EditPolicy returns the labels of PolicyConfig after an edit. A label that the edit does not change keeps the
// fields of newer versions.
func EditPolicy(labels map[string]string, edit func(*Policy) error) (map[string]string, error) {
	encode := func(p Policy) map[string]string {
		policy, _ := json.Marshal(p) // both have only strings and times
		runs, _ := json.Marshal(p.Runs)
		return map[string]string{policyLabel: string(policy), runsLabel: string(runs)}
	}
	p := ParsePolicy(labels, time.Time{})
	before := encode(p)
	edited := maps.Collect(maps.All(labels))
	if err := cmp.Or(p.Err, edit(&p)); err != nil {
		return nil, err
	}
	if runs, output := sanitize.CutCommandOutput([]byte(labels[runsLabel])); output != "" {
		edited[runsLabel] = string(runs)
	}
	for key, value := range encode(p) {
		if value != before[key] {
			edited[key] = value
		}
	}
	return edited, nil
}

// AddExclusion checks and adds a rule.
func (p *Policy) AddExclusion(rule string) error {
	kind, name, _ := strings.Cut(rule, ":")
	kind, name = strings.ToLower(strings.TrimSpace(kind)), strings.TrimSpace(name)
	switch {
	case name == "" || !slices.Contains([]string{"service", "stack", "mount", "target", "files", "image", "registry", "container"}, kind):
		return fmt.Errorf("%q is not an exclusion: use service:NAME, stack:NAME, mount:VOLUME, mount:/PATH, target:SERVICE:/PATH, files:PATTERN, image:NAME, registry:HOST or container:NAME", rule)
	case kind == "files":
		if err := checkPattern(name); err != nil {
			return err
		}
	case kind == "registry":
		name = strings.ToLower(name)
		if RegistryOf(name+"/image") != name {
			return fmt.Errorf("%q is not an exclusion: name a registry as the names of its images begin, such as registry:registry.example.com:5000", rule)
		}
	case kind == "mount":
		name = path.Clean(name)
	case kind == "target":
		service, target, _ := strings.Cut(name, ":")
		service, target = strings.TrimSpace(service), strings.TrimSpace(target)
		if service == "" || !path.IsAbs(target) {
			return fmt.Errorf("%q is not an exclusion: name a service and a path in its containers, such as target:cache:/data", rule)
		}
		name = service + ":" + path.Clean(target)
	}
	p.Exclude = withRule(p.Exclude, kind+":"+name)
	return nil
}

// AddInclusion checks and adds a volume or a path.
func (p *Policy) AddInclusion(name string) error {
	name = path.Clean(strings.TrimSpace(name))
	if err := checkSource(name); err != nil {
		return err
	}
	p.Include = withRule(p.Include, name)
	return nil
}

func checkSource(name string) error {
	switch {
	case IsHostPath(name):
		return fmt.Errorf("%s belongs to the host's system: name a directory with data", name)
	case strings.Contains(name, "{{") || (!path.IsAbs(name) && !regexp.MustCompile(`^\w[\w.-]+$`).MatchString(name)):
		return fmt.Errorf("%q is neither the name of a volume nor an absolute path", name)
	}
	return nil
}

// AddSetting checks a rule, and adds it in place of an earlier one for the same label. Errors quote no value.
func (p *Policy) AddSetting(rule string) error {
	key, value, _ := strings.Cut(rule, "=")
	service, name, found := strings.Cut(strings.TrimSpace(key), ":")
	if !found || service == "" {
		return errors.New("a setting has the form SERVICE:NAME=VALUE, such as db:pause.max=30s")
	}
	name = strings.TrimPrefix(strings.TrimPrefix(name, BackupLabel+"."), DrillLabel+".")
	set := new(BackupPolicy).set
	if drillLabels[name] != "" {
		set = new(DrillPolicy).set
	}
	if service == AnyService && labelOf(name) != MaxPauseLabel {
		return fmt.Errorf("only pause.max can be set for %s", AnyService)
	}
	if err := set(labelOf(name), strings.TrimSpace(value)); err != nil {
		return fmt.Errorf("setting %s: %w", key, err)
	}
	p.RemoveRule(service + ":" + name)
	p.Set = withRule(p.Set, service+":"+name+"="+value)
	return nil
}

func labelOf(setting string) string { return cmp.Or(drillLabels[setting], BackupLabel+"."+setting) }

// AnyService stands for all services in Policy.Set.
const AnyService = "*"

// RemoveRule removes an exclusion, an inclusion, a share or a setting, and reports whether there was one. A setting needs no value.
func (p *Policy) RemoveRule(rule string) (found bool) {
	found = p.Runs.forgetShare(path.Clean(rule))
	for _, list := range []*[]string{&p.Exclude, &p.Include, &p.Shares, &p.Set} {
		before := len(*list)
		*list = slices.DeleteFunc(slices.Clone(*list), func(old string) bool {
			return old == rule || old == path.Clean(rule) || (list == &p.Set && strings.HasPrefix(old, rule+"="))
		})
		found = found || len(*list) < before
	}
	return found
}

func withRule(rules []string, rule string) []string {
	return slices.Compact(slices.Sorted(slices.Values(append(slices.Clone(rules), rule))))
}

func (p Policy) excluded(kind string) (names []string) {
	for _, rule := range p.Exclude {
		if name, ok := strings.CutPrefix(rule, kind+":"); ok {
			names = append(names, name)
		}
	}
	return names
}

// Excludes reports whether the policy has the rule KIND:NAME.
func (p Policy) Excludes(kind, name string) bool { return slices.Contains(p.excluded(kind), name) }

// ExcludesData reports whether a rule names the data or a directory above it, or whether it is part of the host.
func (p Policy) ExcludesData(d Data) bool {
	return (d.Kind == Bind && IsHostPath(d.Source)) || slices.ContainsFunc(p.excluded("mount"), func(name string) bool {
		return strings.HasPrefix(path.Clean(d.Source)+"/", name+"/")
	})
}

// TargetRule returns the exclusion of what one service has mounted at a path in its containers. Unlike a rule for a
// mount, it affects no other service and no other path, so advice uses it.
func TargetRule(service, target string) string { return "target:" + service + ":" + path.Clean(target) }

// ExcludesTarget reports whether the policy has the TargetRule.
func (p Policy) ExcludesTarget(service, target string) bool {
	return slices.Contains(p.Exclude, TargetRule(service, target))
}

// ExcludesImage reports whether the policy excludes an image reference. A rule may omit the tag and the digest.
func (p Policy) ExcludesImage(image string) bool {
	return p.Volumes == ExternalData || slices.ContainsFunc(p.excluded("image"), func(name string) bool {
		return image == name || strings.HasPrefix(image, name+":") || strings.HasPrefix(image, name+"@")
	})
}

// settings returns the labels that the policy sets for a service.
func (p Policy) settings(service string) map[string]string {
	labels := map[string]string{}
	for _, rule := range p.Set {
		if setting, ok := strings.CutPrefix(rule, service+":"); ok {
			name, value, _ := strings.Cut(setting, "=")
			labels[labelOf(name)] = value
		}
	}
	return labels
}

// ReplacedFiles returns the patterns of the rules files: that a service loses by a rule of Set.
func (p Policy) ReplacedFiles(rule string) []string {
	key, value, _ := strings.Cut(rule, "=")
	if _, name, _ := strings.Cut(key, ":"); labelOf(name) != ExcludeLabel {
		return nil
	}
	var own BackupPolicy
	_ = own.set(ExcludeLabel, value) // AddSetting has checked it
	return slices.DeleteFunc(p.excluded("files"), func(pattern string) bool { return slices.Contains(own.ExcludeFiles, pattern) })
}

// ShortPause returns the limit of a pause for the services that have none of their own.
func (p Policy) ShortPause() time.Duration {
	var all BackupPolicy
	_ = all.set(MaxPauseLabel, strings.TrimSpace(p.settings(AnyService)[MaxPauseLabel])) // it stays 0 without a setting
	return cmp.Or(all.ShortPause, DefaultShortPause)
}

func checkPattern(pattern string) error {
	if !isFilePattern(pattern) {
		return fmt.Errorf("%q is not a valid pattern: use a name such as *.log, a path such as cache/thumbnails, or /tmp for the top of a mount", pattern)
	}
	return nil
}

// isFilePattern reports whether MatchesFile and restic read a pattern alike, and whether it leaves any file in the backup.
func isFilePattern(pattern string) bool {
	if strings.Contains(pattern, "**") || strings.Trim(pattern, "/*.") == "" {
		return false
	}
	for name := range strings.SplitSeq(strings.Trim(pattern, "/"), "/") {
		if _, err := path.Match(name, ""); err != nil {
			return false
		}
		if name == "" || name == "." || name == ".." { // restic resolves these
			return false
		}
	}
	return true
}

// validPatterns reads the patterns that only an earlier release has accepted. "./name" means "/name". One with ".." is dropped.
func validPatterns(stored []string) (valid []string) {
	for _, pattern := range stored {
		if strings.HasPrefix(pattern, "./") {
			pattern = pattern[len("."):]
		}
		if !isFilePattern(pattern) && !slices.Contains(strings.Split(pattern, "/"), "..") {
			pattern = path.Clean(pattern)
		}
		if isFilePattern(pattern) {
			valid = append(valid, pattern)
		}
	}
	return valid
}

// MatchesFile reports whether a pattern matches a path that is relative to its mount, or a directory above that path. A
// pattern that begins with a slash matches only at the top of the mount.
func MatchesFile(patterns []string, name string) bool {
	for _, pattern := range patterns {
		parts := strings.Split(name, "/")
		length := strings.Count(strings.Trim(pattern, "/"), "/") + 1
		for i := 0; i+length <= len(parts) && (i == 0 || !path.IsAbs(pattern)); i++ {
			if matches, _ := path.Match(strings.Trim(pattern, "/"), path.Join(parts[i:i+length]...)); matches {
				return true
			}
		}
	}
	return false
}
