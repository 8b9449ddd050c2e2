package volume

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/inventory"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/words"
)

var (
	// ErrNoBackup means that the stores have no backup that fits.
	ErrNoBackup = errors.New("there is no backup")
	// ErrNoNode means that the node of the data is not ready, and none has replaced it.
	ErrNoNode = errors.New("no ready node replaces it")
)

// Step is the restore of one service's data on one node.
type Step struct {
	Service string `json:"service"`
	// Hostname is the node that gets the data.
	Hostname string          `json:"hostname"`
	Backup   *volumes.Backup `json:"backup"`
	// Skipped is a newer backup that is suspect.
	Skipped *volumes.Backup `json:"skipped,omitempty"`
	// SkippedCommand restores Skipped. It is empty for a restore somewhere else.
	SkippedCommand string `json:"skipped_command,omitempty"`
	// Stops means that the service's tasks on that node are stopped first.
	Stops bool `json:"stops,omitempty"`
	// Holds are the other tasks that are stopped, because they use the same data.
	Holds []HeldUser `json:"holds,omitempty"`
	// Present is the data that exists there. It is renamed with RestoreOptions.KeepOld, and
	// otherwise left as it is.
	Present []workload.Data `json:"present,omitempty"`
	// Kept is the part of Present that is left as it is even with RestoreOptions.KeepOld. KeptShares is on shares.
	Kept       []workload.Data `json:"kept,omitempty"`
	KeptShares []workload.Data `json:"kept_shares,omitempty"`
	// LeftOut is the data that RestoreOptions.Mounts does not name.
	LeftOut []workload.Data `json:"left_out,omitempty"`
	// Unrestored describes each mount that stays as it is, with the command that would replace it.
	Unrestored []string `json:"unrestored,omitempty"`
	// Isolates means that the service has no networks and no published ports while its dump is loaded.
	Isolates bool `json:"isolates,omitempty"`
	// Copies means that the node also gets the data of replicas that ran on other nodes.
	Copies bool `json:"copies,omitempty"`
	// ImageCautions explain that the service may start another image than it should.
	ImageCautions []string `json:"image_cautions,omitempty"`
	// Warnings are about what the restored database does when it runs.
	Warnings []string `json:"warnings,omitempty"`
	// Superseded has a sentence for each path that comes from another backup, and so from a later time than the others.
	Superseded []string `json:"superseded,omitempty"`
	// Sources names the backup of each mount that does not come from Backup. Its keys come from workload.Data.String.
	Sources map[string]string `json:"sources,omitempty"`
	// Origin describes a backup that another service or another swarm has made.
	Origin string `json:"origin,omitempty"`
	// Done means that the data is restored. OldPaths are where the earlier data is kept.
	Done     bool     `json:"done"`
	OldPaths []string `json:"old_paths,omitempty"`

	home      workload.Home
	node      workload.Node
	restoring workload.Restoring
	service   *inventory.Service
	model     *workload.Model
	fills     []*fill // the first is from Backup
	label     string  // of the hold, for nodes
	// placed is the data that the node has confirmed to be in place.
	placed []workload.Data
	// paths are node.Result.Paths.
	paths []string
	// attached is the part of Present that is on the surviving disk of a volume that was created by hand.
	attached []workload.Data
	// shared is the data that is on a share. exempt is the result of findExempt.
	shared, exempt []workload.Data
	// states is the result of look, and may be nil. measured describes the present files.
	states   map[workload.Data]workload.DataState
	measured []volumes.Part
	// doubts are about the data that stays as it is, and doubtRemedy ends them.
	doubts      []volumes.Doubt
	doubtRemedy string
	// excluded is the part of Warnings about files that only the backup of another service has.
	excluded []string
	// missing and isFinal are what the plan of a recovery knows. See workload.MountFacts.
	missing []workload.Data
	isFinal bool
	// isResumed means that the hold of the service has this restore already.
	isResumed bool
	// isIntact means that no mount is empty for which the backup has data.
	isIntact bool
	// names is the argument with which Backup was renamed.
	names  map[workload.Data]workload.Data
	report func(text string)
	err    error
	// unchecked means that the service has no health check while its dump is loaded. A built-in command waits for its
	// server by itself, and a check may need what only the dump has.
	unchecked bool
	// startsSlowly means that the first task gets workload.Service.SlowStart.
	startsSlowly bool
	// skipsDump means that the database has survived on the disk of its volume.
	skipsDump bool
	// untouched means that the step has begun, but has not changed any data. canceled means that
	// the service may run on its old data again.
	untouched, canceled bool
	// labels are set if the service gets back the labels of its dump.
	labels map[string]string
}

// HeldUser names the tasks of a service on one node.
type HeldUser struct {
	Service  string `json:"service"`
	Hostname string `json:"hostname"`
}

// String describes which data the node gets.
func (s *Step) String() string {
	target := "service " + s.Service
	if s.service != nil {
		target = describeTarget(s.service)
	}
	text := fmt.Sprintf("%s on %s gets %s.", strings.ToUpper(target[:1])+target[1:], s.Hostname, s.source())
	if s.Done && len(s.Present) > 0 && len(s.placed)+len(s.restores()) == 0 {
		text = fmt.Sprintf("Kept the data of %s on %s, and restored nothing of %s.", target, s.Hostname, s.source())
	} else if s.Done {
		text = fmt.Sprintf("Restored %s on %s from %s.", target, s.Hostname, s.source())
	}
	if s.Origin != "" {
		text += " " + s.Origin
	}
	if s.Copies {
		text += " The node also gets the data of the other replicas, because Swarm may start any of them there. Unused copies stay."
	}
	return strings.Join(slices.Concat([]string{text}, s.Superseded, cautions(s.Backup, s.Skipped, s.SkippedCommand), s.ImageCautions, s.Warnings), " ")
}

// Redeployed returns the services that the steps hold, and whose last deployment has changed their image. Swarm keeps only one
// previous spec, so they cannot be rolled back afterwards.
func Redeployed(steps []*Step) []workload.Service {
	if len(steps) == 0 || steps[0].model == nil {
		return nil
	}
	return slices.DeleteFunc(steps[0].model.Services(), func(s workload.Service) bool {
		holds := func(step *Step) bool {
			return step.Service == s.Name || slices.ContainsFunc(step.Holds, func(user HeldUser) bool { return user.Service == s.Name })
		}
		return s.PreviousImage == "" || !slices.ContainsFunc(steps, holds)
	})
}

// describeDestination names included data by its volume or path, because the user has not typed the name of its service.
func (s *Step) describeDestination() string {
	if s.service != nil && s.service.IsIncluded() {
		return describeTarget(s.service) + " on " + s.Hostname
	}
	return describe(s.Service, s.Hostname)
}

// source returns Backup with the names that its data had when it was made. It omits the parts that are kept or come from
// elsewhere. If that leaves nothing, it returns the copy that the step does restore.
func (s *Step) source() *volumes.Backup {
	if s.names == nil {
		restored := *s.Backup
		restored.Parts = nil
		for _, p := range s.Backup.Parts {
			isRestored := s.fills == nil || slices.Contains(s.restores(), p.Data)
			if !isRestored || slices.Contains(s.unrestored(), p.Data) || s.Sources[p.Data.String()] != "" {
				restored.Bytes = max(restored.Bytes-p.Size, restored.DumpBytes)
			} else {
				restored.Parts = append(restored.Parts, p)
			}
		}
		if copies := s.copiesOf(s.writes()); len(restored.Parts) == 0 && len(copies) > 0 {
			restored = *copies[0].Backup
			restored.Parts = []volumes.Part{copies[0].Part}
			restored.Bytes = copies[0].Size
		} else if len(restored.Parts) == 0 {
			return s.Backup
		}
		return &restored
	}
	original := map[workload.Data]workload.Data{}
	for before, after := range s.names {
		original[after] = before
	}
	return s.Backup.Renamed(original)
}

// cautions returns the sentences that a user must read before b is restored in place of skipped, which may be nil. command
// restores skipped. It is empty for a restore somewhere else.
func cautions(b, skipped *volumes.Backup, command string) []string {
	if skipped == nil {
		return b.Cautions()
	}
	remedy := "run " + command
	if command == "" {
		remedy = "add --suspect --at " + workload.FormatAt(skipped.Finished)
	}
	return append(b.Cautions(), fmt.Sprintf("This is the last good backup, made on %s. The newer one from %s is suspect: %s. Only if you want the suspect one, %s.",
		b.Hostname, skipped.DescribeTime(), strings.Join(skipped.Suspect, "; "), remedy))
}

func listData(all []workload.Data) string {
	var names []string
	for _, d := range all {
		names = append(names, d.String())
	}
	return words.List(names)
}

func (s *Step) isDump() bool { return s.Backup.Method == workload.Dump && !s.skipsDump }

// finishedStep returns the step that an interrupted restore has completed for a home, or nil.
func (r *manualRestore) finishedStep(s *inventory.Service, home workload.Home) *Step {
	hold, _ := s.Hold()
	b, found := find(slices.Concat(r.newest, r.foreign), func(b *volumes.Backup) bool { return b.Name() == hold.Restored[home.NodeID] })
	if !found || home.Awaited {
		return nil
	}
	n, _ := r.node(home.NodeID)
	step := &Step{Service: s.Name, Hostname: n.Name(), Backup: b, Done: true, home: home, node: n, service: s, model: r.model()}
	for _, d := range home.Data {
		if step.isChosenIn(hold, d) {
			step.placed = append(step.placed, d)
		} else {
			step.LeftOut = append(step.LeftOut, d)
		}
	}
	return step
}

// homesOf returns the nodes of the tasks, or else those that have the data of a stopped service.
func homesOf(s *inventory.Service) (homes []workload.Home) {
	if len(s.Homes) > 0 {
		return slices.Clone(s.Homes)
	}
	for _, it := range s.Items {
		homes = append(homes, it.Home)
	}
	return homes
}

// homesToRestore returns the homes that the service waits for or has just got, or else all.
func (r *manualRestore) homesToRestore(s *inventory.Service) ([]workload.Home, error) {
	homes := slices.DeleteFunc(slices.Clone(s.Homes), func(h workload.Home) bool { return !h.Awaited && r.finishedStep(s, h) == nil })
	if len(homes) == 0 {
		homes = homesOf(s)
	}
	from := r.From
	flag := "--from"
	if r.isForeign() { // From is no node of this service
		from = ""
		flag = "--on"
	}
	for _, name := range []string{from, r.On} {
		if named := slices.DeleteFunc(slices.Clone(homes), func(h workload.Home) bool { return h.Hostname != name && h.NodeID != name }); len(named) > 0 {
			return named, nil
		}
	}
	if len(homes) > 1 && r.From+r.On != "" {
		return nil, host.Usagef("service %s has data on %d nodes: name one of them with %s", s.Name, len(homes), flag)
	}
	return homes, nil
}

// targetOf returns the node that gets the data of a home.
func (r *manualRestore) targetOf(s *inventory.Service, home workload.Home) (workload.Node, error) {
	hold, _ := s.Hold()
	begun, _ := find(hold.Restoring, func(old workload.Restoring) bool { return old.From == home.NodeID })
	names := []string{begun.To, home.NodeID, home.Hostname}
	if r.On != "" {
		names = []string{r.On}
	}
	if n, found := r.readyNode(names...); found {
		return n, nil
	}
	if r.On != "" {
		return workload.Node{}, host.Usagef("--on %s: the swarm must have exactly one ready node with that host name or ID", r.On)
	}
	return workload.Node{}, fmt.Errorf("its data was on %s, and %w", home.Hostname, ErrNoNode)
}

// readyNode returns the node for the first host name or ID that exactly one ready node has.
func (s *swarm) readyNode(names ...string) (workload.Node, bool) {
	for _, name := range names {
		ready := slices.DeleteFunc(slices.Clone(s.nodes), func(n workload.Node) bool { return !n.Ready || (n.ID != name && n.Name() != name) })
		if len(ready) == 1 {
			return ready[0], true
		}
	}
	return workload.Node{}, false
}

// defaultBackup returns the last good backup of an item, and the newer one if that is suspect.
func defaultBackup(it *inventory.Item) (b, skipped *volumes.Backup) {
	if it.Backup != it.Good {
		skipped = it.Backup
	}
	return cmp.Or(it.Left, it.Good), skipped
}

// chooseBackup applies the options to defaultBackup.
func (v *restoreView) chooseBackup(s *inventory.Service, home workload.Home) (b, skipped *volumes.Backup, err error) {
	it := itemOf(s, home)
	if v.From != "" {
		named, _ := find(v.inventory.Newest(s.Name), func(b *volumes.Backup) bool { return b.Hostname == v.From || b.NodeID == v.From })
		it = &inventory.Item{Backup: named, Good: v.inventory.LastGood(named)}
	}
	b, skipped = defaultBackup(it)
	switch {
	case skipped != nil && v.Suspect:
		return skipped, nil, nil
	case skipped != nil && b == nil:
		return nil, nil, noGoodBackup(skipped)
	case b == nil:
		return nil, nil, v.noBackup(cmp.Or(v.From, home.Hostname))
	}
	return b, skipped, nil
}

// planSteps leaves out the homes whose data another step restores on a share.
func (r *manualRestore) planSteps(s *inventory.Service, homes []workload.Home) (steps []*Step, err error) {
	isCovered := func(home workload.Home) bool {
		return slices.ContainsFunc(steps, func(step *Step) bool { return step.standsFor(home) })
	}
	failures := make([]error, len(homes))
	for i, home := range homes {
		var step *Step
		if step, failures[i] = r.planStep(s, home); failures[i] == nil && !isCovered(home) {
			step.shared = r.findShared(step, nil)
			steps = append(steps, step)
		}
	}
	for i, err := range failures {
		if err != nil && !isCovered(homes[i]) {
			return nil, err
		}
	}
	return steps, nil
}

// planStep does not repeat what an interrupted run of the same command has finished.
func (r *manualRestore) planStep(s *inventory.Service, home workload.Home) (*Step, error) {
	step, err := r.chooseStep(s, home)
	if finished := r.finishedStep(s, home); finished != nil && !r.asksForMore(step, finished) {
		return finished, nil
	}
	return step, err
}

// chooseStep chooses the backup and the node for a home.
func (r *manualRestore) chooseStep(s *inventory.Service, home workload.Home) (*Step, error) {
	if r.isForeign() {
		return r.planForeign(s, home)
	}
	b, skipped, err := r.chooseBackup(s, home)
	if err != nil {
		return nil, err
	}
	target, err := r.targetOf(s, home)
	step := r.newStep(s, home, target, b)
	step.Skipped = skipped
	return step, err
}

// newStep continues the restore that the service's hold has for the same backup and nodes.
func (v *restoreView) newStep(s *inventory.Service, home workload.Home, target workload.Node, b *volumes.Backup) *Step {
	step := &Step{
		Service: s.Name, Hostname: target.Name(), Backup: b, Stops: !home.Awaited && home.Tasks > 0,
		home: home, node: target, service: s, model: v.model(), report: stepsOf(v.Progress, cmp.Or(v.IntoVolume, s.Name), target.Name()),
	}
	if b == nil {
		return step
	}
	step.restoring = workload.Restoring{ID: volumes.NewRestoreID(b), From: home.NodeID, To: target.ID, Backup: b.Name()}
	hold, _ := s.Hold()
	for _, old := range hold.Restoring {
		if old.From == home.NodeID && old.To == target.ID && old.Backup == b.Name() {
			step.restoring = old
			step.isResumed = true
		}
	}
	return step
}

// checkService refuses a service that could not use the restored data.
func checkService(step *Step) error {
	s := step.service
	b := step.Backup
	renamed := func(p volumes.Part) bool {
		return (step.node.ID != b.NodeID && strings.Contains(p.Source, b.NodeID)) ||
			(step.node.Hostname != b.Hostname && strings.Contains(s.MountOf(p.Data).Source, ".Node.Hostname"))
	}
	isFilled := func(d workload.Data) bool {
		return slices.ContainsFunc(step.fills, func(f *fill) bool { return f.fills(d) })
	}
	switch {
	case s.Job:
		return errors.New("a job cannot be held, so its data must be restored by hand")
	case slices.ContainsFunc(b.Parts, renamed):
		return fmt.Errorf("the name of a mount depends on its node, so the service would not find the data on %s: restore it by hand", step.Hostname)
	case !slices.ContainsFunc(step.home.Data, isFilled):
		return fmt.Errorf("backup %s has none of the service's current mounts", b.Name())
	case step.isDump() && !s.Global && s.Replicas == 0:
		return errors.New("a dump needs a task to load it: scale the service to 1")
	case step.isDump() && step.home.Tasks != 1:
		return fmt.Errorf("a dump needs exactly one task on its node, but the service has %d", step.home.Tasks)
	}
	return nil
}
