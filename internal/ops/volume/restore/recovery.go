package restore

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/volume"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/inventory"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/errlist"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// Recovery implements recovery.DataRestorer. It is not safe for concurrent use.
type Recovery struct {
	Host *host.Host
	// Of Options, it uses the identities, the hosts, Wait and Progress.
	Options
	// Point returns the time by which the backups must have finished, or the zero time.
	Point func(*recovery.Evidence) time.Time
	// Viewer, if set, replaces all hosts that look at the shares.
	Viewer Viewer

	index     *volumes.Index
	forecasts []Forecast
	shares    map[string]recovery.ShareChecks
	homes     map[string][]workload.Home
	// inventory is the one from the last call of Choose, or nil.
	inventory *inventory.Inventory
}

// Forecast is what a recovery does for the data of one service on one node that has a backup.
type Forecast struct {
	Service string `json:"service"`
	// NodeID is the node that had the data.
	NodeID string `json:"node_id"`
	// Hostname is the host that gets the data, or else the one that had it.
	Hostname string          `json:"hostname"`
	Backup   *volumes.Backup `json:"backup"`
	// Skipped is a newer backup that is suspect.
	Skipped *volumes.Backup `json:"skipped,omitempty"`
	// Restores is false if the host is not part of the recovery, if it has the data, or if Problem is set.
	Restores bool   `json:"restores"`
	Problem  string `json:"problem,omitempty"`
	// Kept is the data that the host has already, and that the backup does not replace.
	Kept []workload.Data `json:"kept,omitempty"`
	// ImageCautions explain that the service may start another image than it should.
	ImageCautions []string `json:"image_cautions,omitempty"`

	// isUnused means that no task uses the data.
	isUnused bool
	// movedFrom is the ID of the node that had the data, if the service runs on NodeID without it.
	movedFrom string
	// suspectCommand restores Skipped.
	suspectCommand workload.RestoreCommand
}

// Cautions returns the sentences that a user must read before the backup is restored.
func (f Forecast) Cautions() []string {
	return append(cautions(f.Backup, f.Skipped, f.suspectCommand.String()), f.ImageCautions...)
}

// Choose implements recovery.DataRestorer.
func (r *Recovery) Choose(ctx context.Context, e *recovery.Evidence, model *workload.Model) (chosen []recovery.DataBackup, err error) {
	identities, err := r.Host.Identities(r.Identities)
	services := model.DataServices()
	coversAll := model.Policy().Volumes == workload.AllData
	mayHaveBackups := e.Snapshot != nil || coversAll || slices.ContainsFunc(services, workload.DataService.Requested)
	mayHaveData := len(services) > 0 || coversAll || e.Snapshot != nil // a removed policy may have left images and included data
	readsStores := identities != nil || mayHaveBackups
	if err != nil || !mayHaveData || !readsStores {
		return nil, err
	}
	inv, index, err := volume.ReadSnapshotInventory(ctx, r.Host, e.Contents.ClusterID, model, r.Point(e))
	if err != nil {
		return nil, err
	}
	r.homes = inv.RecordedHomes()
	inv = inv.WithModel(model.ForRecovery(r.homes))
	r.index = index
	r.inventory = inv
	r.forecasts = nil
	r.shares = r.checkShares(ctx, e, inv)
	problems := map[string]error{} // a hardware key may ask for a touch each time
	problem := func(b *volumes.Backup) error {
		key := b.Signer + b.Repository
		if _, known := problems[key]; !known {
			_, problems[key] = r.Password(ctx, r.Host, index, b)
		}
		return problems[key]
	}
	for _, s := range model.Services() {
		for _, n := range model.Nodes() {
			b := inv.ImageToLoad(s, n)
			if b == nil || !model.MayRun(s, n.ID) {
				continue
			}
			f := Forecast{Service: s.Name, NodeID: n.ID, Hostname: n.Name(), Backup: b, Problem: errlist.Text(problem(b)), ImageCautions: imageCautions(inv, s, b, "")}
			r.forecasts = append(r.forecasts, f)
			if f.Problem == "" {
				chosen = append(chosen, recovery.DataBackup{Service: s.Name, NodeID: n.ID, Name: b.Name(), Started: b.Started, Image: s.Image})
			}
		}
	}
	for _, s := range inv.Services {
		for _, it := range s.Items {
			f := Forecast{Service: s.Name, NodeID: it.NodeID, Hostname: it.Hostname}
			isStopped := len(s.Homes) == 0
			if f.Backup, f.Skipped = defaultBackup(it); f.Backup == nil || (isStopped && !s.Requested()) {
				continue
			}
			f.ImageCautions = imageCautions(inv, s.Service, f.Backup, "")
			f.suspectCommand = inv.RestoreOf(s, it.Home, f.Skipped, localData(f.Backup))
			isHome := slices.ContainsFunc(s.Homes, func(h workload.Home) bool { return h.NodeID == it.NodeID })
			hasLeft := func(other *inventory.Item) bool { return inv.MovedFrom(s, other) == it.NodeID }
			if !isHome && !isStopped && s.Requested() && slices.ContainsFunc(s.Items, hasLeft) { // its new node accounts for this data
				continue
			}
			if isHome && s.Requested() {
				f.movedFrom = inv.MovedFrom(s, it)
			}
			b := recovery.DataBackup{Service: s.Name, NodeID: it.NodeID, Started: f.Backup.Started, Stopped: !isHome, MovedFrom: f.movedFrom}
			b.Shares = new(r.shares[s.Name])
			if len(inv.UnverifiedData(s, it)) > 0 {
				b.Predecessor = it.Backup.NodeID
				b.Local = new(localData(f.Backup))
			}
			switch {
			case !isStopped && !isHome:
				f.isUnused = true
				f.Problem = "no task uses this data, so the run leaves it in the backup"
			case problem(f.Backup) != nil:
				f.Problem = problem(f.Backup).Error()
				b.Unreadable = true
			default:
				b.Name = f.Backup.Name()
				b.Probation = f.Backup.Probation()
				b.FailingRemedy = inv.FailingRemedy(f.Backup, it.NodeID).String()
				b.Local = new(localData(f.Backup))
			}
			chosen = append(chosen, b)
			r.forecasts = append(r.forecasts, f)
		}
	}
	return chosen, nil
}

func localData(b *volumes.Backup) (all recovery.LocalData) {
	for _, p := range b.Parts {
		if !p.Shared {
			all = append(all, p.Data)
		}
	}
	return all
}

// RecordedHomes implements recovery.DataRestorer.
func (r *Recovery) RecordedHomes() map[string][]workload.Home { return r.homes }

// Warnings returns the warnings about the stores and the moved services, for the plan from the last call of Choose.
func (r *Recovery) Warnings(p *recovery.Plan) (all workload.Warnings) {
	if r.index == nil || p.Services == nil {
		return nil
	}
	for _, text := range slices.Concat(r.index.Warnings, r.index.Notes) {
		all = append(all, workload.Warning{Text: text})
	}
	return append(all, r.movedWarnings(p)...)
}

// Forecasts attaches the backups from the last call of Choose to the fates of its plan. It omits the data that the
// recovery does not concern.
func (r *Recovery) Forecasts(p *recovery.Plan) (all []Forecast) {
	if p.Services == nil {
		return nil
	}
	fates := p.Fates()
	for _, f := range r.forecasts {
		h, isMapped := p.HostOf(f.NodeID)
		if isMapped {
			f.Hostname = h.String()
		}
		isConcerned := true
		switch fate := fates.Of(f.Service, f.NodeID); {
		case f.Backup.Method == workload.Save:
			f.Restores = slices.ContainsFunc(p.Services.Images, func(b recovery.DataBackup) bool { return b.Name == f.Backup.Name() && b.NodeID == f.NodeID })
			isConcerned = f.Restores || (isMapped && f.Problem != "" && p.Evidence.Snapshot != nil)
		case fate.Replaces:
			f.Restores = true
		case !isMapped:
			f.Problem = ""
			isConcerned = !f.isUnused && p.Evidence.Serving == nil
		case p.Services.Sharing.Omits(f.Service, f.NodeID):
			f.Problem = "it cannot share the host " + h.String()
		default:
			f.Restores = fate.Action == workload.Restore
			for _, part := range f.Backup.Parts {
				if f.Problem == "" && fate.IsPresent(part.Data) {
					f.Kept = append(f.Kept, part.Data)
				}
			}
			isConcerned = p.Evidence.Snapshot != nil || h.Worker || f.Restores || fate.Held
		}
		if isConcerned {
			all = append(all, f)
		}
	}
	return all
}

// Restore implements recovery.DataRestorer.
func (r *Recovery) Restore(ctx context.Context, p *recovery.Plan, nodeIDs map[string]string) ([]recovery.Problem, error) {
	s, err := volume.Open(ctx, r.Host)
	if err != nil {
		return nil, err
	}
	return r.RestoreIn(ctx, s, p, nodeIDs)
}

// RestoreIn is Restore for a swarm that is open.
func (r *Recovery) RestoreIn(ctx context.Context, s *volume.Swarm, p *recovery.Plan, nodeIDs map[string]string) ([]recovery.Problem, error) {
	unnoted := r.noteFound(ctx, s, p, nodeIDs) // the restores do not need it
	o := r.Options
	o.At = r.Point(&p.Evidence)
	problems, err := newRecoveryRun(ctx, s, o).recover(ctx, p, nodeIDs)
	return problems, cmp.Or(err, unnoted)
}
