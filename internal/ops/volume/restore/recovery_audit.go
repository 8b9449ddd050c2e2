package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/ops/volume"
	"github.com/swarmdr/swarmdr/internal/ops/volume/audit"
	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/inventory"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// Audit implements recovery.DataRestorer.
func (r *Recovery) Audit(ctx context.Context, j *recovery.Journal) (workload.Audit, error) {
	s, err := volume.Open(ctx, r.Host)
	if err != nil {
		return workload.Audit{}, err
	}
	return r.AuditIn(ctx, s, j)
}

// AuditIn is Audit for a swarm that is open.
func (r *Recovery) AuditIn(ctx context.Context, s *volume.Swarm, j *recovery.Journal) (workload.Audit, error) {
	addLogins(ctx, s, r.Hosts)
	by := r.Point(&j.Plan.Evidence)
	if by.IsZero() || by.After(j.Begun) { // a later backup may have the wrong files
		by = j.Begun
	}
	isRequested := slices.ContainsFunc(s.Inventory.Services, (*inventory.Service).Requested)
	if isRequested || (len(s.Inventory.Services) > 0 && len(r.Host.StoreConfigs()) > 0) { // backups continue without their settings
		err := s.ReadBackups(ctx, by)
		if err == nil && lacksPlannedRecord(s.Inventory, &j.Plan) {
			err = cmp.Or(s.Index.ListingError(), checkMovedRecords(s.Inventory, &j.Plan))
		}
		if err != nil && (isRequested || j.Plan.ExpectsBackups()) {
			return workload.Audit{Short: s.Inventory.Model.Short()}, fmt.Errorf("read the backups: %w", err)
		}
	}

	a := r.newAuditor(ctx, s.Inventory, &j.Plan, j.Begun)
	a.Ask = func(ctx context.Context, n workload.Node, request node.Request) (node.Result, error) {
		return askInTime(ctx, ViewerOn(s, n.ID), request)
	}
	if j.Audit != nil {
		a.Earlier = j.Audit.Mounts
	}
	mounts := a.Owed()
	a.Check(ctx, mounts)
	return a.Report(mounts), noteAudit(ctx, s, a, mounts)
}

// lacksPlannedRecord reports whether the audit would overlook a backup that the plan has seen.
func lacksPlannedRecord(inv *inventory.Inventory, p *recovery.Plan) bool {
	if p.Services == nil {
		return false
	}
	planned := slices.Concat(p.Services.Restores, p.Services.Moved)
	for _, found := range p.Services.Found {
		planned = append(planned, found.Backup)
	}
	return slices.ContainsFunc(planned, func(b recovery.DataBackup) bool { return lacksRecord(inv, b) })
}

// checkMovedRecords fails for a move that neither an audit nor the operator has judged, and whose record is gone.
func checkMovedRecords(inv *inventory.Inventory, p *recovery.Plan) error {
	for _, b := range p.Services.Moved {
		if lacksRecord(inv, b) && !isJudged(inv.Model, b) {
			return fmt.Errorf("the record of the backup %s is missing or damaged: put it back into the store, or restore another backup of %s", b.Name, b.Service)
		}
	}
	return nil
}

// isJudged reports whether a note concerns the replica that has moved. A restore of another replica says nothing about it.
func isJudged(model *workload.Model, moved recovery.DataBackup) bool {
	runs := model.Policy().Runs
	place := workload.Placed{Service: moved.Service, NodeID: model.InPlaceOf(workload.Node{ID: moved.NodeID}).ID}
	if slices.ContainsFunc(runs.OpenMounts, func(note workload.OpenMount) bool { return note.Backup == moved.Name }) {
		return true
	}
	if slices.ContainsFunc(runs.Restored, func(note workload.Restored) bool { return note.Placed == place && note.At.After(moved.Started) }) {
		return true
	}
	return slices.ContainsFunc(runs.RestoredMounts, func(note workload.RestoredMount) bool {
		hasItsData := note.Service == moved.Service && note.From == volumes.NodeOf(moved.Name)
		return (note.Placed == place || hasItsData) && note.At.After(moved.Started)
	})
}

func lacksRecord(inv *inventory.Inventory, b recovery.DataBackup) bool {
	return b.Name != "" && inv.Service(b.Service) != nil && inv.Record(b.Name) == nil
}

func (r *Recovery) newAuditor(ctx context.Context, inv *inventory.Inventory, p *recovery.Plan, begun time.Time) *audit.Auditor {
	a := &audit.Auditor{Inventory: inv, Begun: begun, FromSnapshot: p.Evidence.Snapshot != nil, HasDigest: r.hasDigest(ctx)}
	if p.Services != nil {
		a.Before = p.Services.Nodes
	}
	for _, h := range p.Mapping {
		a.Named = append(a.Named, h.NodeID)
	}
	return a
}

// askInTime allows more than a node needs to count the files, and to notice a share that hangs.
func askInTime(ctx context.Context, view Viewer, request node.Request) (node.Result, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, time.Minute, errors.New("the node does not answer"))
	defer cancel()
	return view(ctx, request)
}

// hasDigest returns a function that is false if the backup cannot be read. It has an index of its own, because the hosts may be
// checked meanwhile.
func (r *Recovery) hasDigest(ctx context.Context) func(volumes.DataCopy, string) bool {
	var index *volumes.Index
	return func(c volumes.DataCopy, digest string) bool {
		if index == nil {
			index, _ = volume.ReadIndex(ctx, r.Host, c.Backup.Cluster)
		}
		if index == nil {
			return false
		}
		repository, err := r.Open(ctx, r.Host, index, c.Backup)
		if err != nil {
			return false
		}
		stored, err := c.ReadDigest(ctx, repository)
		return err == nil && stored == digest
	}
}

func noteAudit(ctx context.Context, s *volume.Swarm, a *audit.Auditor, mounts []*audit.Mount) error {
	if len(mounts) == 0 || ctx.Err() != nil {
		return context.Cause(ctx)
	}
	_, err := s.Manager.EditPolicy(ctx, func(p *workload.Policy) error {
		a.Note(&p.Runs, mounts, time.Now().UTC())
		return nil
	})
	if err != nil {
		return fmt.Errorf("store the result in the swarm: %w", err)
	}
	return nil
}

// AuditFound audits the files that new hosts have before the recovery, because a copy equals its backup only until its service
// writes to it. It must follow Choose, and changes nothing. Its result belongs into ServicePlan.Audited.
func (r *Recovery) AuditFound(ctx context.Context, p *recovery.Plan, viewerOf func(recovery.MappedHost) Viewer) workload.EarlyAudit {
	if r.inventory == nil || p.Services == nil {
		return workload.EarlyAudit{}
	}
	a := r.newAuditor(ctx, r.inventory, p, time.Now().UTC())
	a.Ask = func(ctx context.Context, n workload.Node, request node.Request) (node.Result, error) {
		h, _ := p.HostOf(n.ID)
		return askInTime(ctx, viewerOf(h), request)
	}
	mounts := slices.DeleteFunc(a.Owed(), func(m *audit.Mount) bool { return !p.MayHaveFound(m.Placed, m.Data) })
	a.Check(ctx, mounts)
	return a.NoteEarly(mounts)
}

// noteFound takes the IDs that the hosts have now.
func (r *Recovery) noteFound(ctx context.Context, s *volume.Swarm, p *recovery.Plan, nodeIDs map[string]string) error {
	if p.Services == nil || len(p.Services.Audited.Verified)+len(p.Services.Audited.Open) == 0 {
		return nil
	}
	addLogins(ctx, s, r.Hosts)
	early := p.Services.Audited
	early.Verified = nil
	for old, now := range nodeIDs {
		notes := slices.DeleteFunc(slices.Clone(p.Services.Audited.Verified), func(note workload.RestoredMount) bool { return note.NodeID != old })
		early.Verified = append(early.Verified, withoutChanged(ctx, ViewerOn(s, now), notes, early.At)...)
	}
	_, err := s.Manager.EditPolicy(ctx, func(policy *workload.Policy) error {
		policy.Runs.AddEarlyAudit(early, nodeIDs, time.Now().UTC())
		return nil
	})
	if err != nil {
		return fmt.Errorf("store the audit of the hosts' files in the swarm: %w", err)
	}
	return nil
}

// withoutChanged drops the notes about files that have changed since they were verified, and before a service could have done that.
// It must run soon after the node has joined, because Docker removes old containers.
func withoutChanged(ctx context.Context, view Viewer, notes []workload.RestoredMount, verified time.Time) (kept []workload.RestoredMount) {
	if len(notes) == 0 {
		return nil
	}
	request := node.Request{Op: node.DateChanges}
	for _, note := range notes {
		request.Mounts = append(request.Mounts, node.Mount{Part: volumes.Part{Data: note.Data}})
	}
	result, err := askInTime(ctx, view, request)
	if err != nil || len(result.Changes) != len(notes) { // the audit will report a node that cannot be asked
		return notes
	}
	for i, note := range notes {
		if !result.Changes[i].After(verified) {
			kept = append(kept, note)
		}
	}
	return kept
}
