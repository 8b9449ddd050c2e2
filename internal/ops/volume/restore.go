package volume

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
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
	// Token confirms a restore that stops a task, renames data or replaces a worker.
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

// UnconfirmedError is returned by Restore if it needs RestoreOptions.Token to be this Token.
type UnconfirmedError struct{ Token string }

// ErrUnconfirmed is the cause of an UnconfirmedError.
var ErrUnconfirmed = errors.New("nothing was changed, because this restore needs a confirmation")

func (UnconfirmedError) Error() string { return ErrUnconfirmed.Error() }
func (UnconfirmedError) Unwrap() error { return ErrUnconfirmed }

// confirm compares the token with a digest of what the restore does.
func (r *restorer) confirm(actions []string) error {
	digest := sha256.Sum256(fmt.Appendf(nil, "%s %v %q", r.self.ClusterID, r.KeepOld, actions))
	if token := fmt.Sprintf("%.5x", digest); r.Token != token {
		return UnconfirmedError{token}
	}
	return nil
}

type restorer struct {
	RestoreOptions
	*swarm
	index *volumes.Index
	// replacements are the node IDs of Workers, by their names.
	replacements map[string]string
	restored     map[place]bool
}

type place struct {
	nodeID string
	data   workload.Data
}

func newRestorer(ctx context.Context, h *host.Host, o RestoreOptions) (_ *restorer, err error) {
	r := &restorer{RestoreOptions: o, replacements: map[string]string{}, restored: map[place]bool{}}
	if r.swarm, err = openSwarm(ctx, h); err != nil {
		return nil, err
	}
	for _, other := range o.Hosts {
		if st, err := other.Client.Status(ctx); err == nil { // otherwise its agent may answer
			r.addLogin(st.NodeID, other.Client)
		}
	}
	return r, nil
}

func (r *restorer) reportWarnings() {
	if r.index == nil {
		return
	}
	for _, text := range r.index.Warnings {
		r.host.Noticef("warning: %s", text)
	}
}

// Restore restores the data of a service and starts its tasks there. The service is held meanwhile,
// and stays held after an error. The same call then continues. It returns the steps even with an error.
func Restore(ctx context.Context, h *host.Host, service string, o RestoreOptions) (steps []*Step, err error) {
	r, err := newRestorer(ctx, h, o)
	if err != nil {
		return nil, err
	}
	defer r.reportWarnings()
	s, err := r.service(service)
	if err == nil {
		r.index, err = ReadIndex(ctx, h, r.self.ClusterID)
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
	disruptive := slices.ContainsFunc(steps, func(s *Step) bool { return s.Stops || r.KeepOld && len(s.Present) > 0 })
	if len(r.Workers) == 0 && (disruptive || r.Token != "") {
		var actions []string
		for _, step := range steps {
			actions = append(actions, step.Backup.Name(), step.node.ID)
		}
		if err := r.confirm(actions); err != nil {
			return steps, err
		}
	}
	return steps, r.carryOut(ctx, s, steps)
}

func (r *restorer) plan(ctx context.Context, s workload.DataService) (steps []*Step, err error) {
	newest, err := r.backupsOf(ctx, s.Name)
	if err != nil {
		return nil, err
	}
	homes, err := r.homesToRestore(s, newest)
	if err != nil {
		return nil, err
	}
	if len(r.Workers) > 0 { // the confirmation covers only these hosts
		homes = slices.DeleteFunc(homes, func(h workload.Home) bool { return !h.Awaited || r.replacements[h.Hostname] == "" })
		if len(homes) == 0 {
			return nil, errors.New("it is not waiting for data on the new host")
		}
	}
	if len(homes) == 0 {
		return nil, ErrNoBackup
	}
	for _, home := range homes {
		step, err := r.planStep(ctx, s, home, newest)
		if err != nil {
			return nil, err
		}
		steps = append(steps, step)
	}
	return steps, nil
}

// carryOut releases the service unless it still waits for other data.
func (r *restorer) carryOut(ctx context.Context, s workload.DataService, steps []*Step) error {
	for _, step := range steps {
		if err := r.restoreOn(ctx, s, step); err != nil {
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
	r.Progress(fmt.Sprintf("%s: starting and releasing the service", s.Name))
	return recovery.Release(ctx, r.daemon, s.ID, recovery.ReleaseOptions{Wait: r.Wait})
}

// hold keeps a service from running on the node of a home. It allows the other nodes first, so that
// their tasks keep running. edit is applied together with the hold.
func (r *restorer) hold(ctx context.Context, s workload.DataService, home workload.Home, edit func(*workload.Service)) (label string, err error) {
	hold, held, err := r.daemon.Client.Hold(ctx, s.ID)
	if err != nil {
		return "", err
	}
	guard := s.NewGuard()
	if !held {
		hold = guard.Hold
		for _, h := range guard.Present {
			if err := r.allow(ctx, h.NodeID, hold.NodeLabel, true); err != nil {
				return "", err
			}
		}
	}
	err = r.daemon.EditService(ctx, s.ID, func(s *workload.Service) {
		if _, held := s.Hold(); !held {
			guard.Apply(s)
		}
		s.AwaitData(home)
		edit(s)
	})
	if err != nil {
		return "", err
	}
	// The swarm stops a task when its node loses the label, whatever the order of the service's updates.
	return hold.NodeLabel, r.allow(ctx, home.NodeID, hold.NodeLabel, false)
}

func (r *restorer) allow(ctx context.Context, nodeID, label string, allowed bool) error {
	return r.daemon.EditNodeLabels(ctx, nodeID, func(labels map[string]string) {
		if delete(labels, label); allowed {
			labels[label] = workload.DataLabelValue
		}
	})
}

func (r *restorer) restoreOn(ctx context.Context, s workload.DataService, step *Step) error {
	report := stepsOf(r.Progress, s.Name, step.Hostname)
	report("holding the service")
	label, err := r.hold(ctx, s, step.home, func(s *workload.Service) { s.BeginRestore(step.restoring) })
	if err == nil {
		err = r.allow(ctx, step.node.ID, label, false)
	}
	if err != nil {
		return err
	}
	step.request.Op = node.Restore
	result, err := r.call(ctx, step.node, step.request, report)
	if step.OldPaths = result.OldPaths; err != nil {
		return err
	}
	if err := r.allow(ctx, step.node.ID, label, true); err != nil {
		return err
	}
	if step.Backup.Method == workload.Dump {
		if err := r.load(ctx, s, step, report); err != nil { // a half-loaded database must not serve
			return errors.Join(err, r.allow(context.WithoutCancel(ctx), step.node.ID, label, false))
		}
	}
	if err := r.daemon.EditService(ctx, s.ID, func(s *workload.Service) { s.FinishRestore(step.restoring) }); err != nil {
		return err
	}
	for _, p := range step.Backup.Parts {
		r.restored[place{step.node.ID, p.Data}] = true
	}
	step.Done = true
	return nil
}

func (r *restorer) load(ctx context.Context, s workload.DataService, step *Step, report func(string)) error {
	if err := r.daemon.EditService(ctx, s.ID, (*workload.Service).Reschedule); err != nil {
		return err
	}
	step.request.Op = node.Load
	_, err := r.call(ctx, step.node, step.request, report)
	return err
}
