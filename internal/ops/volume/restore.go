package volume

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/inventory"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// RestoreOptions define a restore.
type RestoreOptions struct {
	Source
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
	// Token confirms a restore that stops a task, renames data, replaces a worker or skips a backup.
	Token string
	// Hosts are other nodes that are reached through their docker hosts, and not through their agents.
	Hosts []host.Manager
	// Workers are new hosts, each with the host name of the lost worker that it replaces. They
	// are reached like Hosts.
	Workers []host.Manager
	// Wait limits each wait for a task or a node.
	Wait time.Duration
	// Progress is required. It may be called concurrently.
	Progress func(string)
}

// UnconfirmedError is returned by Restore and Remove if they need this Token in their options.
type UnconfirmedError struct{ Token string }

// ErrUnconfirmed is the cause of an UnconfirmedError.
var ErrUnconfirmed = errors.New("nothing was changed, because this command needs a confirmation")

// ErrDoubtRemains means that a restore has done all that it was asked to, but has kept data that may be wrong.
var ErrDoubtRemains = errors.New("the restore has kept suspect data")

func (UnconfirmedError) Error() string { return ErrUnconfirmed.Error() }
func (UnconfirmedError) Unwrap() error { return ErrUnconfirmed }

// confirm compares a token with a digest of what is about to be done.
func confirm(given, kind string, actions []string) error {
	digest := sha256.Sum256(fmt.Appendf(nil, "%s %q", kind, actions))
	if token := fmt.Sprintf("%.5x", digest); given != token {
		return UnconfirmedError{token}
	}
	return nil
}

func (r *manualRestore) confirm(actions []string) error {
	return confirm(r.Token, fmt.Sprintf("%s %v", r.self.ClusterID, r.KeepOld), actions)
}

// restoreView is what all phases of a restore know. Its methods change nothing in the swarm or on a node.
type restoreView struct {
	RestoreOptions
	*swarm
	// origin is the service whose backups are restored, if they are not the swarm's own for the service that gets them.
	origin string
	// isTrial means that the swarm is the sandbox of a drill.
	isTrial bool
	// indexMutex guards the index while the nodes work.
	indexMutex sync.Mutex
}

// restorer has the actions that several phases need. It holds and releases services, downloads files, and loads images.
type restorer struct {
	*restoreView
	images imageLoads
}

// preparation decides what happens to each mount. It only looks, and so has no restorer.
type preparation struct {
	*restoreView
	// keepOld replaces the option KeepOld, because a recovery needs it for the services that have moved.
	keepOld bool
	// replacesLost is keepOld for the files that a recovery knows not to be the data.
	isRecovery, replacesLost bool
	// latest has the newest backups if the inventory has only those up to At.
	latest *inventory.Inventory
	// restored has the result of findRestored by node ID.
	restored map[string][]*volumes.Backup
}

func (v *restoreView) newPreparation() *preparation {
	return &preparation{restoreView: v, keepOld: v.KeepOld}
}

// execution stops services and replaces their data, in one call of carryOut. Concurrent executions share only the restorer.
type execution struct {
	*restorer
	// restored comes from the preparation, and is only read.
	restored map[string][]*volumes.Backup
	// steps are those that carryOut has begun, and sharers wait for them.
	steps   []*Step
	sharers []sharer
	// shareMutex lets one node at a time write to shares, because one path may be inside another.
	shareMutex sync.Mutex
}

func (r *restorer) newExecution(prepared *preparation) *execution {
	return &execution{restorer: r, restored: prepared.restored}
}

// manualRestore is the command `volume restore`. It chooses the steps, has them confirmed, and releases the services afterwards.
type manualRestore struct {
	*restorer
	prepared *preparation
	// foreign has the backups of origin, and foreignImages the backups of its image.
	foreign, foreignImages []*volumes.Backup
	// newWorkers are the node IDs of Workers.
	newWorkers []string
}

func (s *swarm) newManualRestore(ctx context.Context, o RestoreOptions) *manualRestore {
	r := s.newRestorer(ctx, o)
	return &manualRestore{restorer: r, prepared: r.newPreparation()}
}

func (s *swarm) newRestorer(ctx context.Context, o RestoreOptions) *restorer {
	r := &restorer{restoreView: &restoreView{RestoreOptions: o, swarm: s}}
	for _, other := range o.Hosts {
		if st, err := other.Client.Status(ctx); err == nil { // otherwise its agent may answer
			r.addLogin(st.NodeID, other.Client)
		}
	}
	return r
}

// Restore restores the data of a service and starts its tasks there. All services that use the data are held meanwhile.
// After an error, they run again if the data is unchanged. Otherwise they stay held, and the same call continues. It
// returns the steps even with an error.
func Restore(ctx context.Context, h *host.Host, service string, o RestoreOptions) ([]*Step, error) {
	s, err := openSwarm(ctx, h)
	if err != nil {
		return nil, err
	}
	return s.newManualRestore(ctx, o).restore(ctx, service)
}

func (r *manualRestore) restore(ctx context.Context, service string) (steps []*Step, err error) {
	defer r.reportWarnings()
	if service, err = r.readSource(ctx, service); err != nil {
		return nil, err
	}
	s, err := r.service(service)
	if images := r.imageSteps(service); err != nil && len(images) > 0 {
		return r.restoreImage(ctx, images)
	}
	if err == nil && len(r.Workers) > 0 {
		if steps, err = r.previewWorkers(ctx, s); err != nil {
			return steps, err
		}
		for _, w := range r.Workers {
			if err := r.replaceWorker(ctx, service, w); err != nil {
				return nil, fmt.Errorf("replace worker %s: %w", w.Name, err)
			}
		}
		s, err = r.service(service)
	}
	if err != nil {
		return nil, err
	}
	if steps, err = r.plan(ctx, s); err != nil {
		if images := r.restorePrunedImage(ctx, s, steps, err); len(images) > 0 {
			return images, errorOf(images)
		}
		return nil, fmt.Errorf("restore %s: %w", describeTarget(s), err)
	}
	if len(r.Workers) == 0 && len(pending(steps)) > 0 && (slices.ContainsFunc(steps, r.needsConfirmation) || r.Token != "") {
		if err := r.confirm(r.actionsOf(steps)); err != nil {
			return steps, err
		}
	}
	if err := r.prefetch(ctx, steps); err != nil {
		return steps, err
	}
	images := slices.DeleteFunc(r.imageSteps(service), func(image *Step) bool {
		return !slices.ContainsFunc(steps, func(s *Step) bool { return s.node.ID == image.node.ID })
	})
	r.loadImages(ctx, images)
	if err := errorOf(images); err != nil {
		return steps, err
	}
	begun := pending(steps)
	r.newExecution(r.prepared).carryOut(ctx, steps)
	r.noteRestored(ctx, steps)
	return steps, r.releaseAfter(ctx, s, steps, begun)
}

// releaseAfter releases each service that may run after the steps, and returns all errors of the restore.
func (r *manualRestore) releaseAfter(ctx context.Context, s *inventory.Service, steps, begun []*Step) error {
	if failed := errorOf(steps); failed != nil {
		if !slices.ContainsFunc(steps, func(s *Step) bool { return !s.Done && !s.canceled }) {
			failed = errors.Join(failed, r.release(ctx, s, begun, r.usualRelease()))
		}
		return failed
	}
	failed := r.releaseRestored(ctx, begun, r.usualRelease(), func(other *inventory.Service) bool { // another restore may be running
		hold, _ := other.Hold()
		return other.ID == s.ID || !slices.ContainsFunc(steps, func(s *Step) bool { return s.isRecordedIn(hold) })
	})
	failed = errors.Join(failed, keptDoubts(steps))
	hadWork := slices.ContainsFunc(steps, func(s *Step) bool { return !s.isNeedless() })
	if _, wasHeld := s.Hold(); !wasHeld && !hadWork {
		return failed
	}
	// The service itself comes last, because its hold lets an interrupted call continue.
	return errors.Join(failed, r.releaseUnlessWaiting(ctx, s, begun))
}

// actionsOf returns what a token confirms. The result is the same after an interruption.
func (r *manualRestore) actionsOf(steps []*Step) (actions []string) {
	for _, step := range steps {
		actions = append(actions, step.Backup.Name(), step.node.ID)
		actions = append(actions, r.usersOf(step)...)
		kept := step.unrestored()
		for _, d := range step.home.Data {
			if r.isForeign() || !slices.Contains(step.shared, d) || slices.Contains(kept, d) {
				continue
			}
			if name := r.sharedSource(step, d).backup.Name(); name != step.Backup.Name() {
				actions = append(actions, name)
			}
		}
		if r.KeepOld && len(kept) > 0 {
			actions = append(actions, "keep "+listData(kept))
		}
		if r.isForeign() {
			actions = append(actions, step.service.ID)
		}
	}
	return actions
}

func (s *Step) isRecordedIn(hold workload.Hold) bool {
	return hold.Restored[s.node.ID] == s.Backup.Name() || slices.Contains(slices.Collect(maps.Values(hold.Restored)), sharesOnly+s.Backup.Name())
}

func (r *manualRestore) needsConfirmation(s *Step) bool {
	isForeign := s.Origin != "" && (r.IntoVolume == "" || s.Backup.Cluster != r.self.ClusterID)
	interrupts := s.Stops || len(s.Holds) > 0 || (s.replacesTask() && len(s.service.Homes) > 1)
	movesData := r.KeepOld && len(s.Present) > len(s.Kept)
	return isForeign || interrupts || movesData || s.Skipped != nil
}

// plan also returns the steps if a node has refused one of them.
func (r *manualRestore) plan(ctx context.Context, s *inventory.Service) (steps []*Step, err error) {
	homes, err := r.homesToRestore(s)
	if err != nil {
		return nil, err
	}
	if len(r.Workers) > 0 { // the confirmation covers only these hosts
		homes = slices.DeleteFunc(homes, func(h workload.Home) bool {
			return !r.isOnNewWorker(h) || (!h.Awaited && r.finishedStep(s, h) == nil)
		})
		if len(homes) == 0 {
			return nil, errors.New("the service is not waiting for data on the new host")
		}
	}
	if len(homes) == 0 {
		return nil, ErrNoBackup
	}
	if steps, err = r.planSteps(s, homes); err != nil {
		return nil, err
	}
	r.prepared.prepare(ctx, steps)
	r.warnOfFailures(steps)
	if step, failed := find(steps, func(s *Step) bool { return s.err != nil }); failed {
		return steps, fmt.Errorf("on %s: %w", step.Hostname, step.err)
	}
	return steps, nil
}

func (r *manualRestore) releaseUnlessWaiting(ctx context.Context, s *inventory.Service, begun []*Step) error {
	if err := r.refresh(ctx); err != nil {
		return err
	}
	now, err := r.service(s.ID)
	if err != nil {
		return err
	}
	hold, _ := now.Hold()
	if home, waits := find(now.Homes, func(h workload.Home) bool { return h.Awaited && hold.IsMissing(h.NodeID) }); waits {
		return fmt.Errorf("%w: service %s stays held, because it still waits for %s", recovery.ErrServicesDown, s.Name, home)
	}
	return r.release(ctx, s, begun, r.usualRelease())
}

func (r *restorer) usualRelease() recovery.ReleaseOptions {
	return recovery.ReleaseOptions{Wait: r.Wait}
}

// releaseRestored releases the services that have all their data, also from a shared volume or from a run that
// was interrupted.
func (r *restorer) releaseRestored(ctx context.Context, begun []*Step, o recovery.ReleaseOptions, skip func(*inventory.Service) bool) error {
	if err := r.refresh(ctx); err != nil {
		return err
	}
	var failed error
	for _, s := range r.inventory.Services {
		hold, held := s.Hold()
		hasEnded := len(hold.Restored) > 0 || (held && slices.ContainsFunc(begun, func(step *Step) bool { return step.canceled && step.Service == s.Name }))
		if hasEnded && len(hold.Restoring) == 0 && !skip(s) && !slices.ContainsFunc(s.Homes, func(h workload.Home) bool { return h.Awaited }) {
			failed = errors.Join(failed, r.release(ctx, s, begun, o))
		}
	}
	return failed
}
