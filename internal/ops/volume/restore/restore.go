// Package restore restores the local data of services. Files without one of these prefixes serve all restores:
//
//	manual     the command `volume restore`
//	stack      the data, the images and the tasks for `recover stack`
//	recovery   the step of a recovery that restores data and images
//	drill      verifies backups, and restores them into a sandbox
//
// A manualRestore, a Stack, a recoveryRun or a Trial chooses what to restore. A preparation then checks that and changes nothing, and
// an execution stops the services and replaces their data. They use these terms:
//
//	home       a node on which a service has data or waits for it, with that data (workload.Home)
//	step       the restore of one home
//	place      the files that a mount stands for, whatever its name is (workload.Place)
//	delegated  a mount that another step restores, because both have the same place
//	dependent  a home without a step, whose tasks must wait because they use the place of one
//	promise    a restore in the confirmed plan of a recovery, which the run must make or account for
package restore

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/volume"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
)

// Options define a restore.
type Options struct {
	volume.Source
	// From is the node whose backup is restored, and On is the node that gets it. Both are host
	// names or IDs. The default is each node that has, or lacks, data of the service.
	From, On string
	// Cluster is the swarm that has made the backup. The default is the kit's, or this one.
	Cluster string
	// Timeline is the ID of the timeline whose backups are used. The default is this swarm's, or else the one that is live.
	Timeline string
	// IntoService or IntoVolume gets the data in place of the service that had it.
	IntoService, IntoVolume string
	// Mounts limits the restore to these mounts. Each is a path in the container, or the name of a volume or host path.
	Mounts []string
	// KeepOld renames existing data, so that it can be replaced.
	KeepOld bool
	// Suspect restores the newest backup even if it is suspect, and not the last good one.
	Suspect bool
	// Token confirms a restore that stops a task, renames data or skips a backup.
	Token string
	// Hosts are other nodes that are reached through their docker hosts, and not through their agents.
	Hosts []host.Manager
	// Wait limits each wait for a task or a node.
	Wait time.Duration
	// Progress is required. It may be called concurrently.
	Progress func(string)
}

// ErrDoubtRemains means that a restore has done all that it was asked to, but has kept data that may be wrong.
var ErrDoubtRemains = errors.New("the restore has kept suspect data")

// restorer has the actions that several phases need. It holds and releases services, downloads files, and loads images.
type restorer struct {
	*restoreView
	images imageLoads
	// isTyped means that the operator has chosen the backups, and no planner.
	isTyped bool
}

func newRestorer(ctx context.Context, s *volume.Swarm, o Options) *restorer {
	addLogins(ctx, s, o.Hosts)
	return &restorer{restoreView: &restoreView{Options: o, Swarm: s}}
}

func addLogins(ctx context.Context, s *volume.Swarm, hosts []host.Manager) {
	for _, other := range hosts {
		if st, err := other.Client.Status(ctx); err == nil { // otherwise its agent may answer
			s.AddLogin(st.NodeID, other.Client)
		}
	}
}

// ErrNoNode means that the node of the data is not ready, and none has replaced it.
var ErrNoNode = errors.New("no ready node replaces it")

// noteRestored records the finished steps in the swarm, so that status knows of them, and an agent backs them up soon.
func (r *restorer) noteRestored(ctx context.Context, steps []*Step) {
	done := slices.DeleteFunc(slices.Clone(steps), func(s *Step) bool { return !s.Done || s.isNeedless() })
	if len(done) == 0 || r.IntoVolume != "" {
		return
	}
	_, err := r.Manager.EditPolicy(ctx, func(p *workload.Policy) error {
		now := time.Now().UTC()
		for _, s := range done {
			at := workload.Placed{Service: s.Service, NodeID: s.node.ID}
			for _, c := range s.copiesOf(s.dataWhere(isPlaced)) {
				note := workload.RestoredMount{Placed: at, Data: c.Data, At: now, Finished: c.Backup.Finished, Gaps: c.Gaps()}
				if c.Backup.Service == s.Service {
					note.From = c.Backup.NodeID
				}
				if r.isTyped {
					note.Chosen = c.Backup.Name()
				}
				p.Runs.AddRestoredMount(note)
			}
			if s.settlesNode() {
				p.Runs.AddRestored(workload.Restored{Placed: at, At: now, ByMount: true})
			}
		}
		return nil
	})
	if err != nil {
		r.Progress(fmt.Sprintf("warning: `swarmdr status` does not know of this restore until the next backup: %v", err))
	}
}

// settlesNode reports whether the service has its local data on the node after a step.
func (s *Step) settlesNode() bool {
	return !slices.ContainsFunc(s.doubts, func(doubt volumes.Doubt) bool { return !s.mount(doubt.Data).Shared })
}
