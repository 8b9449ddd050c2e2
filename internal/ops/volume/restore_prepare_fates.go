package volume

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/inventory"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
)

// This file collects the facts for workload.DecideMount, and applies its answers to the requests of a step.
//
//  1. look finds the mounts that have files. Only in a recovery, it also compares them with the backup.
//  2. spare takes the mounts that are kept on purpose out of the requests.
//  3. check has the node verify what is left, and refuses a step with a problem.

// look sets the states of the mounts of a step, also of those that it has delegated. It is skipped where they cannot matter.
func (p *preparation) look(ctx context.Context, step *Step) error {
	seeksLoss := p.isRecovery || step.restoring.OnlyLost
	if len(step.exempt) == 0 && !step.isFinal {
		return nil
	}
	step.states = map[workload.Data]workload.DataState{}
	for _, dl := range step.downloads {
		mounts, _ := splitMounts(slices.Concat(dl.request.Mounts, dl.delegated), func(m node.Mount) bool { return m.Uncovered })
		for i, m := range mounts {
			if !seeksLoss || (!m.Shared && !step.isFinal) { // the plan of a recovery has decided about the disks of the hosts
				mounts[i].Measurement = volumes.Measurement{}
			}
		}
		result, err := p.inspect(ctx, step, dl, mounts)
		if err != nil {
			return err
		}
		for _, m := range mounts {
			switch {
			case !slices.Contains(result.Present, m.Data):
				step.states[m.Data] = workload.Empty
			case seeksLoss:
				step.states[m.Data] = stateIn(result, step.service, dl.backup, step.node.ID, m.Data)
			default:
				step.states[m.Data] = workload.Unchecked
			}
		}
	}
	if step.restoring.OnlyLost && !p.isRecovery {
		step.resumeOnlyLost()
	}
	return nil
}

// resumeOnlyLost continues a restore that release 1fb436d2 has limited to the lost pieces, without recording which those are.
// The mounts that it has begun count as empty.
func (s *Step) resumeOnlyLost() {
	doubts := s.service.DoubtsAfter(itemOf(s.service, s.home))
	for _, m := range s.mounts() {
		isDoubted := slices.ContainsFunc(doubts, func(doubt volumes.Doubt) bool { return doubt.Data == m.Data })
		if isDoubted || (s.states[m.Data].IsLost() && m.Files > 0) {
			s.exempt = slices.DeleteFunc(s.exempt, func(d workload.Data) bool {
				other, _ := find(s.mounts(), func(other node.Mount) bool { return other.Data == d })
				return m.IsOnePieceWith(other.Part) && !s.model.BelongsToOthers(s.service.Service, s.node.ID, d)
			})
		}
	}
}

// inspect asks the node which of these mounts of a download have files. It measures those that have a measurement in the backup.
func (p *preparation) inspect(ctx context.Context, step *Step, dl *download, mounts []node.Mount) (node.Result, error) {
	if len(mounts) == 0 {
		return node.Result{}, nil
	}
	request := node.Request{
		Op: node.Check, ServiceID: step.service.ID, RestoreID: step.restoring.ID, Except: dl.request.Except,
		ExcludeFiles: dl.backup.ExcludedFiles, KeepOld: true, // so that the node does not object to an interrupted restore
	}
	for _, m := range mounts {
		m.Uncovered = true
		request.Mounts = append(request.Mounts, m)
	}
	result, err := p.call(ctx, step.node, request, func(string) {})
	step.measured = append(step.measured, result.Measured...)
	return result, err
}

// stateIn compares what a node has measured with a backup. A share stays lost while its backups are in doubt, because it
// may have grown again.
func stateIn(result node.Result, s *inventory.Service, b *volumes.Backup, nodeID string, d workload.Data) workload.DataState {
	state := workload.Unchecked
	if found, isMeasured := find(result.Measured, func(p volumes.Part) bool { return p.Data == d }); isMeasured {
		state = s.StateOf(b, nodeID, d, found.Measurement)
	}
	if slices.Contains(result.Present, d) && (state.IsLost() || len(s.ShareDoubts(d)) > 0) {
		return workload.Depleted
	}
	return state
}

// fateOf takes what the node has found last.
func (p *preparation) fateOf(step *Step, m node.Mount, isPresent bool) workload.MountFate {
	hasOwnDisk := m.Shared || slices.Contains(step.attached, m.Data) || (!m.ByHand && len(m.Options) > 0)
	state, wasSeen := step.states[m.Data]
	facts := workload.MountFacts{
		State:      state,
		InBackup:   !m.Uncovered,
		IsExempt:   wasSeen && slices.Contains(step.exempt, m.Data),
		WasMissing: !hasOwnDisk && slices.Contains(step.missing, m.Data),
		IsFinal:    step.isFinal && !m.Shared,
	}
	facts.KeepOld = p.keepOld || (p.replacesLost && (facts.IsFinal || state == workload.Depleted))
	if !isPresent {
		facts.State = workload.Empty
	} else if !wasSeen || state == workload.Empty {
		facts.State = workload.Unchecked
	}
	return workload.DecideMount(facts)
}

// spare adapts a request to the results of look. A node can only replace all present files of a request, or none.
func (p *preparation) spare(step *Step, dl *download) error {
	fates := make([]workload.MountFate, len(dl.request.Mounts))
	for i, m := range dl.request.Mounts {
		if state, wasSeen := step.states[m.Data]; wasSeen && !m.Uncovered {
			fates[i] = p.fateOf(step, m, state != workload.Empty)
		}
	}
	dl.request.KeepOld = p.keepOld || slices.Contains(fates, workload.Replace)
	for i, m := range dl.request.Mounts {
		if err := problemOf(fates[i], m.Data); err != nil && dl.request.KeepOld {
			return err
		}
		if fates[i].IsSpared() || (fates[i] == workload.KeepPresent && dl.request.KeepOld) {
			dl.request.Mounts[i].Uncovered = true
			step.noteKept(m)
		}
	}
	return nil
}

func (s *Step) noteKept(m node.Mount) {
	s.Kept = append(s.Kept, m.Data)
	if m.Shared {
		s.KeptShares = append(s.KeptShares, m.Data)
	}
}

// ErrIncomplete means that a service needs data that is neither in its backup nor on the node.
var ErrIncomplete = errors.New("it is neither in the backup nor on the node")

// wrongFilesError is node.ErrHasData for files that are known not to be the service's data.
type wrongFilesError struct {
	data   workload.Data
	reason string
}

func (e wrongFilesError) Error() string {
	return fmt.Sprintf("%s %s, and %v", e.data, e.reason, node.ErrHasData)
}

func (wrongFilesError) Unwrap() error { return node.ErrHasData }

// problemOf returns nil for a fate that is no problem.
func problemOf(fate workload.MountFate, d workload.Data) error {
	switch fate {
	case workload.LacksBackup:
		return fmt.Errorf("the service needs %s, but %w", d, ErrIncomplete)
	case workload.IsDepleted:
		return wrongFilesError{d, "has lost much of its data but is not empty"}
	case workload.IsOutdated:
		return wrongFilesError{d, "has other files than the last backup before the retirement"}
	case workload.IsOccupied:
		return wrongFilesError{d, "is not empty"}
	default:
		return nil
	}
}

// check refuses a restore that would leave the service without some data, or would do nothing.
func (p *preparation) check(ctx context.Context, step *Step) (problem error) {
	var restored, blocked, elsewhere []workload.Data
	step.Present = nil
	step.attached = nil
	lacksData := false
	for _, dl := range step.downloads {
		if err := p.spare(step, dl); err != nil {
			return err
		}
		result, err := p.checkOnNode(ctx, step, dl)
		if err != nil {
			return err
		}
		for _, m := range dl.delegated {
			if m.Shared {
				elsewhere = append(elsewhere, m.Data)
			}
		}
		for _, m := range dl.request.Mounts {
			if m.Uncovered && m.ByHand { // it is kept or delegated, and the node only creates its volume
				continue
			}
			isPresent := slices.Contains(result.Present, m.Data)
			fate := p.fateOf(step, m, isPresent)
			problem = cmp.Or(problem, problemOf(fate, m.Data))
			switch {
			case m.Uncovered:
				continue
			case fate == workload.Fill, fate == workload.Replace:
				restored = append(restored, m.Data)
			default:
				blocked = append(blocked, m.Data)
			}
			if isPresent {
				step.Present = append(step.Present, m.Data)
			} else if m.Files > 0 || step.loads(m.Data) {
				lacksData = true
			}
		}
	}
	step.isIntact = !lacksData && problem == nil
	step.Present = slices.Concat(step.Present, step.Kept)
	return cmp.Or(problem, step.checkBlocked(restored, blocked, elsewhere))
}

// checkBlocked takes the mounts that the step restores, those whose files are in its way, and those that other steps restore.
func (s *Step) checkBlocked(restored, blocked, elsewhere []workload.Data) error {
	surviving := slices.Concat(s.Kept, elsewhere)
	for _, d := range s.attached {
		if slices.Contains(blocked, d) {
			surviving = append(surviving, d)
		}
	}
	s.keepSurvivingDatabase(surviving)
	if d, found := find(s.Kept, s.loads); found {
		return fmt.Errorf("the dump would also replace %s, which has files that the restore keeps: move them elsewhere first", d)
	}
	doesNothing := len(restored)+len(s.attached)+len(elsewhere) == 0
	if d, found := find(blocked, func(d workload.Data) bool { return doesNothing || s.loads(d) }); found {
		return fmt.Errorf("%s is not empty, and %w", d, node.ErrHasData)
	}
	return nil
}

func (p *preparation) checkOnNode(ctx context.Context, step *Step, dl *download) (node.Result, error) {
	if _, err := p.checkMounted(ctx, step.node, dl.delegated); err != nil {
		return node.Result{}, err
	}
	request := dl.request
	request.Op = node.Check
	request.Password = ""
	request.Command = nil
	if step.Backup.Image != nil {
		request.Images = map[string]string{step.service.ID: step.service.Image}
	}
	result, err := p.call(ctx, step.node, request, func(string) {})
	if request.ToStop = p.usersOf(step); err != nil && len(request.ToStop) > 0 { // an earlier release refuses this field
		result, err = p.call(ctx, step.node, request, func(string) {})
	}
	if err != nil {
		return result, err
	}
	step.paths = append(step.paths, result.Paths...)
	step.attached = append(step.attached, result.Attached...)
	image, _ := find(result.Images, func(volumes.FoundImage) bool { return true })
	step.startsSlowly = step.needsSlowStart(image)
	step.ImageCautions = imageCautions(p.inventory, step.service.Service, step.Backup, image.Fingerprint)
	return result, nil
}
