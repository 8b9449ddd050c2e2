package volume

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
)

// job is the backup of one service on one node.
type job struct {
	Outcome
	service *volumes.Service
	item    *volumes.Item
	err     error

	// template has the fields of the record that are known before the copy. gaps are its Omitted as errors.
	template volumes.Backup
	gaps     error
	// found is the data that can be backed up. files is the part of it that is copied as files, and dumped
	// has the values of volumes.Part.Dumped.
	found, files []node.Found
	dumped       map[workload.Data]string
}

func (j *job) warnf(format string, args ...any) {
	if text := fmt.Sprintf(format, args...); !slices.Contains(j.template.Warnings, text) {
		j.template.Warnings = append(j.template.Warnings, text)
	}
}

func (j *job) omit(d workload.Data, cause error) {
	if o := (volumes.Omission{Data: d, Reason: cause.Error()}); !slices.Contains(j.template.Omitted, o) {
		j.template.Omitted, j.gaps = append(j.template.Omitted, o), errors.Join(j.gaps, fmt.Errorf("%s is not backed up: %w", d, cause))
	}
}

// plan completes the inventory, and returns the jobs. Those that cannot begin have an error.
func (r *backupRun) plan(ctx context.Context, services []*volumes.Service) (jobs []*job) {
	surveys := r.surveyNodes(ctx, slices.DeleteFunc(slices.Clone(services), func(s *volumes.Service) bool { return s.Policy == nil }))
	for _, s := range services {
		if s.Policy == nil {
			jobs = append(jobs, &job{Outcome: Outcome{Service: s.Name}, service: s, err: s.Err})
			continue
		}
		if r.addFound(s, surveys); len(s.Items) == 0 {
			jobs = append(jobs, &job{Outcome: Outcome{Service: s.Name}, service: s, err: r.notFound(surveys)})
		}
		for _, it := range s.Items {
			v := cmp.Or(surveys[it.NodeID], &survey{err: errors.New("the node has left the swarm")})
			if v.err != nil && r.inventory.CoverageOf(s, it).Unchanged {
				stepsOf(r.Progress, s.Name, it.Hostname)(fmt.Sprintf("keeping the last backup, because no task has used the data since, and %v", v.err))
				continue
			}
			j := &job{Outcome: Outcome{Service: s.Name, Hostname: it.Hostname}, service: s, item: it, dumped: map[workload.Data]string{}}
			j.err, jobs = r.planJob(j, v), append(jobs, j)
		}
	}
	return jobs
}

var errAwaited = errors.New("the service is waiting for its data on that node")

func (r *backupRun) planJob(j *job, v *survey) error {
	s, it := j.service, j.item
	if hold, _ := s.Hold(); it.Awaited && len(s.Homes) > 0 || hold.IsRestoring(it.NodeID) {
		return errAwaited
	}
	if v.err != nil {
		return v.err
	}
	j.template = volumes.Backup{
		Cluster: r.self.ClusterID, Service: s.Name, NodeID: it.NodeID, Hostname: it.Hostname,
		Method: s.Policy.Method, Labels: r.inventory.RecordedLabels(s),
	}
	wanted := s.Wanted(it)
	for _, d := range it.Data {
		if f := v.find(d); !slices.Contains(wanted, d) {
			j.template.Excluded = append(j.template.Excluded, d)
		} else if f.Err() != nil {
			j.omit(d, f.Err())
		} else {
			j.found = append(j.found, f)
		}
	}
	if len(j.found) == 0 {
		return errors.Join(j.gaps, ErrNothingLeft)
	}
	switch j.files = slices.Clone(j.found); {
	case s.Policy.Method != workload.Dump:
	case len(j.tasks(v)) == 0:
		j.template.Method = workload.Pause
		j.warnf("No task was running, so the files were copied in place of a dump.")
	default:
		j.planDump()
	}
	if errors.Is(s.Err, volumes.ErrLabelsDropped) {
		j.warnf("The service has lost its labels for backups, so the earlier ones were used. Add them to its stack file, or set %s=false there.", workload.BackupLabel)
	}
	j.noteUnseen(v)
	return nil
}

// ErrNothingLeft means that a node has none of the data that a service requests a backup of.
var ErrNothingLeft = errors.New("nothing is left to back up")

// planDump decides which directories the dump replaces. In doubt, the files are copied too.
func (j *job) planDump() {
	var writable []node.Found
	var mains int
	isNamed, servers := false, map[workload.Data][]node.Server{}
	for _, f := range j.found {
		var named []workload.Mount
		if named, isNamed = j.service.Policy.DumpedMounts(f.Data); f.File || !slices.Contains(j.item.InUse, f.Data) {
			continue
		}
		if len(named) > 0 {
			j.dumped[f.Data] = path.Clean(named[0].Subpath)
		}
		mounts := slices.DeleteFunc(j.service.MountsOf(f.Data), func(m workload.Mount) bool { return m.ReadOnly })
		if len(mounts) > 0 {
			writable = append(writable, f)
		}
		for _, server := range f.Servers {
			if isVisible(server, mounts) && !isInOtherMount(f, server, j.found) {
				servers[f.Data] = append(servers[f.Data], server)
				if !server.Auxiliary {
					mains++
				}
			}
		}
	}
	isAmbiguous := slices.ContainsFunc(writable, func(f node.Found) bool { return len(servers[f.Data]) > 1 })
	switch {
	case isNamed:
	case mains == 1 && !isAmbiguous:
		for d, found := range servers {
			if j.dumped[d] = found[0].Dir; found[0].Alone && j.service.MountOf(d).Subpath == "" {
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

func isVisible(server node.Server, mounts []workload.Mount) bool {
	return slices.ContainsFunc(mounts, func(m workload.Mount) bool {
		return volumes.IsWithin(path.Join("/", server.Dir), path.Join("/", m.Subpath))
	})
}

// isInOtherMount reports whether a mount inside f has the server.
func isInOtherMount(f node.Found, server node.Server, all []node.Found) bool {
	return slices.ContainsFunc(all, func(inner node.Found) bool {
		return len(inner.Path) > len(f.Path) && volumes.IsWithin(path.Join(f.Path, server.Dir), inner.Path)
	})
}

// transfer is one request for a backup. It may serve several jobs.
type transfer struct {
	request node.Request
	// service names the transfer in the progress. paths are those of the request's mounts.
	service string
	paths   []string

	done              chan struct{}
	started, finished time.Time
	result            node.Result
	err               error
}

func (t *transfer) add(found ...node.Found) {
	for _, f := range found {
		if !t.has(f.Data) {
			t.request.Mounts, t.paths = append(t.request.Mounts, node.Mount{Part: volumes.Part{Data: f.Data}}), append(t.paths, f.Path)
		}
	}
}

func (t *transfer) has(d workload.Data) bool {
	return slices.ContainsFunc(t.request.Mounts, func(m node.Mount) bool { return m.Data == d })
}

func (t *transfer) contains(name string) bool {
	return slices.ContainsFunc(t.paths, func(dir string) bool { return volumes.IsWithin(name, dir) })
}

// join adds t to all, merged with the transfers of the same method whose paths overlap with its own.
func (t *transfer) join(all []*transfer) []*transfer {
	all = slices.DeleteFunc(all, func(other *transfer) bool {
		if other.request.Method != t.request.Method || !slices.ContainsFunc(t.paths, other.contains) && !slices.ContainsFunc(other.paths, t.contains) {
			return false
		}
		for i, m := range other.request.Mounts {
			t.add(node.Found{Data: m.Data, Path: other.paths[i]})
		}
		t.service, t.request.Timeout = min(t.service, other.service), min(t.request.Timeout, other.request.Timeout)
		return true
	})
	return append(all, t)
}

// planTransfers returns the transfers of a node, and those that each job needs, with its dump last. Shared
// and nested data is copied once, unless the inner data needs a pause and the outer data does not.
func planTransfers(jobs []*job) (all []*transfer, needs map[*job][]*transfer) {
	newTransfer := func(j *job, method workload.Method, timeout time.Duration, found ...node.Found) *transfer {
		t := &transfer{service: j.Service, request: node.Request{Op: node.Backup, Method: method, Timeout: timeout}, done: make(chan struct{})}
		t.add(found...)
		return t
	}
	for _, j := range jobs {
		if j.template.Method == workload.Pause {
			all = newTransfer(j, workload.Pause, cmp.Or(j.service.Policy.MaxPause, workload.DefaultMaxPause), j.files...).join(all)
		}
	}
	paused := slices.Clone(all)
	for _, j := range jobs {
		for _, f := range j.files {
			if t, ok := find(paused, func(t *transfer) bool { return t.contains(f.Path) }); ok {
				t.add(f)
			} else {
				all = newTransfer(j, workload.Live, 0, f).join(all)
			}
		}
	}
	needs, copies := map[*job][]*transfer{}, slices.Clone(all)
	for _, j := range jobs {
		needs[j] = slices.DeleteFunc(slices.Clone(copies), func(t *transfer) bool {
			return !slices.ContainsFunc(j.files, func(f node.Found) bool { return t.has(f.Data) })
		})
		if j.template.Method != workload.Dump {
			continue
		}
		replaced := slices.DeleteFunc(slices.Clone(j.found), func(f node.Found) bool { return j.dumped[f.Data] == "" })
		t := newTransfer(j, workload.Dump, j.service.Policy.DumpTimeout, replaced...)
		if t.request.ServiceID = j.service.ID; !j.service.Remembered {
			t.request.Command = j.service.Policy.Dump
		} else if j.item.Backup != nil {
			t.request.EncryptedCommands = j.item.Backup.Commands
		}
		all, needs[j] = append(all, t), append(needs[j], t)
	}
	return all, needs
}
