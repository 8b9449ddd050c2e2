package backup

import (
	"fmt"
	"path"
	"slices"

	"github.com/swarmdr/swarmdr/internal/ops/volume"
	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/inventory"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
)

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
	policy := r.Inventory.Model.Policy()
	policy.Volumes = workload.AllData // it skips the invalid settings
	if valid := workload.Resolve(s.Service, policy, nil); valid.Policy != nil && valid.Policy.Method == workload.Dump {
		return &valid
	}
	return nil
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

// explainRefusedDump replaces the exit code of a refused dump with an error that lists the remedies.
func (j *job) explainRefusedDump() {
	if volume.LacksRootPassword(&j.template, j.err) {
		j.err = fmt.Errorf("%w, and a dump is impossible, because %w. Allow a longer pause with %s. Or supply the password with %s. Then run `swarmdr volume backup %s`",
			ErrTooLargeToPause, volume.ErrNoRootPassword, j.longerPause, volume.RootPasswordCommands(j.Service), j.Service)
	}
}
