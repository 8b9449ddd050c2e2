package volume

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/swarm/data"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// RestoreOptions define a restore.
type RestoreOptions struct {
	Source
	// From is the node whose backup is restored, and On is the node that gets it. Both are host
	// names or IDs. The default is each node that has, or lacks, data of the service.
	From, On string
	// KeepOld renames existing data, so that it can be replaced.
	KeepOld bool
	// Suspect restores the newest backup even if it is suspect, and not the last good one.
	Suspect bool
	// Stopped makes AfterRecovery restore the services without tasks too.
	Stopped bool
	// Token confirms a restore that stops a task, renames data, replaces a worker or skips a backup.
	Token string
	// Hosts are other nodes that are reached through their docker hosts, and not through their agents.
	Hosts []host.Manager
	// Workers are new hosts, each with the host name of the lost worker that it replaces. They
	// are reached like Hosts.
	Workers []host.Manager
	// Wait limits each wait for a task or a node.
	Wait time.Duration
	// Progress is required.
	Progress func(string)
}

// UnconfirmedError is returned by Restore and Remove if they need this Token in their options.
type UnconfirmedError struct{ Token string }

// ErrUnconfirmed is the cause of an UnconfirmedError.
var ErrUnconfirmed = errors.New("nothing was changed, because this command needs a confirmation")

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

func (r *restorer) confirm(actions []string) error {
	return confirm(r.Token, fmt.Sprintf("%s %v", r.self.ClusterID, r.KeepOld), actions)
}

type restorer struct {
	RestoreOptions
	*swarm
	// replacements are the node IDs of Workers, by their names.
	replacements map[string]string
	restored     map[place]bool
	// released has the IDs of the services whose release was tried.
	released map[string]bool
}

type place struct {
	nodeID string
	data   workload.Data
}

func (s *swarm) newRestorer(ctx context.Context, o RestoreOptions) *restorer {
	r := &restorer{RestoreOptions: o, swarm: s, replacements: map[string]string{}, restored: map[place]bool{}, released: map[string]bool{}}
	for _, other := range o.Hosts {
		if st, err := other.Client.Status(ctx); err == nil { // otherwise its agent may answer
			r.addLogin(st.NodeID, other.Client)
		}
	}
	return r
}

// Restore restores the data of a service and starts its tasks there. The service is held meanwhile,
// and stays held after an error. The same call then continues. It returns the steps even with an error.
func Restore(ctx context.Context, h *host.Host, service string, o RestoreOptions) ([]*Step, error) {
	s, err := openSwarm(ctx, h)
	if err != nil {
		return nil, err
	}
	return s.newRestorer(ctx, o).restore(ctx, service)
}

func (r *restorer) restore(ctx context.Context, service string) (steps []*Step, err error) {
	defer r.reportWarnings()
	s, err := r.service(service)
	if err == nil {
		err = r.readBackups(ctx, r.At)
		s = r.inventory.Service(service)
	}
	if err == nil && len(r.Workers) > 0 {
		if steps, err = r.previewWorkers(ctx, s); err != nil {
			return steps, err
		}
		if err = r.replaceWorkers(ctx); err == nil {
			s, err = r.service(service)
		}
	}
	if err != nil {
		return nil, err
	}
	if steps, err = r.plan(ctx, s); err != nil {
		return nil, fmt.Errorf("restore service %s: %w", s.Name, err)
	}
	disruptive := slices.ContainsFunc(steps, func(s *Step) bool { return s.Stops || s.Skipped != nil || r.KeepOld && len(s.Present) > 0 })
	if len(r.Workers) == 0 && (disruptive || r.Token != "") {
		var actions []string
		for _, step := range steps {
			actions = append(actions, step.Backup.Name(), step.node.ID)
		}
		if err := r.confirm(actions); err != nil {
			return steps, err
		}
	}
	if err = r.carryOut(ctx, s, steps); err == nil {
		_, err = r.releaseRestored(ctx)
	}
	return steps, err
}

func (r *restorer) plan(ctx context.Context, s *volumes.Service) (steps []*Step, err error) {
	homes, err := r.homesToRestore(s)
	if err != nil {
		return nil, err
	}
	if len(r.Workers) > 0 { // the confirmation covers only these hosts
		homes = slices.DeleteFunc(homes, func(h workload.Home) bool {
			return r.replacements[h.Hostname] == "" || !h.Awaited && r.finishedStep(s, h) == nil
		})
		if len(homes) == 0 {
			return nil, errors.New("the service is not waiting for data on the new host")
		}
	}
	if len(homes) == 0 {
		return nil, ErrNoBackup
	}
	for _, home := range homes {
		step, err := r.planStep(ctx, s, home)
		if err != nil {
			return nil, err
		}
		steps = append(steps, step)
	}
	return steps, nil
}

// carryOut releases the service unless it still waits for other data.
func (r *restorer) carryOut(ctx context.Context, s *volumes.Service, steps []*Step) error {
	steps = slices.DeleteFunc(slices.Clone(steps), func(step *Step) bool { return step.Done })
	label, err := r.begin(ctx, s, steps)
	if err != nil {
		return fmt.Errorf("hold service %s: %w", s.Name, err)
	}
	for _, step := range steps {
		if err := r.restoreFromAnyStore(ctx, s, step, label); err != nil {
			return fmt.Errorf("restore %s: %w", describe(s.Name, step.Hostname), err)
		}
	}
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
	return r.release(ctx, s)
}

func (r *restorer) release(ctx context.Context, s *volumes.Service) error {
	r.released[s.ID] = true
	r.Progress(fmt.Sprintf("%s: starting and releasing the service", s.Name))
	return recovery.Release(ctx, r.editor, s.ID, recovery.ReleaseOptions{Wait: r.Wait})
}

// hold keeps a service from running on the node of a home. edit is applied together with the hold.
func (r *restorer) hold(ctx context.Context, s *volumes.Service, home workload.Home, edit func(*workload.Service)) (label string, err error) {
	hold, held, err := r.manager.Hold(ctx, s.ID)
	if err != nil {
		return "", err
	}
	guard := s.NewGuard()
	labels := guard
	if labels.Missing = []workload.Home{home}; held {
		labels.NodeLabel, labels.Present = hold.NodeLabel, nil
	}
	return labels.NodeLabel, data.Hold(ctx, r.editor, labels, func() error {
		return r.editor.EditService(ctx, s.ID, func(s *workload.Service) {
			if _, held := s.Hold(); !held {
				guard.Apply(s)
			}
			s.AwaitData(home)
			edit(s)
		})
	})
}

// begin records all steps in one update, so that an interrupted restore leaves out none of their nodes.
func (r *restorer) begin(ctx context.Context, s *volumes.Service, steps []*Step) (label string, err error) {
	for _, step := range steps {
		stepsOf(r.Progress, s.Name, step.Hostname)("holding the service")
		label, err = r.hold(ctx, s, step.home, func(s *workload.Service) {
			for _, step := range steps {
				s.AwaitData(step.home)
				s.BeginRestore(step.restoring)
			}
		})
		if err == nil {
			err = data.Forbid(ctx, r.editor, step.node.ID, label)
		}
		if err != nil {
			return "", err
		}
	}
	return label, nil
}

// sharersOf returns the other held services that wait for data of a step.
func (r *restorer) sharersOf(step *Step) []*volumes.Service {
	return slices.DeleteFunc(slices.Clone(r.inventory.Services), func(s *volumes.Service) bool {
		return s.Name == step.Service || !slices.ContainsFunc(s.Homes, func(h workload.Home) bool { return h.Awaited && step.covers(h) })
	})
}

// editSharers records a restore in them too, because a half-restored volume must not release them. A
// service keeps an unfinished restore of its own, unless the step has all its data and so replaces it.
func (r *restorer) editSharers(ctx context.Context, step *Step, edit func(*workload.Service, workload.Restoring)) (err error) {
	for _, s := range r.sharersOf(step) {
		home, _ := find(s.Homes, step.covers)
		hasMore := slices.ContainsFunc(home.Data, func(d workload.Data) bool { return !step.Backup.Covers(d) })
		err = errors.Join(err, r.editor.EditService(ctx, s.ID, func(s *workload.Service) {
			isOwn := func(old workload.Restoring) bool {
				return old.From == step.home.NodeID && strings.HasPrefix(old.Backup, s.Name+"/")
			}
			if hold, _ := s.Hold(); !hasMore || !slices.ContainsFunc(hold.Restoring, isOwn) {
				edit(s, step.restoring)
			}
		}))
	}
	return err
}

// allowSharers allows those on the node that need no other data there.
func (r *restorer) allowSharers(ctx context.Context, step *Step) error {
	for _, s := range r.sharersOf(step) {
		home, _ := find(s.Homes, func(h workload.Home) bool { return h.NodeID == step.home.NodeID })
		if slices.ContainsFunc(home.Data, func(d workload.Data) bool { return !r.restored[place{step.node.ID, d}] }) {
			continue
		}
		hold, held, err := r.manager.Hold(ctx, s.ID)
		if err == nil && held && !hold.IsRestoring(step.node.ID) {
			err = errors.Join(data.Allow(ctx, r.editor, step.node.ID, hold.NodeLabel), r.editor.EditService(ctx, s.ID, (*workload.Service).Reschedule))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// restoreFromAnyStore tries the backup's copies in the other stores if restic cannot read the first.
func (r *restorer) restoreFromAnyStore(ctx context.Context, s *volumes.Service, step *Step, label string) error {
	err := r.restoreOn(ctx, s, step, label)
	if !errors.Is(err, node.ErrUnreadable) {
		return err
	}
	first := step.Backup
	all, _ := r.index.All(ctx, s.Name) // the first error is more useful
	for _, b := range all {
		if b.Name() != first.Name() || b.Store.URL() == first.Store.URL() || !errors.Is(err, node.ErrUnreadable) {
			continue
		}
		stepsOf(r.Progress, s.Name, step.Hostname)(fmt.Sprintf("trying the copy in %s after this error: %v", b.Store.URL(), err))
		step.Backup = b
		if step.request, err = r.newRequest(ctx, s, step); err == nil {
			err = r.restoreOn(ctx, s, step, label)
		}
	}
	return err
}

func (r *restorer) restoreOn(ctx context.Context, s *volumes.Service, step *Step, label string) error {
	report := stepsOf(r.Progress, s.Name, step.Hostname)
	if err := r.editSharers(ctx, step, (*workload.Service).BeginRestore); err != nil {
		return err
	}
	step.request.Op = node.Restore
	result, err := r.call(ctx, step.node, step.request, report)
	if step.OldPaths = result.OldPaths; err != nil {
		return err
	}
	if err := data.Allow(ctx, r.editor, step.node.ID, label); err != nil {
		return err
	}
	if step.Backup.Method == workload.Dump {
		if err := r.load(ctx, s, step, report); err != nil { // a half-loaded database must not serve
			return errors.Join(err, data.Forbid(context.WithoutCancel(ctx), r.editor, step.node.ID, label))
		}
	}
	if err := r.editSharers(ctx, step, (*workload.Service).FinishRestore); err != nil {
		return err
	}
	err = r.editor.EditService(ctx, s.ID, func(s *workload.Service) {
		if step.labels != nil {
			*s = s.WithBackupLabels(step.labels)
		}
		s.FinishRestore(step.restoring)
		s.Reschedule()
	})
	if err != nil {
		return err
	}
	for _, p := range step.Backup.Parts {
		r.restored[place{step.node.ID, p.Data}] = true
	}
	step.Done = true
	return r.allowSharers(ctx, step)
}

func (r *restorer) load(ctx context.Context, s *volumes.Service, step *Step, report func(string)) error {
	if err := r.editor.EditService(ctx, s.ID, (*workload.Service).Reschedule); err != nil {
		return err
	}
	step.request.Op = node.Load
	_, err := r.call(ctx, step.node, step.request, report)
	return err
}
