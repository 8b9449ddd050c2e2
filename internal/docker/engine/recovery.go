package engine

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"strings"
	"syscall"
	"time"

	"github.com/moby/moby/api/types/swarm"

	"github.com/swarmdr/swarmdr/internal/docker/probe"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// recoveryCallTimeout bounds a recovery's calls. Without a quorum dockerd takes 20 s, or forever.
const recoveryCallTimeout = 8 * time.Second

// Daemon adapts a Client to the interfaces of package recovery.
type Daemon struct{ Client *Client }

var (
	_ recovery.Survivor     = Daemon{}
	_ recovery.SlowStatuser = Daemon{}
)

// Status implements recovery.Daemon.
func (d Daemon) Status(ctx context.Context) (recovery.Status, error) {
	if err := d.Client.login(ctx); err != nil {
		return recovery.Status{}, asTimeout(err)
	}
	ctx, cancel := context.WithTimeout(ctx, recoveryCallTimeout)
	defer cancel()
	return d.PatientStatus(ctx)
}

// PatientStatus implements recovery.SlowStatuser.
func (d Daemon) PatientStatus(ctx context.Context) (recovery.Status, error) {
	st, err := d.Client.Status(ctx)
	return recovery.Status{
		Hostname: st.Hostname, Engine: st.Version, State: string(st.State), NodeID: st.NodeID,
		ClusterID: st.ClusterID, Addr: st.NodeAddr, Control: st.ControlAvailable, Error: st.Error, DataRoot: st.DataRoot,
		PortHeld: errors.Is(classifyMessage(st.Error), recovery.ErrPortHeld),
	}, asTimeout(err)
}

func asTimeout(err error) error {
	if errors.Is(err, context.DeadlineExceeded) {
		return fmt.Errorf("%w: %w", recovery.ErrTimeout, err)
	}
	return err
}

// OwnDaemon is the local dockerd. It counts as stopped if nothing listens on its unix socket.
type OwnDaemon struct{ Daemon }

// Status implements recovery.Daemon.
func (d OwnDaemon) Status(ctx context.Context) (recovery.Status, error) {
	st, err := d.Daemon.Status(ctx)
	if errors.Is(err, ErrUnavailable) && d.Client.closed(ctx) {
		err = fmt.Errorf("%w: %w", recovery.ErrStopped, err)
	}
	return st, err
}

// closed reports whether the local socket is missing, refuses connections or has no dockerd behind
// it. The API client's errors do not show that.
func (c *Client) closed(ctx context.Context) bool {
	if !c.IsLocal() {
		return false
	}
	conn, err := c.dialLocal(ctx)
	if err == nil {
		_ = conn.Close() // nothing was sent
		return false
	}
	return errors.As(err, new(stoppedError)) || errors.Is(err, syscall.ECONNREFUSED) || errors.Is(err, syscall.ENOENT)
}

// IsLocal reports whether the client connects to a unix socket.
func (c *Client) IsLocal() bool { return strings.HasPrefix(c.Host(), "unix://") }

// Nodes implements recovery.Daemon.
func (d Daemon) Nodes(ctx context.Context) ([]recovery.Node, error) {
	if err := d.Client.login(ctx); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, recoveryCallTimeout)
	defer cancel()
	list, err := d.Client.nodes(ctx)
	if err != nil {
		return nil, err
	}
	var nodes []recovery.Node
	for _, n := range list {
		m := nodeOf(n)
		nodes = append(nodes, recovery.Node{
			ID: n.ID, Hostname: m.Hostname, Addr: m.Addr, Host: n.Status.Addr, Manager: n.Spec.Role == swarm.NodeRoleManager,
			Voter: n.ManagerStatus != nil, Reachable: m.Reachability == string(swarm.ReachabilityReachable), Leader: m.Leader,
			Free:  n.Status.State == swarm.NodeStateReady && n.Spec.Availability == swarm.NodeAvailabilityActive,
			Ready: n.Status.State == swarm.NodeStateReady, Down: n.Status.State == swarm.NodeStateDown,
			Availability: m.Availability, Labels: n.Spec.Labels, Engine: n.Description.Engine.EngineVersion,
		})
	}
	return nodes, nil
}

// Join implements recovery.Daemon. It returns nil if the join continues in the
// background: the caller waits for the node.
func (d Daemon) Join(ctx context.Context, j recovery.Join) error {
	if err := d.Client.stopLeftTasks(ctx); err != nil {
		return err
	}
	err := d.Client.Join(ctx, JoinOptions{
		Remotes: []string{j.Remote}, Token: NewSecret(j.Token),
		AdvertiseAddr: j.Advertise, ListenAddr: cmp.Or(j.Listen, listenFor(j.Advertise)), DataPathAddr: j.DataPath,
		Availability: j.Availability,
	})
	if errors.Is(err, ErrJoinPending) {
		return nil
	}
	return err
}

// listenFor returns the wildcard address with the advertised port, or "" without a port.
func listenFor(advertise string) string {
	host, port, err := net.SplitHostPort(advertise)
	if err != nil {
		return ""
	}
	if strings.Contains(host, ":") {
		return net.JoinHostPort("::", port) // 0.0.0.0 does not accept IPv6
	}
	return net.JoinHostPort("0.0.0.0", port)
}

// Leave implements recovery.Daemon.
func (d Daemon) Leave(ctx context.Context) error { return d.Client.LeaveForce(ctx) }

// Unlock implements recovery.Survivor.
func (d Daemon) Unlock(ctx context.Context, key unlock.Key) error {
	err := d.Client.Unlock(ctx, key.Reveal())
	if errors.Is(err, ErrUnlockHangs) {
		err = fmt.Errorf("%w: %w", recovery.ErrUnlocking, err)
	}
	return err
}

// ForceNewCluster implements recovery.Survivor.
func (d Daemon) ForceNewCluster(ctx context.Context, r recovery.ForceRequest) error {
	_, err := d.Client.ForceNewCluster(ctx, ForceNewClusterOptions{
		AdvertiseAddr: r.Advertise, ListenAddr: cmp.Or(r.Listen, listenFor(r.Advertise)), DataPathAddr: r.DataPath,
		AutoLock: r.Autolock, ForceRotate: r.ForceRotate, Timeout: r.Limit,
	})
	return err
}

// ManagerToken implements recovery.Survivor.
func (d Daemon) ManagerToken(ctx context.Context) (string, error) {
	tokens, err := d.Client.JoinTokens(ctx)
	return tokens.Manager.Reveal(), err
}

// WorkerToken implements recovery.WorkerJoiner.
func (d Daemon) WorkerToken(ctx context.Context) (string, error) {
	tokens, err := d.Client.JoinTokens(ctx)
	return tokens.Worker.Reveal(), err
}

// UnlockKey implements recovery.Survivor.
func (d Daemon) UnlockKey(ctx context.Context) (unlock.Key, error) {
	text, err := d.Client.UnlockKey(ctx)
	if err != nil || text == "" {
		return unlock.Key{}, err
	}
	return unlock.ParseKey(text)
}

// Objects implements recovery.Survivor.
func (d Daemon) Objects(ctx context.Context) (map[string]recovery.Versions, error) {
	inv, err := d.Client.Inventory(ctx)
	return map[string]recovery.Versions{
		"nodes": inv.Nodes, "services": inv.Services, "networks": inv.Networks,
		"secrets": inv.Secrets, "configs": inv.Configs,
	}, err
}

// Demote implements recovery.Survivor.
func (d Daemon) Demote(ctx context.Context, id string) error {
	return d.Client.SetRole(ctx, id, string(swarm.NodeRoleWorker))
}

// RemoveNode implements recovery.Survivor.
func (d Daemon) RemoveNode(ctx context.Context, id string) error {
	return d.Client.RemoveNode(ctx, id, true)
}

// DressNode implements recovery.Survivor.
func (d Daemon) DressNode(ctx context.Context, id string, labels map[string]string, availability string) error {
	return d.Client.UpdateNode(ctx, id, func(spec *swarm.NodeSpec) {
		// The data labels of held services describe one disk, so they never come from another node.
		isDataLabel := func(key, _ string) bool { return strings.HasPrefix(key, workload.DataLabelPrefix) }
		merged := maps.Collect(maps.All(labels))
		maps.DeleteFunc(merged, isDataLabel)
		for key, value := range spec.Labels {
			if isDataLabel(key, value) {
				merged[key] = value
			}
		}
		spec.Labels, spec.Availability = merged, swarm.NodeAvailability(availability)
	})
}

// Prober implements recovery.Prober over the managers' own ports.
type Prober struct{ Timeout time.Duration }

// Probe implements recovery.Prober.
func (p Prober) Probe(ctx context.Context, addrs []string) []recovery.Answer {
	all := make([]recovery.Answer, len(addrs))
	for i, r := range probe.Peers(ctx, addrs, p.Timeout) {
		if a := r.Answer; r.Err == nil {
			all[i] = recovery.Answer{NodeID: a.NodeID, ClusterID: a.ClusterID, Role: a.Role, NotBefore: a.NotBefore, NotAfter: a.NotAfter}
		}
	}
	return all
}
