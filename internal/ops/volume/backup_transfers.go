package volume

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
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
	t.request.ExcludeFiles, t.request.OnlyDatabases = j.template.ExcludedFiles, j.pauses && method == workload.Pause
	for _, f := range found {
		m := node.Mount{Part: volumes.Part{Data: f.Data}}
		for _, d := range j.databases[f.Data] {
			m.Databases = append(m.Databases, d.Path)
		}
		t.add(m, f.Path)
	}
	return t
}

func (t *transfer) add(m node.Mount, path string) {
	if i := slices.IndexFunc(t.request.Mounts, func(own node.Mount) bool { return own.Data == m.Data }); i >= 0 {
		t.request.Mounts[i].Databases = slices.Concat(t.request.Mounts[i].Databases, m.Databases)
		return
	}
	t.request.Mounts, t.paths = append(t.request.Mounts, m), append(t.paths, path)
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

// pauses reports whether the transfer copies a path during its pause.
func (t *transfer) pauses(name string) bool {
	for i, m := range t.request.Mounts {
		isInside := slices.ContainsFunc(m.Databases, func(database string) bool { return volumes.IsWithin(name, path.Join(t.paths[i], database)) })
		if t.request.Method == workload.Pause && volumes.IsWithin(name, t.paths[i]) && (isInside || !t.request.OnlyDatabases) {
			return true
		}
	}
	return false
}

// join adds t to all, merged with the transfers of the same method whose paths overlap with its own.
func (t *transfer) join(all []*transfer) []*transfer {
	all = slices.DeleteFunc(all, func(other *transfer) bool {
		isAlike := other.request.Method == t.request.Method && other.request.OnlyDatabases == t.request.OnlyDatabases
		if !isAlike || !slices.ContainsFunc(t.paths, other.contains) && !slices.ContainsFunc(other.paths, t.contains) {
			return false
		}
		t.absorb(other)
		t.service, t.request.Timeout = min(t.service, other.service), min(t.request.Timeout, other.request.Timeout)
		return true
	})
	return append(all, t)
}

// planTransfers returns the transfers of a node, and those that each job needs, with its dump last. Shared
// and nested data is copied once, unless the inner data needs a pause and the outer data does not.
func planTransfers(jobs []*job) (all []*transfer, needs map[*job][]*transfer) {
	for _, j := range jobs {
		if j.pauses {
			paused := slices.DeleteFunc(slices.Clone(j.files), func(f node.Found) bool { return len(j.databases[f.Data]) == 0 })
			all = newTransfer(j, workload.Pause, j.template.ShortPause, paused...).join(all)
		} else if j.template.Method == workload.Pause {
			all = newTransfer(j, workload.Pause, cmp.Or(j.service.Policy.MaxPause, workload.DefaultMaxPause), j.files...).join(all)
		}
	}
	// A pause of all files comes first, because it serves every job.
	slices.SortStableFunc(all, func(a, b *transfer) int {
		return cmp.Compare(fmt.Sprint(a.request.OnlyDatabases), fmt.Sprint(b.request.OnlyDatabases))
	})
	paused := slices.Clone(all)
	for _, j := range jobs {
		for _, f := range j.files {
			live := newTransfer(j, workload.Live, 0, f)
			if t, ok := find(paused, func(t *transfer) bool { return t.contains(f.Path) }); ok {
				if !j.pauses { // its databases belong to a dump, or are too large
					live.request.Mounts[0].Databases = nil
				}
				t.absorb(live)
			} else {
				all = live.join(all)
			}
		}
	}
	needs, copies := map[*job][]*transfer{}, slices.Clone(all)
	for _, j := range jobs {
		for _, f := range j.files {
			if t, _ := find(copies, func(t *transfer) bool { return t.has(f.Data) }); !slices.Contains(needs[j], t) {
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

// stream returns the transfer of the job's dump or image, or nil. It may be one of planned.
func (j *job) stream(planned []*transfer) *transfer {
	if j.imageID != "" {
		t, found := find(planned, func(t *transfer) bool { return t.request.Image == j.imageID })
		if !found {
			t = newTransfer(j, workload.Save, 0)
			t.service = j.service.Name
			t.request.Image = j.imageID
			t.request.Fingerprint = j.template.Image.Fingerprint
		}
		return t
	}
	if j.template.Method != workload.Dump {
		return nil
	}
	replaced := slices.DeleteFunc(slices.Clone(j.found), func(f node.Found) bool { return j.dumped[f.Data] == "" })
	t := newTransfer(j, workload.Dump, cmp.Or(j.service.Policy.DumpTimeout, workload.DefaultDumpTimeout), replaced...)
	t.request.ServiceID = j.service.ID
	switch online, isOnline := node.OnlineMethod(j.template.Online); {
	case isOnline:
		t.request.Command, _ = workload.ParseCommand(online.Dump) // it is not empty
	case j.dump != nil:
		t.request.Command = j.dump.Policy.Dump
	case j.item.Backup != nil:
		t.request.EncryptedCommands = j.item.Backup.Commands
	}
	return t
}
