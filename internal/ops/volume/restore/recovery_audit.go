package restore

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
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
	run := newRecoveryRun(ctx, s, r.Options)
	by := r.Point(&j.Plan.Evidence)
	if by.IsZero() || by.After(j.Begun) { // a later backup may have the wrong files
		by = j.Begun
	}
	isRequested := slices.ContainsFunc(s.Inventory.Services, (*inventory.Service).Requested)
	if isRequested || (len(s.Inventory.Services) > 0 && len(r.Host.StoreConfigs()) > 0) { // backups continue without their settings
		if err := s.ReadBackups(ctx, by); err != nil && (isRequested || j.Plan.ExpectsBackups()) {
			return workload.Audit{Short: s.Inventory.Model.Short()}, fmt.Errorf("read the backups: %w", err)
		}
	}

	a := run.newAuditor(ctx, &j.Plan, j.Begun)
	if j.Audit != nil {
		a.Earlier = j.Audit.Mounts
	}
	mounts := a.Owed()
	a.Check(ctx, mounts)
	return a.Report(mounts), run.noteAudit(ctx, a, mounts)
}

func (r *recoveryRun) newAuditor(ctx context.Context, p *recovery.Plan, begun time.Time) *audit.Auditor {
	a := &audit.Auditor{Inventory: r.Inventory, Begun: begun, Ask: r.askForAudit, HasDigest: r.hasDigest(ctx)}
	a.FromSnapshot = p.Evidence.Snapshot != nil
	if p.Services != nil {
		a.Before = p.Services.Nodes
	}
	for _, h := range p.Mapping {
		a.Named = append(a.Named, h.NodeID)
	}
	return a
}

// auditTimeout is longer than a node needs to count the files, and to notice a share that hangs.
const auditTimeout = time.Minute

func (r *recoveryRun) askForAudit(ctx context.Context, n workload.Node, request node.Request) (node.Result, error) {
	if !n.Ready {
		return node.Result{}, volume.ErrNodeDown
	}
	ctx, cancel := context.WithTimeoutCause(ctx, auditTimeout, errors.New("the node does not answer"))
	defer cancel()
	return r.Call(ctx, n, request, func(string) {})
}

// hasDigest returns a function that is false if the backup cannot be read. It has an index of its own, because restores may be running.
func (r *recoveryRun) hasDigest(ctx context.Context) func(volumes.DataCopy, string) bool {
	readIndex := sync.OnceValues(func() (*volumes.Index, error) { return volume.ReadIndex(ctx, r.Host, r.Self.ClusterID) })
	return func(c volumes.DataCopy, digest string) bool {
		index, err := readIndex()
		if err != nil {
			return false
		}
		r.indexMutex.Lock() // a key may ask for its passphrase
		repository, err := r.Open(ctx, r.Host, index, c.Backup)
		r.indexMutex.Unlock()
		if err != nil {
			return false
		}
		stored, err := c.ReadDigest(ctx, repository)
		return err == nil && stored == digest
	}
}

func (r *recoveryRun) noteAudit(ctx context.Context, a *audit.Auditor, mounts []*audit.Mount) error {
	if len(mounts) == 0 || ctx.Err() != nil {
		return context.Cause(ctx)
	}
	_, err := r.Manager.EditPolicy(ctx, func(p *workload.Policy) error {
		a.Note(&p.Runs, mounts, time.Now().UTC())
		return nil
	})
	if err != nil {
		return fmt.Errorf("store the result in the swarm: %w", err)
	}
	return nil
}

// auditFound begins to audit the files that the hosts had before the recovery, because a copy equals its backup only until its
// service writes to it. It returns a function that waits for that. The last audit reports the result.
func (r *recoveryRun) auditFound(ctx context.Context, p *recovery.Plan, nodeIDs map[string]string) (wait func()) {
	a := r.newAuditor(ctx, p, r.Refreshed)
	mounts := slices.DeleteFunc(a.Owed(), func(m *audit.Mount) bool {
		return !slices.ContainsFunc(p.Services.Found, func(f recovery.FoundData) bool {
			isThere := m.NodeID == f.Backup.NodeID || m.NodeID == nodeIDs[f.Backup.NodeID]
			return f.Backup.Service == m.Service && isThere && slices.Contains(f.Data, m.Data)
		}) || a.HasNote(m)
	})
	done := make(chan struct{})
	go func() {
		defer close(done)
		a.Check(ctx, mounts)
		_ = r.noteAudit(ctx, a, mounts) // without the notes, the last audit finds less evidence
	}()
	return func() { <-done }
}
