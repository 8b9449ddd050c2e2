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
//  1. look compares the present files with the backup. It is skipped where the result cannot matter, as for a service
//     that has only its own local data.
//  2. If that or the backups show that some pieces of a service are lost, the restore is limited to these. The hold records
//     that, because an interrupted restore looks like a loss.
//  3. spare takes the mounts that are kept on purpose out of the requests.
//  4. check has the node verify what is left, and refuses a step with a problem.

// look sets the states of the mounts of a step, also of those that it has delegated.
func (r *restorer) look(ctx context.Context, step *Step) error {
	isOnlyRead := func(d workload.Data) bool { return r.isOnlyRead(step, d) }
	if !step.hasShares() && !step.isFinal && !slices.ContainsFunc(step.home.Data, isOnlyRead) {
		return nil
	}
	step.states = map[workload.Data]workload.DataState{}
	for _, f := range step.fills {
		mounts, _ := splitMounts(slices.Concat(f.request.Mounts, f.delegated), func(m node.Mount) bool { return m.Uncovered })
		if len(mounts) == 0 {
			continue
		}
		request := node.Request{
			Op: node.Check, ServiceID: step.service.ID, RestoreID: f.request.RestoreID, Except: f.request.Except,
			ExcludeFiles: f.backup.ExcludedFiles, KeepOld: true, // so that the node does not object to an interrupted restore
		}
		for _, m := range mounts {
			m.Uncovered = true
			if r.isRecovery && !m.Shared && !step.isFinal { // the plan has decided about the disks of the hosts
				m.Measurement = volumes.Measurement{}
			}
			request.Mounts = append(request.Mounts, m)
		}
		result, err := r.call(ctx, step.node, request, func(string) {})
		if err != nil {
			return err
		}
		for _, m := range mounts {
			step.noteState(f.backup, m, result)
		}
	}
	return nil
}

func (s *Step) noteState(b *volumes.Backup, m node.Mount, result node.Result) {
	state := stateIn(result, s.service, b, s.node.ID, m.Data)
	if !slices.Contains(result.Present, m.Data) {
		state = s.service.StateOf(b, s.node.ID, m.Data, volumes.Measurement{})
	}
	if state.IsLost() {
		s.lost = append(s.lost, m.Data)
	}
	switch {
	case !slices.Contains(result.Present, m.Data):
		state = workload.Empty
	case state.IsLost():
		state = workload.Depleted
	}
	s.states[m.Data] = state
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

// choosesBackup reports whether the operator has asked for a certain backup, and not for the repair of a loss.
func (r *restorer) choosesBackup() bool {
	return r.Suspect || r.From != "" || !r.At.IsZero() || r.isForeign()
}

// isOnlyRead reports whether data belongs to another service. The operator can still restore it through the reader if no writer
// gets backups, by choosing a backup.
func (r *restorer) isOnlyRead(step *Step, d workload.Data) bool {
	if r.isRecovery || r.isTrial || step.names != nil || mountsWritable(step.service.Service, d) {
		return false
	}
	return slices.ContainsFunc(step.model.UsersOf(step.place(d)), func(u workload.User) bool {
		writer := cmp.Or(r.inventory.Service(u.Service), &inventory.Service{})
		return u.Writes && u.Service != step.Service && (writer.Requested() || !r.choosesBackup())
	})
}

// doubts returns those about the newest backup on the node of the step.
func (s *Step) doubts() []volumes.Doubt {
	return cmp.Or(itemOf(s.service, s.home), &inventory.Item{}).Backup.AllDoubts()
}

// isJudgedAsShare reports whether look has judged data by the history of its share. That history overrules the doubts of the
// service's own backup, because another service may have restored the files since. It cannot have loaded this service's dump.
func (s *Step) isJudgedAsShare(d workload.Data) bool {
	_, wasSeen := s.states[d]
	return wasSeen && s.service.SharedBackup(d) != nil && !s.loads(d)
}

// limitToLoss decides whether the restore of a service leaves its intact pieces alone.
func (r *restorer) limitToLoss(steps []*Step) {
	hasLoss := false
	for _, step := range steps {
		doubts := step.doubts()
		for _, doubt := range doubts {
			if !step.isJudgedAsShare(doubt.Data) {
				step.lost = append(step.lost, doubt.Data)
			}
		}
		hasLoss = hasLoss || (step.hasShares() && len(doubts)+len(step.lost) > 0)
	}
	for _, step := range steps {
		if !step.isResumed {
			step.restoring.OnlyLost = hasLoss && !r.choosesBackup()
		}
	}
}

// isUnaffected reports whether a mount has outlived the loss that a step answers.
func (r *restorer) isUnaffected(step *Step, m node.Mount) bool {
	lacksLocalData := r.followsMove(step) || (step.home.Awaited && !step.isResumed)
	switch {
	case m.Shared && step.keepsShares:
		return true
	case !step.restoring.OnlyLost, !m.Shared && lacksLocalData:
		return false
	}
	return !slices.ContainsFunc(step.lost, func(d workload.Data) bool {
		lost, _ := step.Backup.Part(d)
		lost.Shared = slices.Contains(step.shared, d)
		return d == workload.Data{} || m.IsOnePieceWith(lost)
	})
}

// fateOf takes what the node has found last.
func (r *restorer) fateOf(step *Step, m node.Mount, isPresent bool) workload.MountFate {
	hasOwnDisk := m.Shared || slices.Contains(step.attached, m.Data) || (!m.ByHand && len(m.Options) > 0)
	isDoubted := !m.Shared && slices.ContainsFunc(step.doubts(), func(d volumes.Doubt) bool { return d.Data == m.Data && d.Kind != volumes.Moved })
	state, wasSeen := step.states[m.Data]
	facts := workload.MountFacts{
		State:        state,
		InBackup:     !m.Uncovered,
		IsOnlyRead:   wasSeen && !isDoubted && r.isOnlyRead(step, m.Data),
		IsUnaffected: wasSeen && r.isUnaffected(step, m),
		WasMissing:   !hasOwnDisk && slices.Contains(step.missing, m.Data),
		IsFinal:      step.isFinal && !m.Shared,
	}
	facts.KeepOld = r.KeepOld || (r.replacesLost && (facts.IsFinal || state == workload.Depleted))
	if !isPresent {
		facts.State = workload.Empty
	} else if !wasSeen || state == workload.Empty {
		facts.State = workload.Unchecked
	}
	return workload.DecideMount(facts)
}

// spare adapts a request to the results of look. A node can only replace all present files of a request, or none.
func (r *restorer) spare(step *Step, f *fill) error {
	fates := make([]workload.MountFate, len(f.request.Mounts))
	for i, m := range f.request.Mounts {
		if state, wasSeen := step.states[m.Data]; wasSeen && !m.Uncovered {
			fates[i] = r.fateOf(step, m, state != workload.Empty)
		}
	}
	f.request.KeepOld = r.KeepOld || slices.Contains(fates, workload.Replace)
	for i, m := range f.request.Mounts {
		if err := problemOf(fates[i], m.Data); err != nil && f.request.KeepOld {
			return err
		}
		if fates[i].IsSpared() || (fates[i] == workload.KeepPresent && f.request.KeepOld) {
			f.request.Mounts[i].Uncovered = true
			step.noteKept(m, fates[i])
		}
	}
	return nil
}

func (s *Step) noteKept(m node.Mount, fate workload.MountFate) {
	s.Kept = append(s.Kept, m.Data)
	if m.Shared {
		s.KeptShares = append(s.KeptShares, m.Data)
	}
	switch {
	case fate == workload.KeepRead:
		s.Warnings = append(s.Warnings, fmt.Sprintf("The service only reads %s, which shows no loss. To replace it, restore the service that writes it, or add --at TIME if that has no backups.", m.Data))
	case fate == workload.KeepUnaffected && !s.keepsShares:
		s.Warnings = append(s.Warnings, fmt.Sprintf("The present data in %s shows no loss. To replace all data that the service writes, add --at TIME.", m.Data))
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
func (r *restorer) check(ctx context.Context, step *Step) (problem error) {
	var restored, blocked, elsewhere []workload.Data
	step.Present = nil
	step.attached = nil
	lacksData := false
	for _, f := range step.fills {
		if err := r.spare(step, f); err != nil {
			return err
		}
		result, err := r.checkOnNode(ctx, step, f)
		if err != nil {
			return err
		}
		for _, m := range f.delegated {
			if m.Shared {
				elsewhere = append(elsewhere, m.Data)
			}
		}
		for _, m := range f.request.Mounts {
			if m.Uncovered && m.ByHand { // it is kept or delegated, and the node only creates its volume
				continue
			}
			isPresent := slices.Contains(result.Present, m.Data)
			fate := r.fateOf(step, m, isPresent)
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

func (r *restorer) checkOnNode(ctx context.Context, step *Step, f *fill) (node.Result, error) {
	if _, err := r.checkMounted(ctx, step.node, f.delegated); err != nil {
		return node.Result{}, err
	}
	request := f.request
	request.Op = node.Check
	request.Password = ""
	request.Command = nil
	if step.Backup.Image != nil {
		request.Images = map[string]string{step.service.ID: step.service.Image}
	}
	result, err := r.call(ctx, step.node, request, func(string) {})
	if request.ToStop = r.usersOf(step); err != nil && len(request.ToStop) > 0 { // an earlier release refuses this field
		result, err = r.call(ctx, step.node, request, func(string) {})
	}
	if err != nil {
		return result, err
	}
	step.paths = append(step.paths, result.Paths...)
	step.attached = append(step.attached, result.Attached...)
	image, _ := find(result.Images, func(volumes.FoundImage) bool { return true })
	step.startsSlowly = step.needsSlowStart(image)
	step.ImageCautions = imageCautions(r.inventory, step.service.Service, step.Backup, image.Fingerprint)
	return result, nil
}
