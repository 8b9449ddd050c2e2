package volume

import (
	"cmp"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/inventory"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/mounts"
	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
)

// job is the backup of one service on one node.
type job struct {
	Outcome
	service *inventory.Service
	item    *inventory.Item
	err     error

	// template has the fields of the record that are known before the copy. gaps are its Omitted as errors.
	template volumes.Backup
	gaps     error
	// found is the data that can be backed up. files is the part of it that is copied as files, and dumped
	// has the values of volumes.Part.Dumped.
	found, files []node.Found
	dumped       map[workload.Data]string
	// ambiguous is the data that gets volumes.Part.Ambiguous.
	ambiguous []workload.Data
	// mounts has what a request says about the found data.
	mounts map[workload.Data]node.Mount
	// otherWriters describes a task on another node that can write to the data.
	otherWriters map[workload.Data]string
	// databases are those in found that no other service backs up.
	databases map[workload.Data][]node.Database
	pause     pauseKind
	// longerPause has the commands that raise the limit of that pause.
	longerPause string
	// running counts the tasks on the node.
	running int
	// dump has the commands of the dump. It is nil if only the last backup has them, or if the method is another.
	dump *workload.DataService
	// imageID is set in the backup of an image, which has no found data.
	imageID string
}

func (j *job) warnf(format string, args ...any) {
	if text := fmt.Sprintf(format, args...); !slices.Contains(j.template.Warnings, text) {
		j.template.Warnings = append(j.template.Warnings, text)
	}
}

func (j *job) omit(d workload.Data, cause error) {
	if o := (volumes.Omission{Data: d, Reason: cause.Error(), Unavailable: isUnavailable(cause)}); !slices.Contains(j.template.Omitted, o) {
		j.template.Omitted, j.gaps = append(j.template.Omitted, o), errors.Join(j.gaps, fmt.Errorf("%s is not backed up: %w", d, cause))
	}
}

// isUnavailable reports whether a node cannot reach a share.
func isUnavailable(err error) bool {
	return errors.Is(err, node.ErrNotMounted) || errors.Is(err, mounts.ErrBlocked)
}

// plan completes the inventory, and returns the jobs. Those that cannot begin have an error.
func (r *backupRun) plan(services []*inventory.Service, surveys map[string]*survey) (jobs []*job) {
	for _, s := range services {
		if s.Policy != nil {
			r.addFound(s, surveys)
		}
	}
	r.copiedElsewhere = r.assignShares(services, surveys)
	for _, s := range services {
		if s.Policy == nil {
			jobs = append(jobs, &job{Outcome: Outcome{Service: s.Name}, service: s, err: s.Err})
			continue
		}
		if len(s.Items) == 0 {
			isInsistedOn := s.IsIncluded() || (!s.ByPolicy && len(r.Services) > 0)
			switch err := r.notFound(surveys); {
			case !isInsistedOn && errors.Is(err, errNoData):
				r.withoutData = append(r.withoutData, s.Name)
			case !isInsistedOn:
				r.Progress(fmt.Sprintf("%s: %v", s.Name, err))
				r.unsearched = append(r.unsearched, s.Name)
			default:
				jobs = append(jobs, &job{Outcome: Outcome{Service: s.Name}, service: s, err: err})
			}
		}
		for _, it := range s.Items {
			v := cmp.Or(surveys[it.NodeID], &survey{err: errors.New("the node has left the swarm")})
			if v.err != nil && r.inventory.CoverageOf(s, it).Unchanged {
				stepsOf(r.Progress, s.Name, it.Hostname)(fmt.Sprintf("keeping the last backup, because no task has used the data since, and %v", v.err))
				continue
			}
			if isVacated(s, it, v) {
				continue
			}
			j := &job{Outcome: Outcome{Service: s.Name, Hostname: it.Hostname}, service: s, item: it, dumped: map[workload.Data]string{}}
			if j.err = r.planJob(j, v); !errors.Is(j.err, errOnlyShared) {
				jobs = append(jobs, j)
			}
			for _, f := range j.found {
				if r.isAmbiguous(s, f, surveys) {
					j.ambiguous = append(j.ambiguous, f.Data)
				}
			}
		}
	}
	return jobs
}

var (
	errAwaited    = errors.New("the service is waiting for its data on that node")
	errNotChosen  = errors.New("the policy does not cover that share")
	errOnlyShared = errors.New("another node backs up the same shared files")
)

// isVacated reports whether a node lacks only data that the service now uses elsewhere. That is so on the new host
// of a lost node whose service has moved.
func isVacated(s *inventory.Service, it *inventory.Item, v *survey) bool {
	isMissed := func(d workload.Data) bool {
		isInUse := slices.ContainsFunc(s.Items, func(other *inventory.Item) bool { return slices.Contains(other.InUse, d) })
		return !isInUse || !errors.Is(v.find(d).Err(), node.ErrAbsent)
	}
	wanted := s.Wanted(it)
	return !s.Global && len(it.InUse) == 0 && len(wanted) > 0 && !slices.ContainsFunc(wanted, isMissed)
}

func isAwaited(s *inventory.Service, it *inventory.Item) bool {
	hold, _ := s.Hold()
	return (it.Awaited && len(s.Homes) > 0) || hold.IsRestoring(it.NodeID)
}

func (r *backupRun) planJob(j *job, v *survey) error {
	s := j.service
	it := j.item
	if isAwaited(s, it) {
		return errAwaited
	}
	wanted := slices.DeleteFunc(s.Wanted(it), func(d workload.Data) bool { return r.copiedElsewhere[shareUse{s, it, d}] })
	if len(wanted) == 0 && len(s.Wanted(it)) > 0 {
		return errOnlyShared
	}
	if v.err != nil {
		return v.err
	}
	j.template = volumes.Backup{
		Cluster: r.self.ClusterID, Service: s.Name, NodeID: it.NodeID, Hostname: it.Hostname,
		Method: s.Policy.Method, Labels: s.RecordedLabels(), ExcludedFiles: s.Policy.ExcludeFiles,
		ByPolicy: s.ByPolicy, PolicyLost: s.IsPolicyLost(), Run: r.id,
	}
	if image, _ := find(v.Images, func(f volumes.FoundImage) bool { return f.ServiceID == s.ID }); s.Image != "" {
		j.template.Image = &volumes.Image{Name: s.Image, Fingerprint: image.Fingerprint}
	}
	j.mounts = map[workload.Data]node.Mount{}
	for _, d := range it.Data {
		switch f := v.find(d); {
		case !slices.Contains(wanted, d):
			j.template.Excluded = append(j.template.Excluded, d)
		case r.refusal(s, f) != nil:
			j.omit(d, r.explainRefusal(j, f))
		default:
			j.found = append(j.found, f)
			j.mounts[d] = sourceMount(r.inventory.Model, s.Service, d)
		}
	}
	if len(j.found) == 0 && (errors.Is(j.gaps, errNotChosen) || isUnavailable(j.gaps)) {
		return j.gaps // the data is not lost
	} else if len(j.found) == 0 {
		return errors.Join(j.gaps, ErrNothingLeft)
	}
	if err := j.checkSearch(); err != nil {
		return err
	}
	r.findDatabases(j)
	j.otherWriters = map[workload.Data]string{}
	j.findOtherWriters(r.inventory.Model)
	j.dump = r.dumpSettings(s)
	j.files, j.running = slices.Clone(j.found), len(j.tasks(v))
	switch {
	case s.Policy.Automatic:
		j.longerPause = r.inventory.LongerPause(s)
		if err := j.chooseMethod(); err != nil {
			return err
		}
		r.considerInstant(j)
	case s.Policy.Method == workload.Pause:
		j.pause = pauseByLabel
	case s.Policy.Method != workload.Dump:
	case j.running == 0:
		j.template.Method = workload.Pause
		j.pause = pauseByLabel
		j.warnf("No task was running, so the files were copied in place of a dump.")
	default:
		j.planDump()
	}
	if errors.Is(s.Err, workload.ErrSettingsGone) && !s.ByPolicy {
		j.warnf("The service has lost its labels for backups, so the earlier ones were used. Add them to its stack file, or set %s=false there.", workload.BackupLabel)
	}
	j.noteUnseen(v)
	j.noteManual()
	return nil
}

// dumpSettings returns the settings with the commands of the dump, or nil if the service does not state them.
// A service whose other settings are invalid keeps its own commands, because
// only the node of its last backup could decrypt the remembered ones.
func (r *backupRun) dumpSettings(s *inventory.Service) *workload.DataService {
	if s.Policy.Method != workload.Dump {
		return nil
	}
	if !s.Remembered {
		return &s.DataService
	}
	policy := r.inventory.Model.Policy()
	policy.Volumes = workload.AllData // it skips the invalid settings
	if valid := workload.Resolve(s.Service, policy, nil); valid.Policy != nil && valid.Policy.Method == workload.Dump {
		return &valid
	}
	return nil
}

// noteManual warns of the data that a restore would refuse.
func (j *job) noteManual() {
	for _, f := range j.found {
		m := j.service.MountOf(f.Data)
		switch {
		case m.Options["device"] != "" && !m.IsShareVolume() && !strings.Contains(m.Options["o"], "bind"):
			j.warnf("The files of %s must be restored by hand, because it is on a block device.", f.Data)
		case strings.Contains(m.Source, ".Node.ID"), strings.Contains(m.Source, ".Node.Hostname"), j.service.Global && strings.Contains(m.Source, ".Task.Slot"):
			j.warnf("The name of %s depends on its node. If that name changes, the files must be restored by hand.", f.Data)
		}
	}
}

// ErrNothingLeft means that a node has none of the data that a service requests a backup of.
var ErrNothingLeft = errors.New("nothing is left to back up")

func (r *backupRun) explainRefusal(j *job, f node.Found) error {
	switch err := r.refusal(j.service, f); {
	case !errors.Is(err, node.ErrNotAllowed):
		return err
	case f.Share != "" && !r.inventory.Model.IsChosen(j.service.Service, f.Data):
		return fmt.Errorf("it is on the share %s, and %w. Run %s, or %s",
			f.Share, errNotChosen, inventory.ShareCommand(f.Share), inventory.ExcludeCommand(j.Service, j.service.MountsOf(f.Data)...))
	case f.Kind != workload.Bind:
		return err
	}
	return fmt.Errorf("%w. Run `swarmdr setup --bind-path %s` on %s, or %s",
		f.Err(), sanitize.ShellWord(f.Source), j.Hostname, inventory.ExcludeCommand(j.Service, j.service.MountsOf(f.Data)...))
}

func (j *job) writableMounts(f node.Found) []workload.Mount {
	if f.File || !slices.Contains(j.item.InUse, f.Data) {
		return nil
	}
	return slices.DeleteFunc(j.service.MountsOf(f.Data), func(m workload.Mount) bool { return m.ReadOnly })
}

// findServers returns the directories of database servers that the task writes to. isKnown means that they belong to one
// server, and that each mount has at most one.
func (j *job) findServers() (servers map[workload.Data]node.Database, isKnown bool) {
	servers = map[workload.Data]node.Database{}
	mains := 0
	count := 0
	for _, f := range j.found {
		for _, d := range f.Databases {
			if !d.Server || !isVisible(d, j.writableMounts(f)) || isInOtherMount(f, d, j.found) {
				continue
			}
			servers[f.Data], count = d, count+1
			if !d.Auxiliary {
				mains++
			}
		}
	}
	return servers, mains == 1 && count == len(servers)
}

// planDump decides which directories the dump replaces. In doubt, the files are copied too.
func (j *job) planDump() {
	var writable []node.Found
	isNamed := false
	for _, f := range j.found {
		var named []workload.Mount
		named, isNamed = j.service.Policy.DumpedMounts(f.Data)
		if len(named) > 0 && !f.File && slices.Contains(j.item.InUse, f.Data) {
			j.dumped[f.Data] = path.Clean(named[0].Subpath)
		}
		if len(j.writableMounts(f)) > 0 {
			writable = append(writable, f)
		}
	}
	servers, isKnown := j.findServers()
	switch {
	case isNamed:
	case isKnown:
		for d, server := range servers {
			j.dumped[d] = server.Path
			if server.Alone && j.service.MountOf(d).Subpath == "" {
				j.dumped[d] = volumes.WholeMount
			}
		}
	case len(writable) == 1:
		d := writable[0].Data
		j.dumped[d] = path.Clean(j.service.MountOf(d).Subpath)
		j.warnf("It is not known whether the dump covers all of %s. Its files are in the backup too, but a restore replaces them by the dump. If that is right, set the label %s=%s.",
			d, workload.DumpMountsLabel, j.service.MountOf(d).Target)
		return
	case len(writable) > 1:
		j.warnf("It is not known which mount the dump covers, so a restore loads it on top of a live copy of all mounts. Name that mount in the label %s.", workload.DumpMountsLabel)
	}
	j.files = slices.DeleteFunc(j.files, func(f node.Found) bool { return j.dumped[f.Data] == volumes.WholeMount })
}

func isVisible(server node.Database, mounts []workload.Mount) bool {
	return slices.ContainsFunc(mounts, func(m workload.Mount) bool {
		return volumes.IsWithin(path.Join("/", server.Path), path.Join("/", m.Subpath))
	})
}

// isInOtherMount reports whether a mount inside f has the server.
func isInOtherMount(f node.Found, server node.Database, all []node.Found) bool {
	return slices.ContainsFunc(all, func(inner node.Found) bool {
		return len(inner.Path) > len(f.Path) && volumes.IsWithin(path.Join(f.Path, server.Path), inner.Path)
	})
}
