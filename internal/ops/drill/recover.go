package drill

import (
	"context"
	"fmt"
	"net/netip"
	"regexp"
	"time"

	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/sys/words"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// recover plans and runs the recovery in the sandbox, as if all managers of the swarm were lost.
func (d *driller) recover(ctx context.Context) error {
	manager := &recovered{Daemon: engine.Daemon{Client: d.host.client}, driller: d}
	gather := recovery.GatherOptions{
		Dir: d.host.path(swarmDir), Key: d.opened.Key, Survivor: manager, Prober: noPeers{}, Snapshot: d.source(),
	}
	var plan *recovery.Plan
	options := recovery.PlanOptions{}
	err := d.phase("plan", "decrypt and replay the log, plan the recovery", false, func() (err error) {
		plan, options, err = planFor(ctx, gather)
		return err
	})
	if err != nil {
		return err
	}
	d.report.Method = string(plan.Method)
	j, err := recovery.Run(ctx, plan.Token, recovery.RunOptions{
		Gather: gather, Plan: options, Control: manager, StateDir: d.host.path(stateDir), Wait: d.Wait,
		Progress: func(text string) { d.Progress(inSandbox(text)) },
	})
	if err != nil {
		err = d.host.explain(ctx, err)
	}
	d.addSteps(j, err)
	if err != nil {
		return err
	}
	return d.phase("closed", "check that the sandbox had no route out and started no container", true, func() error { return d.checkClosed(ctx) })
}

// inSandbox rewords a step of the recovery. The sandbox has the name of the real manager, whose
// dockerd a drill never touches.
func inSandbox(step string) string {
	return regexp.MustCompile(`\b(stop|start) dockerd( on (this host|[\w.-]+))?`).ReplaceAllString(step, "$1 dockerd in the sandbox")
}

// planFor declares the other managers as fenced, because the sandbox cannot reach them.
func planFor(ctx context.Context, g recovery.GatherOptions) (*recovery.Plan, recovery.PlanOptions, error) {
	o := recovery.PlanOptions{}
	e, err := recovery.Gather(ctx, g)
	if err != nil {
		return nil, o, err
	}
	for _, p := range e.Peers {
		o.Fenced = append(o.Fenced, p.NodeID)
	}
	plan, err := recovery.NewPlan(e, o)
	return plan, o, err
}

// source returns the decrypted snapshot. It belongs to the manager whose address the sandbox has.
func (d *driller) source() *recovery.SnapshotSource {
	s := &recovery.SnapshotSource{Open: func(context.Context) (*snapshot.Manifest, recovery.OpenedSnapshot, error) {
		return d.manifest, d.opened, nil
	}}
	if at, err := netip.ParseAddrPort(d.manifest.Contents.Address); err == nil {
		s.Addrs = []netip.Addr{at.Addr()}
	}
	return s
}

// addSteps adds the steps of the recovery to the report as phases, with the
// times in its journal. The failed step gets the error.
func (d *driller) addSteps(j *recovery.Journal, failed error) {
	if j == nil {
		return
	}
	last := j.Begun
	for _, done := range j.Done {
		s := j.Plan.Steps[done.Step]
		d.report.phase(string(s.Kind), inSandbox(s.Text), false, done.At.Sub(last), nil)
		last = done.At
	}
	if next := len(j.Done); failed != nil && next < len(j.Plan.Steps) {
		d.report.phase(string(j.Plan.Steps[next].Kind), inSandbox(j.Plan.Steps[next].Text), false, time.Since(last), failed)
	}
}

func (d *driller) checkClosed(ctx context.Context) error {
	c, err := d.host.inspect(ctx)
	d.report.Closed = c
	if err != nil {
		return err
	}
	if len(c.Routes) > 0 || c.Containers > 0 {
		return fmt.Errorf("%w: %s out, %s", ErrNotIsolated, words.Count(len(c.Routes), "route", "routes"), words.Count(c.Containers, "container", "containers"))
	}
	return nil
}

// noPeers is the Prober of the sandbox, which cannot reach any peer.
type noPeers struct{}

// Probe implements recovery.Prober.
func (noPeers) Probe(_ context.Context, addrs []string) []recovery.Answer {
	return make([]recovery.Answer, len(addrs))
}
