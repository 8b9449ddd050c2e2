package restore

import (
	"context"

	"github.com/swarmdr/swarmdr/internal/ops/volume"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/inventory"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// The tests with a volumetest.World are in an external package, because the world imports this one.

const ExtractStaging = extractStaging

var (
	DefaultBackup = defaultBackup
	HomesOf       = homesOf
	ListData      = listData
	Pick          = Options.pick
	RestoredName  = restoredName
)

// BeginRestore leaves the swarm as a restore with this ID does that is killed after it has held the service.
func BeginRestore(ctx context.Context, s *volume.Swarm, service, id string, o Options) error {
	r := newManualRestore(ctx, s, o)
	if _, err := r.readSource(ctx, service); err != nil {
		return err
	}
	steps, err := r.plan(ctx, r.Inventory.Service(service))
	if err != nil {
		return err
	}
	steps[0].restoring.ID = id
	return r.newExecution(r.prepared).begin(ctx, steps)
}

func PlanFirstHome(ctx context.Context, s *volume.Swarm, service string, o Options) (*Step, error) {
	r := newManualRestore(ctx, s, o)
	if _, err := r.readSource(ctx, service); err != nil {
		return nil, err
	}
	found := r.Inventory.Service(service)
	return r.planStep(found, found.Homes[0])
}

func HoldFirstHome(ctx context.Context, s *volume.Swarm, service *inventory.Service, edit func(*workload.Service)) (label string, err error) {
	return newRestorer(ctx, s, Options{}).hold(ctx, service, service.Homes[0], edit)
}

func LacksImage(ctx context.Context, s *volume.Swarm, b recovery.DataBackup, o Options) (bool, error) {
	return newRecoveryRun(ctx, s, o).lacksImage(ctx, b)
}

func SwitchImage(ctx context.Context, s *volume.Swarm, b recovery.DataBackup, o Options) error {
	return newRecoveryRun(ctx, s, o).switchImage(ctx, b)
}

func (r *Recovery) CheckShares(ctx context.Context, e *recovery.Evidence, x *inventory.Inventory) map[string]recovery.ShareChecks {
	return r.checkShares(ctx, e, x)
}

type ToVerify struct {
	Service, Hostname string
	Backup            *volumes.Backup
	Err               error
}

// ChosenToVerify returns what Verify would choose for the trial's swarm.
func (t *Trial) ChosenToVerify() (all []ToVerify) {
	chosen, _ := chooseToVerify(t.recorded)
	for _, c := range chosen {
		all = append(all, ToVerify{c.service, c.hostname, c.backup, c.err})
	}
	return all
}
