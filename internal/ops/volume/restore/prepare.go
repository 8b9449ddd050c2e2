package restore

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/ops/volume"
	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/inventory"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
)

// preparation decides what happens to each mount. It only looks, and so has no restorer.
type preparation struct {
	*restoreView
	// keepOld replaces the option KeepOld, because a recovery needs it for the services that have moved.
	keepOld bool
	// replacesLost is keepOld for the files that a recovery knows not to be the data.
	isRecovery, replacesLost bool
	// latest has the newest backups if the inventory has only those up to At.
	latest *inventory.Inventory
	// restored has the backups that earlier runs have restored for services that are still held, by node ID.
	restored map[string][]*volumes.Backup
}

func (v *restoreView) newPreparation() *preparation {
	return &preparation{restoreView: v, keepOld: v.KeepOld}
}

// prepare makes the requests of the steps, and has the nodes check them. It changes nothing, so an interruption leaves
// nothing. A step that cannot succeed gets an error.
//
//  1. findRestored and listMounts read what earlier runs have done, and give each mount a record.
//  2. chooseDownloads applies the options, and chooses the backup of each mount.
//  3. divideAndLook gives each place to one step, and asks the nodes which mounts have files.
//  4. checkAll decides about each mount, and has the nodes look for obstacles.
//  5. describeAll says what is kept and which other services must stop. It refuses a step if one of them cannot be stopped.
func (p *preparation) prepare(ctx context.Context, steps []*Step) {
	p.findRestored(ctx)
	restoredShares := p.listMounts(steps)
	p.chooseDownloads(ctx, pending(steps))
	p.divideAndLook(ctx, pending(steps), restoredShares)
	checked := pending(steps)
	p.checkAll(ctx, checked)
	p.describeAll(ctx, checked)
	for _, step := range steps {
		step.reportMounts()
	}
}

// listMounts returns the shares of the finished steps.
func (p *preparation) listMounts(steps []*Step) (restoredShares workload.Places) {
	for _, step := range steps {
		if step.err == nil {
			p.addMounts(step, slices.Concat(step.data(steps), step.home.Data, step.parts()))
		}
		if step.Done {
			restoredShares = append(restoredShares, step.places(step.withoutLeftOut(step.dataWhere(isOnShare))...)...)
			p.findKeptDoubts(step)
		}
	}
	return restoredShares
}

func (p *preparation) chooseDownloads(ctx context.Context, steps []*Step) {
	for _, step := range steps {
		for _, d := range p.findExempt(step, steps) {
			step.mount(d).isExempt = true
		}
		if step.err = p.limitToMounts(step, steps); step.err == nil {
			step.err = p.addDownloads(ctx, step, steps)
		}
	}
	spareSharesEverywhere(steps)
}

func (p *preparation) divideAndLook(ctx context.Context, steps []*Step, restoredShares workload.Places) {
	divide(steps, restoredShares, true)
	eachGroup(steps, nodeOf, func(onNode []*Step) {
		divide(onNode, p.restoredOn(onNode[0].node.ID), false)
		severalAtOnce(onNode, func(step *Step) { step.err = p.look(ctx, step) })
	})
}

func (p *preparation) checkAll(ctx context.Context, steps []*Step) {
	eachGroup(steps, nodeOf, func(onNode []*Step) {
		severalAtOnce(onNode, func(step *Step) { step.err = p.check(ctx, step) })
	})
	for _, step := range steps {
		if step.reclaimKept(steps) {
			step.err = p.check(ctx, step)
		}
	}
}

func (p *preparation) describeAll(ctx context.Context, steps []*Step) {
	eachGroup(pending(steps), nodeOf, func(onNode []*Step) {
		severalAtOnce(onNode, func(step *Step) { step.err = p.describeKept(ctx, step, steps) })
	})
	for _, step := range pending(steps) {
		step.err = p.checkRemoteUsers(ctx, step)
		step.Done = step.isNeedless()
		step.Losses = step.findLosses()
		p.describeSources(step, steps)
		p.findKeptDoubts(step)
		p.describeSuspect(step)
		step.Stops = step.Stops && !step.Done
	}
	p.noteHolds(pending(steps))
}

// isNeedless reports whether a service that waits for nothing keeps all its data on purpose.
func (s *Step) isNeedless() bool {
	if s.home.Awaited || s.home.NodeID != s.node.ID {
		return false
	}
	if s.hasMount(isRequested) || s.hasMount(ownedBy(otherStep)) {
		return false
	}
	if s.hasMount(func(m *mountPlan) bool { return m.ByHand }) { // the node may have to create the volume
		return false
	}
	return s.hasMount(ownedBy(spared))
}

func (p *preparation) restoredOn(nodeID string) (all workload.Places) {
	for _, b := range p.restored[nodeID] {
		for _, part := range b.Parts {
			all = append(all, p.model().PlaceOf(b.Service, nodeID, part.Data))
		}
	}
	return all
}

// noteHolds sets Step.Holds.
func (p *preparation) noteHolds(steps []*Step) {
	for _, s := range p.findDependents(steps) {
		for _, step := range steps {
			if !s.home.Awaited && step.affects(s.places(step)) {
				step.Holds = append(step.Holds, HeldUser{s.service.Name, s.home.Hostname})
			}
		}
	}
}

// findRestored notes the backups that earlier runs have restored for services that are still held.
func (p *preparation) findRestored(ctx context.Context) {
	p.restored = map[string][]*volumes.Backup{}
	for _, s := range p.Inventory.Services {
		if len(p.Inventory.Model.TiedData(s.Name)) == 0 { // it may have taken only the shared parts of a backup
			continue
		}
		hold, _ := s.Hold()
		for nodeID, name := range hold.Restored {
			if p.keepOld || hold.IsRestoring(nodeID) || strings.HasPrefix(name, volume.SharesOnly) {
				continue
			}
			if b := p.Index.Find(ctx, name); b != nil {
				p.restored[nodeID] = append(p.restored[nodeID], b)
			}
		}
	}
}

// remoteUsers returns the homes on other nodes that use what a step writes to a share.
func (p *preparation) remoteUsers(step *Step) (all []dependent) {
	for _, s := range p.Inventory.Services {
		for _, home := range s.Homes {
			if home.NodeID != step.node.ID && len(step.disturbs(s, home)) > 0 {
				all = append(all, dependent{service: s, home: home})
			}
		}
	}
	return all
}

// checkRemoteUsers fails unless the restore can stop the tasks on other nodes, and can see that they have stopped.
func (p *preparation) checkRemoteUsers(ctx context.Context, step *Step) error {
	for _, written := range step.places(step.sharedWrites()...) {
		for _, u := range step.model.UsersOf(written) {
			s := cmp.Or(p.Inventory.Service(u.Service), &inventory.Service{})
			isRemoteVolume := s.MountOf(u.Data).Source == "" // no hold covers it
			if u.Runs && isRemoteVolume && len(step.disturbsMount(u.Place, u.Writes)) > 0 {
				return fmt.Errorf("service %s still uses %s, as %s: scale it to 0 first", u.Service, written.Data, u.Data)
			}
		}
	}
	for _, user := range p.remoteUsers(step) {
		use := fmt.Sprintf("%s on %s", listData(step.disturbs(user.service, user.home)), user.home.Hostname)
		switch n, _ := p.Node(user.home.NodeID); {
		case !n.Ready && user.home.Awaited:
		case !n.Ready:
			step.Warnings = append(step.Warnings, fmt.Sprintf("Service %s has used %s, which is down. Make sure that this host no longer writes to the share.", user.service.Name, use))
		case !p.mayHold(step, user.service):
			return fmt.Errorf("service %s still uses %s: stop it first", user.service.Name, use)
		default:
			if _, err := p.Call(ctx, n, node.Request{Op: node.Inspect}, func(string) {}); err != nil {
				return fmt.Errorf("service %s uses %s, and that node must confirm that its tasks have stopped: %w", user.service.Name, use, err)
			}
		}
	}
	return nil
}
