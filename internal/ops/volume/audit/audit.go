// Package audit verifies that the services have their data after a recovery. It does not believe the planner, and imports none.
// Its inputs are the records of the backups, the tasks that Docker has now, what the nodes have in their mounts, and the
// operator's own choices.
//
//	owed.go    which backup each mount must match
//	judge.go   what the files on a node show
//	notes.go   what the swarm remembers of the result
//
// A mount is open unless there is evidence for another state. So whatever nobody has foreseen ends as "not verified".
package audit

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/inventory"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
)

// Auditor audits one recovery.
type Auditor struct {
	// Inventory has the swarm as it is now, and the backups from before the recovery. Its homes and items are not used.
	Inventory *inventory.Inventory
	Begun     time.Time
	// Before are the IDs of the nodes that the swarm had when the recovery began. Named are those whose hosts took part in it.
	Before, Named []string
	// FromSnapshot means that no manager has survived.
	FromSnapshot bool
	// Earlier is the result of the last audit of this recovery.
	Earlier []workload.AuditedMount
	// Ask may be called concurrently.
	Ask func(context.Context, workload.Node, node.Request) (node.Result, error)
	// HasDigest reports whether a copy has the files with this digest.
	HasDigest func(volumes.DataCopy, string) bool
}

// Mount is data that a service must have on a node.
type Mount struct {
	workload.AuditedMount
	service *inventory.Service
	// node has only its ID and its name if it has left the swarm.
	node workload.Node
	base *volumes.DataCopy
	// sight is what the node has there, or why it has not answered. madeBase means that its host has made the backup.
	sight                 node.Sight
	hasAnswered, madeBase bool
}

// Check sets the state of each mount. It changes nothing on the nodes or in the swarm.
func (a *Auditor) Check(ctx context.Context, mounts []*Mount) {
	requests := map[string][]*Mount{}
	for _, m := range mounts {
		key := fmt.Sprintf("%s %q", m.NodeID, a.Inventory.UncountedFiles(m.base.Backup))
		requests[key] = append(requests[key], m)
	}
	byNode := map[string][][]*Mount{}
	for _, group := range requests {
		byNode[group[0].NodeID] = append(byNode[group[0].NodeID], group)
	}
	var asking sync.WaitGroup
	for _, groups := range byNode {
		asking.Go(func() {
			for _, group := range groups {
				a.look(ctx, group)
			}
		})
	}
	asking.Wait()

	for _, m := range mounts {
		m.State, m.Reason = a.judge(m)
		if m.State == workload.MountRestored {
			m.Backup = cmp.Or(m.sight.Source, m.Backup)
		}
	}
	for _, m := range mounts {
		if writer := a.verifiedWriter(m, mounts); m.State == workload.MountOpen && writer != nil {
			m.State = writer.State
			m.Reason = "belongs to service " + writer.Service
		}
		if m.State == workload.MountOpen {
			m.Remedy = a.remedyFor(m, mounts)
		}
	}
}

// look asks a node about mounts whose backups have the same exclusions.
func (a *Auditor) look(ctx context.Context, mounts []*Mount) {
	request := node.Request{Op: node.Look, ExcludeFiles: a.Inventory.UncountedFiles(mounts[0].base.Backup)}
	for _, m := range mounts {
		asked := node.Mount{Part: m.base.Part, Options: m.service.MountOf(m.Data).Options}
		asked.Data = m.Data
		asked.ChosenShare = asked.Shared && a.Inventory.Model.IsChosen(m.service.Service, m.Data)
		if dir := a.Inventory.Model.PlaceOf(m.Service, m.NodeID, m.Data).Path; asked.Shared && m.Data.Kind == workload.Volume && dir != "" {
			asked.Options = map[string]string{"o": "bind", "device": dir} // the volume may have been made by hand
		}
		request.Mounts = append(request.Mounts, asked)
	}

	result, err := a.Ask(ctx, mounts[0].node, request)
	if err == nil && len(result.Sights) != len(mounts) {
		err = node.ErrOtherVersion
	}
	for i, m := range mounts {
		if err != nil {
			m.sight.Error = err.Error()
			continue
		}
		m.hasAnswered = true
		m.sight = result.Sights[i]
		m.madeBase = m.base.Backup.HasKey(result.KeyID)
	}
}

// verifiedWriter returns the mount of the service that writes exactly the data which m only reads, if that mount is verified. The
// backups of the two services may be from different times.
func (a *Auditor) verifiedWriter(m *Mount, all []*Mount) *Mount {
	model := a.Inventory.Model
	i := slices.IndexFunc(all, func(other *Mount) bool {
		isCandidate := m.State == workload.MountOpen && other.State != workload.MountOpen && other.service.Writes(other.Data)
		return isCandidate && model.PlaceOf(other.Service, other.NodeID, other.Data).Is(model.PlaceOf(m.Service, m.NodeID, m.Data))
	})
	if i < 0 || m.service.Writes(m.Data) {
		return nil
	}
	return all[i]
}

// remedyFor returns the commands for all open mounts of a service on the node of m.
func (a *Auditor) remedyFor(m *Mount, all []*Mount) string {
	var open []workload.Data
	for _, other := range all {
		if other.State == workload.MountOpen && other.Placed == m.Placed && other.Backup == m.Backup {
			open = append(open, other.Data)
		}
	}
	first := "Look at the files first: if they have survived on a disk or you have copied them, they may be newer than the backup. "
	if m.sight.Error != "" {
		first = "If you can correct that, repeat this command. "
	} else if !m.sight.HasFiles {
		first = ""
	}
	return first + a.Inventory.OpenRemedy(m.service, m.node, m.base.Backup, open).Sentences() + " Then repeat this command."
}

// Report returns the result for mounts that were checked.
func (a *Auditor) Report(mounts []*Mount) workload.Audit {
	report := workload.Audit{Mounts: []workload.AuditedMount{}, Short: a.Inventory.Model.Short()}
	for _, m := range mounts {
		report.Mounts = append(report.Mounts, m.AuditedMount)
	}
	report.Mounts = append(report.Mounts, a.unrecorded(report.Mounts)...)
	slices.SortStableFunc(report.Mounts, func(x, y workload.AuditedMount) int { return cmp.Compare(x.Service, y.Service) })
	return report
}
