package backup

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/ops/volume"
	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/inventory"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/find"
	"github.com/swarmdr/swarmdr/internal/sys/remedy"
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
	longerPause remedy.Remedy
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
	if o := (volumes.Omission{Data: d, Reason: cause.Error(), Unavailable: volume.IsUnavailable(cause)}); !slices.Contains(j.template.Omitted, o) {
		j.template.Omitted, j.gaps = append(j.template.Omitted, o), errors.Join(j.gaps, fmt.Errorf("%s is not backed up: %w", d, cause))
	}
}

// plan completes the inventory, and returns the jobs. Those that cannot begin have an error. It only reads the surveys,
// so it pauses no task, and an interruption leaves nothing.
//
//  1. addFound adds the data that only the nodes know of.
//  2. assignShares chooses one node to copy each share.
//  3. planService makes a job for each node with data of a service. For each job, planJob calls the next three.
//  4. chooseData divides the data into what is copied, excluded, and refused.
//  5. findDatabases and findOtherWriters show what a live copy would damage, and what a pause cannot protect.
//  6. planMethod chooses between a live copy, a pause, a base backup and a dump.
func (r *backupRun) plan(services []*inventory.Service, surveys map[string]*survey) (jobs []*job) {
	for _, s := range services {
		if s.Policy != nil {
			r.addFound(s, surveys)
		}
	}
	r.copiedElsewhere = r.assignShares(services, surveys)
	for _, s := range services {
		jobs = append(jobs, r.planService(s, surveys)...)
	}
	return jobs
}

func (r *backupRun) planService(s *inventory.Service, surveys map[string]*survey) (jobs []*job) {
	if s.Policy == nil {
		return []*job{{Outcome: Outcome{Service: s.Name}, service: s, err: s.Err}}
	}
	if len(s.Items) == 0 {
		isInsistedOn := s.IsIncluded() || (!s.ByPolicy && len(r.Services) > 0)
		switch err := r.notFound(surveys); {
		case !isInsistedOn && errors.Is(err, errNoData):
			r.withoutData = append(r.withoutData, s.Name)
		case !isInsistedOn, s.IsIncluded() && len(r.left) > 0:
			r.Progress(fmt.Sprintf("%s: %v", s.Name, err))
			r.unsearched = append(r.unsearched, s.Name)
		default:
			jobs = append(jobs, &job{Outcome: Outcome{Service: s.Name}, service: s, err: err})
		}
	}
	for _, it := range s.Items {
		v := cmp.Or(surveys[it.NodeID], &survey{err: errors.New("the node has left the swarm")})
		if v.err != nil && r.Inventory.CoverageOf(s, it).Unchanged {
			volume.StepsOf(r.Progress, s.Name, it.Hostname)(fmt.Sprintf("keeping the last backup, because no task has used the data since, and %v", v.err))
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
	if isAwaited(s, it) && !errors.Is(v.err, errOtherRun) {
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
		Cluster: r.Self.ClusterID, Service: s.Name, NodeID: it.NodeID, Hostname: it.Hostname,
		Method: s.Policy.Method, Labels: s.RecordedLabels(), ExcludedFiles: s.Policy.ExcludeFiles,
		ByPolicy: s.ByPolicy, PolicyLost: s.IsPolicyLost(), Run: r.id,
	}
	if image, _ := find.First(v.Images, func(f volumes.FoundImage) bool { return f.ServiceID == s.ID }); s.Image != "" {
		j.template.Image = &volumes.Image{Name: s.Image, Fingerprint: image.Fingerprint}
	}
	if err := r.chooseData(j, v, wanted); err != nil {
		return err
	}
	if err := j.checkSearch(); err != nil {
		return err
	}
	r.findDatabases(j)
	j.otherWriters = map[workload.Data]string{}
	j.findOtherWriters(r.Inventory.Model)
	if err := r.planMethod(j, v); err != nil {
		return err
	}
	if errors.Is(s.Err, workload.ErrSettingsGone) && !s.ByPolicy {
		j.warnf("The service has lost its labels for backups, so the earlier ones were used. Add them to its stack file, or set %s=false there.", workload.BackupLabel)
	}
	j.noteUnseen(v, r.Inventory)
	j.noteManual()
	return nil
}

// chooseData fails if nothing is left to copy.
func (r *backupRun) chooseData(j *job, v *survey, wanted []workload.Data) error {
	s := j.service
	j.mounts = map[workload.Data]node.Mount{}
	for _, d := range j.item.Data {
		switch f := v.find(d); {
		case !slices.Contains(wanted, d):
			j.template.Excluded = append(j.template.Excluded, d)
		case r.refusal(s, f) != nil:
			j.omit(d, r.explainRefusal(j, f))
		default:
			j.found = append(j.found, f)
			j.mounts[d] = sourceMount(r.Inventory.Model, s.Service, d)
		}
	}
	if len(j.found) == 0 && (errors.Is(j.gaps, errNotChosen) || volume.IsUnavailable(j.gaps)) {
		return j.gaps // the data is not lost
	} else if len(j.found) == 0 {
		return errors.Join(j.gaps, ErrNothingLeft)
	}
	return nil
}

func (r *backupRun) planMethod(j *job, v *survey) error {
	s := j.service
	j.dump = r.dumpSettings(s)
	j.files = slices.Clone(j.found)
	j.running = len(j.tasks(v))
	switch {
	case s.Policy.Automatic:
		j.longerPause = r.Inventory.LongerPause(s)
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
	case f.Share != "" && !r.Inventory.Model.IsChosen(j.service.Service, f.Data):
		return fmt.Errorf("it is on the share %s, and %w. Run %s, or %s",
			f.Share, errNotChosen, inventory.ShareCommand(f.Share), inventory.ExcludeCommand(j.Service, j.service.MountsOf(f.Data)...))
	case f.Kind != workload.Bind:
		return err
	}
	return fmt.Errorf("%w. Run `swarmdr setup --bind-path %s` on %s, or %s",
		f.Err(), sanitize.ShellWord(f.Source), j.Hostname, inventory.ExcludeCommand(j.Service, j.service.MountsOf(f.Data)...))
}
