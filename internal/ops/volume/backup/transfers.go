package backup

import (
	"cmp"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/find"
)

// transfer is one request for a backup. It may serve several jobs.
type transfer struct {
	request node.Request
	// service names the transfer in the progress. paths are the request's mount paths.
	service string
	paths   []string

	done              chan struct{}
	started, finished time.Time
	result            node.Result
	err               error
}

func newTransfer(j *job, method workload.Method, timeout time.Duration, found ...node.Found) *transfer {
	t := &transfer{service: j.Service, request: node.Request{Op: node.Backup, Method: method, Timeout: timeout}, done: make(chan struct{})}
	t.request.ExcludeFiles = j.template.ExcludedFiles
	for _, f := range found {
		m := j.mounts[f.Data]
		m.Data = f.Data
		t.add(m, f.Path)
	}
	return t
}

func (t *transfer) add(m node.Mount, path string) {
	if !t.has(m.Data) {
		t.request.Mounts = append(t.request.Mounts, m)
		t.paths = append(t.paths, path)
	}
}

// absorb makes t copy the mounts of another transfer too. It then excludes only what both exclude.
func (t *transfer) absorb(other *transfer) {
	for i, m := range other.request.Mounts {
		t.add(m, other.paths[i])
	}
	t.request.ExcludeFiles = slices.DeleteFunc(slices.Clone(t.request.ExcludeFiles), func(pattern string) bool {
		return !slices.Contains(other.request.ExcludeFiles, pattern)
	})
}

func (t *transfer) has(d workload.Data) bool {
	return slices.ContainsFunc(t.request.Mounts, func(m node.Mount) bool { return m.Data == d })
}

func (t *transfer) contains(name string) bool {
	return slices.ContainsFunc(t.paths, func(dir string) bool { return volumes.IsWithin(name, dir) })
}

// containsAll reports whether the transfer copies the paths of all these mounts.
func (t *transfer) containsAll(found []node.Found) bool {
	return !slices.ContainsFunc(found, func(f node.Found) bool { return !t.contains(f.Path) })
}

// join adds t to all, merged with the transfers of the same kind whose paths overlap with its own.
func (t *transfer) join(all []*transfer) []*transfer {
	own := t.request
	all = slices.DeleteFunc(all, func(other *transfer) bool {
		isAlike := other.request.Method == own.Method && other.request.Automatic == own.Automatic && other.request.MayStayLive == own.MayStayLive
		overlaps := slices.ContainsFunc(t.paths, other.contains) || slices.ContainsFunc(other.paths, t.contains)
		if !isAlike || !overlaps {
			return false
		}
		t.absorb(other)
		t.service = min(t.service, other.service)
		t.request.Timeout = min(t.request.Timeout, other.request.Timeout)
		return true
	})
	return append(all, t)
}

// instantMounts returns the files of a job that must be from one instant. It leaves out what no service on the node
// writes to, so that a common file of settings does not join the pauses of all services.
func (j *job) instantMounts(jobs []*job) []node.Found {
	return slices.DeleteFunc(slices.Clone(j.files), func(f node.Found) bool {
		if len(j.databases[f.Data]) > 0 || j.pause == pauseByLabel {
			return false
		}
		return j.dumped[f.Data] != "" || j.otherWriters[f.Data] != "" || !slices.ContainsFunc(jobs, func(other *job) bool { return other.writesTo(f.Path) })
	})
}

func (j *job) writesTo(path string) bool {
	return slices.ContainsFunc(j.found, func(f node.Found) bool {
		overlaps := volumes.IsWithin(path, f.Path) || volumes.IsWithin(f.Path, path)
		return overlaps && slices.ContainsFunc(j.service.MountsOf(f.Data), func(m workload.Mount) bool { return !m.ReadOnly })
	})
}

// planInstants returns the transfers that may pause. Those that must get their instant come first.
func planInstants(jobs []*job) (all []*transfer) {
	for _, j := range jobs {
		if j.pause == pauseByLabel {
			all = newTransfer(j, workload.Pause, cmp.Or(j.service.Policy.MaxPause, workload.DefaultMaxPause), j.files...).join(all)
		}
	}
	for _, kind := range []pauseKind{pauseForDatabase, pauseIfShort} {
		for _, j := range jobs {
			if j.pause != kind {
				continue
			}
			mounts := j.instantMounts(jobs)
			if len(mounts) == 0 {
				continue
			}
			t := newTransfer(j, workload.Pause, j.template.ShortPause, mounts...)
			t.request.Automatic = true
			t.request.MayStayLive = kind == pauseIfShort
			if other, found := find.First(all, func(other *transfer) bool { return other.containsAll(mounts) }); found {
				other.absorb(t)
				if other.request.Automatic && kind == pauseForDatabase {
					other.request.Timeout = min(other.request.Timeout, t.request.Timeout)
				}
			} else {
				all = t.join(all)
			}
		}
	}
	return all
}

// planTransfers returns the transfers of a node, and those that each job needs, with its dump last. Shared and
// nested data is copied once, unless it belongs to the instants of services that need different pauses.
func planTransfers(jobs []*job) (all []*transfer, needs map[*job][]*transfer) {
	all = planInstants(jobs)
	instants := slices.Clone(all)
	needs = map[*job][]*transfer{}
	for _, j := range jobs {
		own := j.instantOf(instants, jobs)
		if own != nil {
			needs[j] = []*transfer{own}
		}
		for _, f := range j.files {
			if own != nil && own.has(f.Data) {
				continue
			}
			live := newTransfer(j, workload.Live, 0, f)
			if t, found := find.First(instants, func(t *transfer) bool { return t.contains(f.Path) }); found {
				t.absorb(live)
			} else {
				all = live.join(all)
			}
		}
	}
	copies := slices.Clone(all)
	for _, j := range jobs {
		for _, f := range j.files {
			if has := func(t *transfer) bool { return t.has(f.Data) }; !slices.ContainsFunc(needs[j], has) {
				t, _ := find.First(copies, has)
				needs[j] = append(needs[j], t)
			}
		}
		if t := j.stream(all); t != nil {
			needs[j] = append(needs[j], t)
			if !slices.Contains(all, t) {
				all = append(all, t)
			}
		}
	}
	return all, needs
}

// instantOf returns the first transfer that has all instantMounts of a job, or nil if the job wants no instant.
func (j *job) instantOf(instants []*transfer, jobs []*job) *transfer {
	if j.pause == noPause {
		return nil
	}
	mounts := j.instantMounts(jobs)
	t, _ := find.First(instants, func(t *transfer) bool {
		return len(mounts) > 0 && !slices.ContainsFunc(mounts, func(f node.Found) bool { return !t.has(f.Data) })
	})
	return t
}

// stream returns the transfer of the job's dump, base backup or image, or nil. It may be one of planned.
func (j *job) stream(planned []*transfer) *transfer {
	if j.imageID != "" {
		t, found := find.First(planned, func(t *transfer) bool { return t.request.Image == j.imageID })
		if !found {
			t = newTransfer(j, workload.Save, 0)
			t.service = j.service.Name
			t.request.Image = j.imageID
			t.request.Fingerprint = j.template.Image.Fingerprint
		}
		return t
	}
	if j.template.Method == volumes.BaseBackup {
		return j.baseBackup()
	}
	if j.template.Method != workload.Dump {
		return nil
	}
	replaced := slices.DeleteFunc(slices.Clone(j.found), func(f node.Found) bool { return j.dumped[f.Data] == "" })
	t := newTransfer(j, workload.Dump, cmp.Or(j.service.Policy.DumpTimeout, workload.DefaultDumpTimeout), replaced...)
	t.request.ServiceID = j.service.ID
	builtIn, isBuiltIn := node.BuiltInDumpFor(j.template.BuiltInDump)
	switch {
	case isBuiltIn:
		t.request.Command, _ = workload.ParseCommand(builtIn.Dump) // it is not empty
	case j.dump != nil:
		t.request.Command = j.dump.Policy.Dump
	case j.item.Backup != nil:
		t.request.EncryptedCommands = j.item.Backup.Commands
	}
	return t
}
