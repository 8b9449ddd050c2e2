package volume

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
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
}

// String describes which data the node gets.
func (s *Step) String() string {
	text := fmt.Sprintf("Service %s on %s gets %s.", s.Service, s.Hostname, s.Backup)
	if s.Done {
		text = fmt.Sprintf("Restored service %s on %s from %s.", s.Service, s.Hostname, s.Backup)
	}
	return strings.Join(append([]string{text}, s.Backup.Cautions()...), " ")
}

// covers reports whether the step restores any data of a home, which may belong to another service.
func (s *Step) covers(h workload.Home) bool {
	return h.NodeID == s.home.NodeID && slices.ContainsFunc(h.Data, s.Backup.Covers)
}

// finishedStep returns the step that an interrupted restore has completed for a home, or nil.
func (r *restorer) finishedStep(s workload.DataService, home workload.Home, newest []*volumes.Backup) *Step {
	hold, _ := s.Hold()
	b, found := find(newest, func(b *volumes.Backup) bool { return b.Name() == hold.Restored[home.NodeID] })
	if !found || home.Awaited {
		return nil
	}
	n, _ := r.node(home.NodeID)
	return &Step{Service: s.Name, Hostname: n.Name(), Backup: b, Done: true, home: home, node: n}
}

// homesToRestore returns the homes that the service waits for or has just got, or else all.
func (r *restorer) homesToRestore(s workload.DataService, newest []*volumes.Backup) ([]workload.Home, error) {
	homes := slices.DeleteFunc(slices.Clone(s.Homes), func(h workload.Home) bool { return !h.Awaited && r.finishedStep(s, h, newest) == nil })
	if len(homes) == 0 {
		homes = slices.Clone(s.Homes)
	}
	if len(homes) == 0 && len(newest) > 0 { // a service without tasks: only its backups know the nodes
		b := slices.MaxFunc(newest, func(a, b *volumes.Backup) int { return a.Started.Compare(b.Started) })
		homes = []workload.Home{{NodeID: b.NodeID, Hostname: b.Hostname}}
		for _, p := range b.Parts {
			homes[0].Data = append(homes[0].Data, p.Data)
		}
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
func (r *restorer) targetOf(s workload.DataService, home workload.Home) (workload.Node, error) {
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

// backupsOf returns the newest backups of a service, from the node that From names or from all.
func (r *restorer) backupsOf(ctx context.Context, service string) ([]*volumes.Backup, error) {
	newest, err := r.index.Newest(ctx, service, r.At)
	if r.From != "" {
		newest = slices.DeleteFunc(newest, func(b *volumes.Backup) bool { return b.Hostname != r.From && b.NodeID != r.From })
	}
	return newest, err
}

// planStep checks everything that a restore needs, and changes nothing.
func (r *restorer) planStep(ctx context.Context, s workload.DataService, home workload.Home, newest []*volumes.Backup) (_ *Step, err error) {
	if step := r.finishedStep(s, home, newest); step != nil {
		return step, nil
	}
	step := &Step{Service: s.Name, Backup: volumes.ForHome(newest, s.Name, home, s.Homes), Stops: !home.Awaited && home.Tasks > 0, home: home}
	if r.From != "" && len(newest) > 0 {
		step.Backup = slices.MaxFunc(newest, func(a, b *volumes.Backup) int { return a.Started.Compare(b.Started) })
	}
	if step.Backup == nil {
		return nil, r.noBackup(home)
	}
	if step.node, err = r.targetOf(s, home); err != nil {
		return nil, err
	}
	step.Hostname = step.node.Name()
	step.restoring = workload.Restoring{ID: rand.Text(), From: home.NodeID, To: step.node.ID, Backup: step.Backup.Name()}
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

func (r *restorer) newRequest(ctx context.Context, s workload.DataService, step *Step) (request node.Request, err error) {
	b, data := step.Backup, step.home.Data
	request = node.Request{
		ServiceID: s.ID, Method: b.Method, Timeout: r.Wait, Repository: b.Repository, Snapshots: b.SnapshotIDs(),
		RestoreID: step.restoring.ID, KeepOld: r.KeepOld,
	}
	if err := checkService(s, step); err != nil {
		return request, err
	}
	wanted := data
	if s.Policy != nil {
		request.Command, wanted = s.Policy.Restore, s.Policy.Choose(data)
	}
	for _, d := range data {
		part, covered := find(b.Parts, func(p volumes.Part) bool { return p.Data == d })
		if part.Data = d; covered || slices.Contains(wanted, d) {
			request.Mounts = append(request.Mounts, node.Mount{Part: part, Options: s.MountOf(d).Options, Uncovered: !covered})
		}
	}
	if request.Password, err = r.password(ctx, r.host, r.index, b); err != nil {
		return request, err
	}
	if _, isRoot := r.logins[step.node.ID]; isRoot { // an agent uses its own credentials
		backend, err := host.ResticBackend(b.Store)
		if request.Backend = &backend; err != nil {
			return request, err
		}
	}
	return request, checkStored(ctx, b)
}

// checkService refuses a service that could not use the restored data.
func checkService(s workload.DataService, step *Step) error {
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
	case isDump && s.Err != nil:
		return s.Err
	case isDump && (s.Policy == nil || s.Policy.Restore == nil):
		return fmt.Errorf("backup %s is a dump, but the service has no label %s", b.Name(), workload.RestoreLabel)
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
	if len(blocked) == len(covered) || len(blocked) > 0 && step.Backup.Method == workload.Dump {
		return fmt.Errorf("%s is not empty, and %w", blocked[0], node.ErrHasData)
	}
	return nil
}
