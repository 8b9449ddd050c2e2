package drill

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/moby/swarmkit/v2/api"

	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/docker/swarmdir"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// recovered is the sandbox's dockerd during the recovery. It starts no tasks, and compares the
// contents of all objects.
type recovered struct {
	engine.Daemon
	*driller
}

func (m *recovered) Stop(ctx context.Context) error { return m.host.Stop(ctx) }

func (m *recovered) Start(ctx context.Context) error {
	if err := m.drain(); err != nil {
		return fmt.Errorf("drain the node: %w", err)
	}
	return m.host.Start(ctx)
}

// Services implements recovery.Survivor. No service should run here.
func (m *recovered) Services(context.Context) ([]recovery.Service, error) { return nil, nil }

// Objects implements recovery.Survivor. It first compares the log of the
// recovered manager with the snapshot, because the API returns versions but not
// all contents.
func (m *recovered) Objects(ctx context.Context) (map[string]recovery.Versions, error) {
	if err := m.compare(); err != nil {
		return nil, err
	}
	return m.Daemon.Objects(ctx)
}

// drain removes the tasks of the node in the directory on which its dockerd is about to start. It does
// nothing if the recovery has not created that directory yet.
func (m *recovered) drain() error {
	dir := m.host.path(swarmDir)
	if _, err := os.Stat(filepath.Join(dir, "raft")); errors.Is(err, os.ErrNotExist) {
		return nil
	}
	p, err := snapshot.VerifyDir(os.DirFS(dir), m.opened.Key)
	if err != nil {
		return err
	}
	actions, err := drainActions(p.State, p.Contents.NodeID, p.Contents.Index+1)
	if err != nil {
		return err
	}
	keys := p.NodeKey.DEKs()
	if err := raftlog.Amend(dir, keys, keys, actions); err != nil {
		return err
	}
	return setLocalAddress(dir, p.Contents.Address)
}

// drainActions returns the changes that drain a node at the entry with that
// index and remove its tasks. Otherwise the node would get tasks that are not
// shut down yet.
func drainActions(st *raftlog.State, id string, index uint64) ([]raftlog.Action, error) {
	node, err := st.Node(id)
	if err != nil {
		return nil, err
	}
	if node == nil {
		return nil, fmt.Errorf("node %s is not in the log", id)
	}
	node.Spec.Availability = api.NodeAvailabilityDrain
	node.Meta.Version.Index = index
	drained, err := raftlog.NewObject(node)
	if err != nil {
		return nil, err
	}
	actions := []raftlog.Action{{Op: raftlog.Update, Object: drained}}
	for _, o := range st.OfKind(raftlog.KindTask) {
		v, err := o.Value()
		if err != nil {
			return nil, err
		}
		if task, ok := v.(*api.Task); ok && task.NodeID == id {
			actions = append(actions, raftlog.Action{Op: raftlog.Remove, Object: o})
		}
	}
	return actions, nil
}

// compare checks that the log of the recovered manager has every object of the
// snapshot. It also summarizes the snapshot's services.
func (m *recovered) compare() error {
	want, err := snapshot.VerifyDir(m.opened, m.opened.Key)
	if err != nil {
		return err
	}
	swarm, err := swarmdir.Workloads(want.State)
	if err != nil {
		return fmt.Errorf("read the services of the snapshot: %w", err)
	}
	model := workload.New(swarm)
	m.state = want.State
	m.report.Services = new(model.Summary())
	m.services = model
	m.report.BackedUp = nil
	for _, s := range model.DataServices() {
		if s.Policy != nil {
			m.report.BackedUp = append(m.report.BackedUp, s.Name)
		}
	}
	have, err := snapshot.VerifyLiveDir(m.host.path(swarmDir), m.opened.Key)
	if err != nil {
		return fmt.Errorf("read the log of the recovered manager: %w", err)
	}
	if m.report.Compared, err = compareStates(want.State, have.State, want.Contents.NodeID); err != nil {
		return err
	}
	var lost []string
	for _, kind := range raftlog.Kinds() {
		lost = append(lost, m.report.Compared[string(kind)].Lost...)
	}
	if len(lost) > 0 {
		return fmt.Errorf("%w: %s", ErrDiffers, strings.Join(lost, ", "))
	}
	return nil
}
