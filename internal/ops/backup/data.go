package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

// ErrDataMove means that a manager was not stopped, because one of its tasks could start on a
// node without its data, or because the services could not be checked.
var ErrDataMove = errors.New("a cold backup could separate a service from its data")

// DataPolicy specifies what a cold backup does if it could separate a service from its data. By
// default it fails with ErrDataMove.
type DataPolicy struct {
	// HotFallback takes a hot backup instead. It also applies if dockerd would not start again.
	HotFallback bool
	// AllowDataMove stops the manager anyway. It overrides HotFallback.
	AllowDataMove bool
}

// Decision is the result of checking the services before a cold backup.
type Decision struct {
	// HotReason explains why a hot backup is taken instead. It is empty for a cold backup.
	HotReason string `json:"hot_reason,omitempty"`
	// Impact is what a stop of the manager does, or would have done, to the services.
	Impact workload.Impact `json:"impact,omitzero"`

	acceptedRisk string // the risk that AllowDataMove overrode
}

// services is the state of the swarm, or why it could not be read.
type services struct {
	swarm workload.Swarm
	err   error
}

// readServices fails only if ctx is done.
func readServices(ctx context.Context, s Swarm) (services, error) {
	swarm, err := s.Workloads(ctx)
	return services{swarm, err}, context.Cause(ctx)
}

// ifStopped returns the impact of a stop, and its risk for data, which is empty if there is none.
func (s services) ifStopped(nodeID string) (impact workload.Impact, risk string) {
	if s.err != nil {
		return impact, "the services cannot be checked: " + s.err.Error()
	}
	// A leader that was restarted may list no objects until the next election.
	if !slices.ContainsFunc(s.swarm.Nodes, func(n workload.Node) bool { return n.ID == nodeID }) {
		return impact, "the services cannot be checked: the swarm does not list node " + nodeID
	}
	impact = workload.New(s.swarm).If(workload.Stop(nodeID))
	return impact, workload.Impact{Separated: impact.Separated}.String()
}

// decide reports whether a manager may be stopped. Services that only wait for it do not prevent the
// stop.
func (p DataPolicy) decide(s services, nodeID, hostname string) (Decision, error) {
	impact, risk := s.ifStopped(nodeID)
	d := Decision{Impact: impact}
	switch {
	case risk == "":
	case p.AllowDataMove:
		d.acceptedRisk = risk
	case p.HotFallback:
		d.HotReason = risk
	default:
		return d, fmt.Errorf("back up %s: %w: %s", hostname, ErrDataMove, risk)
	}
	return d, nil
}

// check calls decide with the current state of the swarm.
func (p DataPolicy) check(ctx context.Context, swarm Swarm, nodeID, hostname string) (Decision, error) {
	s, err := readServices(ctx, swarm)
	if err != nil {
		return Decision{}, err
	}
	return p.decide(s, nodeID, hostname)
}

// warn reports the consequences of the decision.
func (d Decision) warn(hostname string, warn func(string)) {
	if d.HotReason != "" {
		warn(fmt.Sprintf("taking a hot backup of %s, because %v: %s", hostname, ErrDataMove, d.HotReason))
		return
	}
	if d.acceptedRisk != "" {
		warn(fmt.Sprintf("stopping dockerd on %s, although %s", hostname, d.acceptedRisk))
	}
	for _, a := range d.Impact.Stranded {
		tasks := "1 task of service " + a.Service + " cannot run on any other node and is"
		if a.Tasks > 1 {
			tasks = fmt.Sprintf("%d tasks of service %s cannot run on any other node and are", a.Tasks, a.Service)
		}
		warn(fmt.Sprintf("%s down until dockerd on %s has restarted", tasks, hostname))
	}
}
