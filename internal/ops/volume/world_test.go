package volume

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/dev/test/nodetest"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/inventory"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/find"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

func TestMain(m *testing.M) { nodetest.Main(m) }

type files = map[string]string

// world is a swarm with a fake scheduler. Its nodes have real files and run restic. The end-to-end
// tests repeat the main cases with real dockerds.
type world struct {
	*testing.T
	cluster, store, identity string
	host                     *host.Host
	nodes                    map[string]*nodetest.Node // by node ID, which is also the host name
	busyFiles                sync.Map                  // the paths of keepWriting

	mutex sync.Mutex
	state workload.Swarm
	// preferred is the node that gets the next task, if it may.
	preferred string
	steps     []string
	// point is the time that a recovery returns to, or zero.
	point time.Time
	// elapsed is added to the time by which other timelines are judged.
	elapsed time.Duration
	// problems are those of the recovery that has made this copy.
	problems []recovery.Problem
	// onStep, if set, is called while a node waits at a step.
	onStep func(string)
	// refuses, if set, selects the requests that no node answers.
	refuses func(request []byte) bool
	// exits has the services whose tasks do not keep running.
	exits map[string]taskExit
}

func newWorld(t *testing.T, nodes ...string) *world {
	w := &world{T: t, cluster: "cluster", store: t.TempDir(), identity: filepath.Join(t.TempDir(), "identity"), nodes: map[string]*nodetest.Node{}}
	identity, recipient, err := snapshot.GenerateIdentity()
	require.NoError(t, err)
	require.WriteFile(t, w.identity, identity+"\n")
	w.host = nodetest.New(t, w.store).Host
	w.host.Config.Recipients = []string{recipient}
	for _, id := range nodes {
		w.nodes[id] = nodetest.New(t, w.store)
		w.state.Nodes = append(w.state.Nodes, workload.Node{ID: id, Hostname: id, Ready: true, Availability: workload.Active, Labels: map[string]string{}})
	}
	return w
}

func (w *world) Workloads(context.Context) (workload.Swarm, error) {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	w.applyExits()
	s := workload.Swarm{Nodes: slices.Clone(w.state.Nodes), Services: slices.Clone(w.state.Services), Tasks: slices.Clone(w.state.Tasks), Policy: w.state.Policy}
	s.Lineage = w.state.Lineage
	if len(w.exits) > 0 {
		s.Read = time.Now()
	}
	for i := range s.Nodes {
		s.Nodes[i].Labels = maps.Clone(s.Nodes[i].Labels)
	}
	return s, nil
}

func (w *world) Has(context.Context, workload.Data) (bool, error) {
	return false, errors.ErrUnsupported
}

func (w *world) RemoveNode(_ context.Context, id string, _ bool) error {
	w.change(func() {
		w.state.Nodes = slices.DeleteFunc(w.state.Nodes, func(n workload.Node) bool { return n.ID == id })
	})
	return nil
}

func (w *world) Hold(ctx context.Context, id string) (workload.Hold, bool, error) {
	s, _ := w.Workloads(ctx)
	service, _ := find.First(s.Services, func(s workload.Service) bool { return s.ID == id })
	hold, held := service.Hold()
	return hold, held, nil
}

func (w *world) EditService(_ context.Context, id string, edit func(*workload.Service)) error {
	w.change(func() {
		for i, s := range w.state.Services {
			if s.ID == id {
				s.Labels, s.Mounts = maps.Collect(maps.All(s.Labels)), slices.Clone(s.Mounts)
				edit(&s)
				s.NoteEndedHold(w.state.Services[i])
				w.state.Services[i] = s
			}
		}
	})
	return nil
}

func (w *world) EditNodeLabels(_ context.Context, id string, edit func(map[string]string)) error {
	w.editNode(id, func(n *workload.Node) { edit(n.Labels) })
	return nil
}

func (w *world) editNode(id string, edit func(*workload.Node)) {
	w.change(func() {
		for i := range w.state.Nodes {
			if w.state.Nodes[i].ID == id {
				edit(&w.state.Nodes[i])
			}
		}
	})
}

// change edits the state, and then stops and starts tasks as Swarm would.
func (w *world) change(edit func()) {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	edit()
	model := workload.New(w.state)
	fits := func(s workload.Service, id string) bool {
		n, _ := find.First(w.state.Nodes, func(n workload.Node) bool { return n.ID == id })
		_, allowed := model.DataOn(s.Name, id)
		return allowed && n.Ready && n.Availability == workload.Active
	}
	var tasks []workload.Task
	for _, t := range w.state.Tasks {
		s, _ := find.First(w.state.Services, func(s workload.Service) bool { return s.ID == t.ServiceID })
		stays := fillsSlot(t) && t.Slot <= s.Replicas && fits(s, t.NodeID) && t.Restarts == s.Restarts
		if !stays && !w.hasExited(t) {
			t.State, t.Desired = "shutdown", "shutdown"
			if t.NodeID != "" {
				w.nodes[t.NodeID].Stop(t.ID)
			}
		}
		if t.Slot <= s.Replicas && t.NodeID != "" { // Swarm deletes the tasks of a slot that is scaled away
			tasks = append(tasks, t)
		}
	}
	for _, s := range w.state.Services {
		for slot := 1; slot <= s.Replicas; slot++ {
			if !slices.ContainsFunc(tasks, func(t workload.Task) bool { return t.ServiceID == s.ID && t.Slot == slot && fillsSlot(t) }) {
				id, _ := find.First(append([]string{w.preferred}, slices.Sorted(maps.Keys(w.nodes))...), func(id string) bool {
					return fits(s, id) && hasRoom(s, id, tasks)
				})
				tasks = append(tasks, w.startTask(s, slot, id))
			}
		}
	}
	w.state.Tasks = tasks
	w.applyExits()
}

func hasRoom(s workload.Service, nodeID string, tasks []workload.Task) bool {
	there := slices.DeleteFunc(slices.Clone(tasks), func(t workload.Task) bool { return t.ServiceID != s.ID || t.NodeID != nodeID || !fillsSlot(t) })
	return s.MaxPerNode == 0 || len(there) < s.MaxPerNode
}

func newTask(s workload.Service, slot int, nodeID string) workload.Task {
	now := time.Now()
	return workload.Task{ID: fmt.Sprint(s.Name, ".", slot, ".", now.UnixNano()), ServiceID: s.ID, Slot: slot, NodeID: nodeID, State: "pending", Desired: "running", Created: now, Restarts: s.Restarts}
}

func (w *world) startTask(s workload.Service, slot int, nodeID string) workload.Task {
	t := newTask(s, slot, nodeID)
	if nodeID == "" {
		return t
	}
	var mounts []engine.ContainerMount
	for _, m := range s.Mounts {
		one := engine.ContainerMount{Path: m.Source, Target: m.Target, Writable: !m.ReadOnly}
		if m.Type == workload.Volume {
			one.Volume, one.Path = dataOf(m, slot).Source, m.Subpath
		}
		if workload.BoundDirectory(m.Options) != "" {
			_, err := w.nodes[nodeID].CreateVolume(w.Context(), one.Volume, m.Options)
			require.NoError(w, err)
		}
		mounts = append(mounts, one)
	}
	w.nodes[nodeID].Run(t.ID, s.ID, mounts...)
	t.State = "running"
	return t
}

func dataOf(m workload.Mount, slot int) workload.Data {
	return workload.Data{Kind: m.Type, Source: strings.ReplaceAll(m.Source, workload.AnySlot, fmt.Sprint(slot))}
}

// labels takes SUFFIX=VALUE for each label, after swarmdr.backup.
func labels(all ...string) map[string]string {
	m := map[string]string{}
	for _, label := range all {
		suffix, value, _ := strings.Cut(label, "=")
		m[workload.BackupLabel+suffix] = value
	}
	return m
}

func dumpLabels(more ...string) map[string]string {
	return labels(append(more, ".dump=: SECRET; cat db/rows", ".restore=: SECRET; cat >db/rows")...)
}

func volumeAt(name, target string) workload.Mount {
	return workload.Mount{Type: workload.Volume, Source: name, Target: target}
}

func bindAt(path, target string) workload.Mount {
	return workload.Mount{Type: workload.Bind, Source: path, Target: target}
}

func (w *world) deploy(name string, labels map[string]string, mounts ...workload.Mount) {
	w.change(func() {
		w.state.Services = append(w.state.Services, workload.Service{ID: name, Name: name, Labels: labels, Replicas: 1, Mounts: mounts})
	})
}

func (w *world) edit(name string, edit func(*workload.Service)) {
	_ = w.EditService(w.Context(), name, edit)
}

func (w *world) scale(name string, replicas int) {
	w.edit(name, func(s *workload.Service) { s.Replicas = replicas })
}

func (w *world) removeService(name string) {
	w.change(func() {
		w.state.Services = slices.DeleteFunc(w.state.Services, func(s workload.Service) bool { return s.Name == name })
	})
}

// restart replaces the tasks of a service, on a node if they may run there.
func (w *world) restart(name, nodeID string) {
	w.change(func() {
		w.preferred = nodeID
		for i, t := range w.state.Tasks {
			if t.ServiceID == name {
				w.state.Tasks[i].State = "shutdown"
			}
		}
	})
}

func (w *world) write(dir string, contents files) {
	for name, text := range contents {
		require.WriteFile(w.T, filepath.Join(dir, name), text)
	}
}

// empty repeats, because FUSE keeps a deleted file under another name until its last close has arrived.
func (w *world) empty(dir string) {
	require.Eventually(w, dir+" is empty", func() error {
		entries, err := os.ReadDir(dir)
		require.NoError(w, err)
		for _, e := range entries {
			if err := os.RemoveAll(filepath.Join(dir, e.Name())); err != nil {
				return err
			}
		}
		if left, _ := os.ReadDir(dir); len(left) > 0 {
			return fmt.Errorf("it has %v", left)
		}
		return nil
	})
}

func (w *world) want(dir string, want files) {
	w.Helper()
	if diff := cmp.Diff(want, nodetest.Files(w.T, dir)); diff != "" {
		w.Errorf("the files in %s differ:\n%s", dir, diff)
	}
}

func (w *world) open() *swarm {
	s := &swarm{host: w.host, editor: w, manager: w, self: engine.Status{ClusterID: w.cluster}, logins: map[string]string{}}
	s.cache = health.RecordCache(w.host)
	s.now = func() time.Time { return time.Now().Add(w.elapsed) }
	s.send = func(ctx context.Context, n workload.Node, request []byte, onStep func(string)) ([]byte, error) {
		if w.refuses != nil && w.refuses(request) {
			return nil, errors.New("the connection is lost")
		}
		return w.nodes[n.ID].Send(ctx, request, func(step string) {
			w.writeBusyFiles(step)
			if w.onStep != nil {
				w.onStep(step)
			}
			onStep(step)
		})
	}
	require.NoError(w, s.refresh(w.Context()))
	return s
}

func (w *world) progress(text string) {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	w.steps = append(w.steps, text)
}

// countSteps counts the steps of the last backup that contain a text.
func (w *world) countSteps(text string) int { return strings.Count(strings.Join(w.steps, "\n"), text) }

func (w *world) tryBackUp(o BackupOptions) ([]*Outcome, error) {
	w.steps, o.Progress, o.AllowShrink = nil, w.progress, true
	return w.open().backUp(w.Context(), o)
}

// backUp wants an error with these words, or none if they are empty.
func (w *world) backUp(words string, services ...string) []*Outcome {
	w.Helper()
	outcomes, err := w.tryBackUp(BackupOptions{Services: services})
	w.wantError(err, words)
	return outcomes
}

func (w *world) wantError(err error, words string) {
	w.Helper()
	if (err == nil) != (words == "") || err != nil && (!strings.Contains(err.Error(), words) || strings.Contains(err.Error(), "SECRET")) {
		w.Fatalf("got the error %v, want %q", err, words)
	}
}

func (w *world) restoreOptions(o RestoreOptions) RestoreOptions {
	o.Identities.Files, o.Wait, o.Progress = []string{w.identity}, 10*time.Second, w.progress
	return o
}

// restore confirms the restore if it asks for that.
func (w *world) restore(service string, o RestoreOptions) ([]*Step, error) {
	_, steps, err := w.planAndRestore(service, o)
	return steps, err
}

// planAndRestore also returns the steps that were confirmed. They are the result if no confirmation was needed.
func (w *world) planAndRestore(service string, o RestoreOptions) (plan, steps []*Step, err error) {
	plan, err = w.open().newManualRestore(w.Context(), w.restoreOptions(o)).restore(w.Context(), service)
	if unconfirmed, ok := errors.AsType[UnconfirmedError](err); ok && o.Token == "" {
		o.Token = unconfirmed.Token
		steps, err = w.restore(service, o)
		return plan, steps, err
	}
	return plan, plan, err
}

func (w *world) mustRestore(service string, o RestoreOptions) *Step {
	w.Helper()
	steps, err := w.restore(service, o)
	require.NoError(w, err)
	return steps[0]
}

func (w *world) inventory() *inventory.Inventory {
	s := w.open()
	require.NoError(w, s.readBackups(w.Context(), time.Time{}))
	return s.inventory
}

// findings returns what status says about a service.
func (w *world) findings(service string) string {
	var texts []string
	for _, c := range w.inventory().Assess() {
		if c.Service == service && c.Requested {
			for _, f := range c.Findings(inventory.Due{}) {
				texts = append(texts, f.Text)
			}
		}
	}
	return strings.Join(texts, "\n")
}

func (w *world) wantFinding(service, words string) {
	w.Helper()
	if got := w.findings(service); !strings.Contains(got, words) || words == "" && got != "" {
		w.Errorf("service %s has the findings %q, want %q", service, got, words)
	}
}

func (w *world) backups(service string) []*volumes.Backup {
	index, err := ReadIndex(w.Context(), w.host, w.cluster)
	require.NoError(w, err)
	index.Follow(w.state.Lineage)
	all, err := index.All(w.Context(), service)
	require.NoError(w, err)
	return all
}

// concurrently runs subtests at once, because they mostly wait for restic's locks and for the release
// of a service.
func concurrently(t *testing.T, tests map[string]func(*testing.T)) {
	var wg sync.WaitGroup
	slots := make(chan struct{}, 12)
	for _, name := range slices.Sorted(maps.Keys(tests)) {
		slots <- struct{}{}
		wg.Go(func() { t.Run(name, tests[name]); <-slots })
	}
	wg.Wait()
}
