package volume

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/units"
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
	// Stops means that the service's tasks on that node are stopped first.
	Stops bool `json:"stops,omitempty"`
	// Present is the data that exists there. It is renamed with RestoreOptions.KeepOld, and
	// otherwise left as it is.
	Present []workload.Data `json:"present,omitempty"`
	// Done means that the data is restored. OldPaths are where the earlier data is kept.
	Done     bool     `json:"done"`
	OldPaths []string `json:"old_paths,omitempty"`

	home      workload.Home
	node      workload.Node
	restoring workload.Restoring
	request   node.Request
	// labels are set if the service gets back the labels of its dump.
	labels map[string]string
}

// String describes which data the node gets.
func (s *Step) String() string {
	text := fmt.Sprintf("Service %s on %s gets %s.", s.Service, s.Hostname, s.Backup)
	if s.Done {
		text = fmt.Sprintf("Restored service %s on %s from %s.", s.Service, s.Hostname, s.Backup)
	}
	return strings.Join(append([]string{text}, Cautions(s.Backup, s.Skipped)...), " ")
}

// Cautions returns the sentences that a user must read before b is restored in place of skipped, which
// may be nil.
func Cautions(b, skipped *volumes.Backup) []string {
	if skipped == nil {
		return b.Cautions()
	}
	return append(b.Cautions(), fmt.Sprintf("This is the last good backup, made on %s. The newer one from %s is suspect: %s. `swarmdr volume restore %s --suspect` restores that one.",
		b.Hostname, units.Time(skipped.Started), strings.Join(skipped.Suspect, "; "), b.Service))
}

// covers reports whether the step restores any data of a home, which may belong to another service.
func (s *Step) covers(h workload.Home) bool {
	return h.NodeID == s.home.NodeID && slices.ContainsFunc(h.Data, s.Backup.Covers)
}

// finishedStep returns the step that an interrupted restore has completed for a home, or nil.
func (r *restorer) finishedStep(s *volumes.Service, home workload.Home) *Step {
	hold, _ := s.Hold()
	b, found := find(r.newest, func(b *volumes.Backup) bool { return b.Name() == hold.Restored[home.NodeID] })
	if !found || home.Awaited {
		return nil
	}
	n, _ := r.node(home.NodeID)
	return &Step{Service: s.Name, Hostname: n.Name(), Backup: b, Done: true, home: home, node: n}
}

// homesOf returns the nodes of the tasks, or else those that have the data of a stopped service.
func homesOf(s *volumes.Service) (homes []workload.Home) {
	if len(s.Homes) > 0 {
		return slices.Clone(s.Homes)
	}
	for _, it := range s.Items {
		homes = append(homes, it.Home)
	}
	return homes
}

// itemOf takes a result of homesOf.
func itemOf(s *volumes.Service, home workload.Home) *volumes.Item {
	it, _ := find(s.Items, func(it *volumes.Item) bool { return it.NodeID == home.NodeID })
	return it
}

// homesToRestore returns the homes that the service waits for or has just got, or else all.
func (r *restorer) homesToRestore(s *volumes.Service) ([]workload.Home, error) {
	homes := slices.DeleteFunc(slices.Clone(s.Homes), func(h workload.Home) bool { return !h.Awaited && r.finishedStep(s, h) == nil })
	if len(homes) == 0 {
		homes = homesOf(s)
	}
	for _, name := range []string{r.From, r.On} {
		if named := slices.DeleteFunc(slices.Clone(homes), func(h workload.Home) bool { return h.Hostname != name && h.NodeID != name }); len(named) > 0 {
			return named, nil
		}
	}
	if len(homes) > 1 && r.From+r.On != "" {
		return nil, host.Usagef("service %s has data on %d nodes: name one of them with --from", s.Name, len(homes))
	}
	return homes, nil
}

// targetOf returns the node that gets the data of a home.
func (r *restorer) targetOf(s *volumes.Service, home workload.Home) (workload.Node, error) {
	hold, _ := s.Hold()
	begun, _ := find(hold.Restoring, func(old workload.Restoring) bool { return old.From == home.NodeID })
	names := []string{begun.To, home.NodeID, r.replacements[home.Hostname], home.Hostname}
	if r.On != "" {
		names = []string{r.On}
	}
	for _, name := range names {
		ready := slices.DeleteFunc(slices.Clone(r.nodes), func(n workload.Node) bool { return !n.Ready || n.ID != name && n.Name() != name })
		if len(ready) == 1 {
			return ready[0], nil
		}
	}
	if r.On != "" {
		return workload.Node{}, host.Usagef("--on %s: the swarm must have exactly one ready node with that host name or ID", r.On)
	}
	return workload.Node{}, fmt.Errorf("its data was on %s, and %w", home.Hostname, ErrNoNode)
}

// defaultBackup returns the last good backup of an item, and the newer one if that is suspect.
func defaultBackup(it *volumes.Item) (b, skipped *volumes.Backup) {
	if it.Backup != it.Good {
		skipped = it.Backup
	}
	return cmp.Or(it.Left, it.Good), skipped
}

// chooseBackup applies the options to defaultBackup.
func (r *restorer) chooseBackup(s *volumes.Service, home workload.Home) (b, skipped *volumes.Backup, err error) {
	it := itemOf(s, home)
	if r.From != "" {
		named, _ := find(r.inventory.Newest(s.Name), func(b *volumes.Backup) bool { return b.Hostname == r.From || b.NodeID == r.From })
		it = &volumes.Item{Backup: named, Good: r.inventory.LastGood(named)}
	}
	switch b, skipped = defaultBackup(it); {
	case skipped != nil && r.Suspect:
		return skipped, nil, nil
	case skipped != nil && b == nil:
		return nil, nil, fmt.Errorf("%w, and the last good one is gone: %s. Add --suspect to restore it anyway", ErrSuspect, strings.Join(skipped.Suspect, "; "))
	case b == nil:
		return nil, nil, r.noBackup(home)
	}
	return b, skipped, nil
}

// planStep checks everything that a restore needs, and changes nothing.
func (r *restorer) planStep(ctx context.Context, s *volumes.Service, home workload.Home) (_ *Step, err error) {
	if step := r.finishedStep(s, home); step != nil {
		return step, nil
	}
	step := &Step{Service: s.Name, Stops: !home.Awaited && home.Tasks > 0, home: home}
	if step.Backup, step.Skipped, err = r.chooseBackup(s, home); err != nil {
		return nil, err
	}
	if step.node, err = r.targetOf(s, home); err != nil {
		return nil, err
	}
	step.Hostname = step.node.Name()
	step.restoring = workload.Restoring{ID: volumes.NewRestoreID(step.Backup), From: home.NodeID, To: step.node.ID, Backup: step.Backup.Name()}
	hold, _ := s.Hold()
	if old, ok := find(hold.Restoring, func(old workload.Restoring) bool { old.ID = step.restoring.ID; return old == step.restoring }); ok {
		step.restoring = old
	}
	if step.request, err = r.newRequest(ctx, s, step); err != nil {
		return nil, err
	}
	check := step.request
	check.Op, check.Password, check.Command = node.Check, "", nil
	result, err := r.call(ctx, step.node, check, func(string) {})
	if step.Present = result.Present; err == nil {
		err = r.checkPresent(step)
	}
	if err != nil {
		return nil, fmt.Errorf("on %s: %w", step.Hostname, err)
	}
	return step, nil
}

func (r *restorer) noBackup(home workload.Home) error {
	from := home.Hostname
	if r.From != "" {
		from = r.From
	}
	if r.At.IsZero() {
		return fmt.Errorf("%w from %s", ErrNoBackup, from)
	}
	return fmt.Errorf("%w from %s that had finished by %s", ErrNoBackup, from, units.Time(r.At))
}

func (r *restorer) newRequest(ctx context.Context, s *volumes.Service, step *Step) (request node.Request, err error) {
	b, it := step.Backup, itemOf(s, step.home)
	request = node.Request{
		ServiceID: s.ID, Method: b.Method, Timeout: r.Wait, Repository: b.Repository, Snapshots: b.SnapshotIDs(),
		RestoreID: step.restoring.ID, KeepOld: r.KeepOld,
	}
	if err := checkService(s, step); err != nil {
		return request, err
	}
	wanted := step.home.Data
	if s.Policy != nil {
		wanted = s.Policy.Choose(wanted)
	}
	for _, d := range it.Data {
		part, covered := b.Part(d)
		wasLeftOut := b.Dump != "" && b.Labels == nil && s.MountOf(d).ReadOnly // by an earlier version
		if covered || slices.Contains(wanted, d) && !wasLeftOut {
			request.Mounts = append(request.Mounts, node.Mount{Part: part, Options: s.MountOf(d).Options, Uncovered: !covered})
		}
	}
	if request.Password, err = r.password(ctx, r.host, r.index, b); err != nil {
		return request, err
	}
	if b.Dump != "" {
		if request.Command, err = restoreCommand(s, step, request.Password); err != nil {
			return request, err
		}
	}
	if _, isRoot := r.logins[step.node.ID]; isRoot { // an agent uses its own credentials
		backend, err := host.ResticBackend(b.Store)
		if request.Backend = &backend; err != nil {
			return request, err
		}
	}
	return request, checkStored(ctx, b)
}

// restoreCommand prefers the label, because the user may have corrected it since the backup.
func restoreCommand(s *volumes.Service, step *Step, password string) ([]string, error) {
	if s.Policy != nil && s.Policy.Restore != nil && !s.Remembered {
		return s.Policy.Restore, nil
	}
	if s.Err != nil && !errors.Is(s.Err, volumes.ErrLabelsDropped) {
		return nil, s.Err
	}
	commands, err := volumes.DecryptCommands(step.Backup.Commands, password)
	if err != nil {
		return nil, fmt.Errorf("backup %s is a dump, but %w", step.Backup.Name(), err)
	}
	if s.Remembered { // a new host could not decrypt the commands for its own backups
		step.labels = maps.Collect(maps.All(step.Backup.Labels))
		step.labels[workload.DumpLabel], step.labels[workload.RestoreLabel] = commands.Dump, commands.Restore
	}
	return workload.ParseCommand(commands.Restore)
}

// checkService refuses a service that could not use the restored data.
func checkService(s *volumes.Service, step *Step) error {
	b, isDump := step.Backup, step.Backup.Method == workload.Dump
	renamed := func(d workload.Data) bool {
		source := s.MountOf(d).Source
		return step.node.ID != step.home.NodeID && strings.Contains(d.Source, step.home.NodeID) ||
			step.node.Hostname != step.home.Hostname && strings.Contains(source, ".Node.Hostname")
	}
	switch {
	case s.Job:
		return errors.New("a job cannot be held, so its data must be restored by hand")
	case !slices.ContainsFunc(step.home.Data, b.Covers):
		return fmt.Errorf("backup %s has none of the service's current mounts", b.Name())
	case slices.ContainsFunc(step.home.Data, renamed):
		return fmt.Errorf("the name of a mount depends on its node, so the service would not find the data on %s: restore it by hand", step.Hostname)
	case isDump && step.home.Tasks != 1:
		return fmt.Errorf("a dump needs exactly one task on its node, but the service has %d", step.home.Tasks)
	}
	return nil
}

// ErrIncomplete means that a service needs data that is neither in its backup nor on the node.
var ErrIncomplete = errors.New("it is neither in the backup nor on the node")

// checkPresent refuses a restore that would leave the service without some data, or would do nothing.
func (r *restorer) checkPresent(step *Step) error {
	var covered, blocked []workload.Data
	for _, m := range step.request.Mounts {
		present := slices.Contains(step.Present, m.Data)
		switch {
		case m.Uncovered && !present:
			return fmt.Errorf("the service needs %s, but %w", m.Data, ErrIncomplete)
		case m.Uncovered:
			step.Present = slices.DeleteFunc(step.Present, func(d workload.Data) bool { return d == m.Data })
		case present && !r.KeepOld && !r.restored[place{step.node.ID, m.Data}]: // services may share a volume
			blocked = append(blocked, m.Data)
			fallthrough
		default:
			covered = append(covered, m.Data)
		}
	}
	if i := slices.IndexFunc(blocked, func(d workload.Data) bool {
		return len(blocked) == len(covered) || volumes.IsLoadedInto(step.Backup.Method, step.Backup.Parts, d)
	}); i >= 0 {
		return fmt.Errorf("%s is not empty, and %w", blocked[i], node.ErrHasData)
	}
	return nil
}
