// Package volume backs up and restores the local data of services. It runs on a manager, which reads
// the inventory, asks each node to do the file work (see package node), and keeps the signed index.
//
// The prefix of a file names its job:
//
//	backup     plans a run, sends its jobs to the nodes, signs the records, and applies the retention
//	restore    plans and runs the restore of a service in a running swarm
//	recovery   restores data and images as a step of a recovery
//	move       stops the writers and makes the last backups, before the swarm moves to new hosts
//	drill      verifies backups, and restores them into a sandbox
//	policy     changes the policy, and reports the effects of the change
//
// A manualRestore, a recoveryRun or a Trial chooses what to restore. A preparation then checks that and changes nothing, and
// an execution stops the services and replaces their data. They use these terms:
//
//	home       a node on which a service has data or waits for it, with that data (workload.Home)
//	step       the restore of one home
//	place      the files that a mount stands for, whatever its name is (workload.Place)
//	delegated  a mount that another step restores, because both have the same place
//	dependent  a home without a step, whose tasks must wait because they use the place of one
//	promise    a restore in the confirmed plan of a recovery, which the run must make or account for
package volume

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/cluster/rpc"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/inventory"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/find"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// manager is the part of engine.Client that is needed beside recovery.ServiceEditor.
type manager interface {
	Hold(ctx context.Context, serviceID string) (h workload.Hold, held bool, err error)
	EditPolicy(ctx context.Context, edit func(*workload.Policy) error) (changed bool, err error)
}

// swarm is a running swarm, and the ways to its nodes. Only call is safe for concurrent use.
type swarm struct {
	host    *host.Host
	editor  recovery.ServiceEditor
	manager manager
	self    engine.Status
	// send takes and returns the JSON of package node.
	send func(ctx context.Context, n workload.Node, request []byte, onStep func(string)) ([]byte, error)
	// agentRuns reports whether the agent of a node proves its identity. It is set by connect.
	agentRuns func(ctx context.Context, n workload.Node) bool
	// logins are the docker hosts of the nodes that this process reaches as root, by node ID. The
	// other nodes are reached through their agents.
	logins map[string]string

	cache volumes.Cache

	// showsCommandOutput means that the operator gets the error output of commands.
	showsCommandOutput bool

	// now is the time by which other timelines are judged.
	now func() time.Time

	// included, if set, replaces the included data of the policy.
	included []string

	// refreshed is when nodes, runs, machines and inventory were read.
	refreshed time.Time
	nodes     []workload.Node
	runs      workload.RunLog
	machines  workload.Machines
	// inventory knows no backups until readBackups has set index and newest.
	inventory *inventory.Inventory
	index     *volumes.Index
	newest    []*volumes.Backup
	// listed is what noteLosses has compared.
	listed []workload.RecordListing
	// toRemove are the backups that this command has begun to remove.
	toRemove []*volumes.Backup
}

func openSwarm(ctx context.Context, h *host.Host) (*swarm, error) {
	s, err := connect(ctx, h)
	if err != nil {
		return nil, err
	}
	return s, s.refresh(ctx)
}

// connect returns a swarm without nodes and inventory.
func connect(ctx context.Context, h *host.Host) (*swarm, error) {
	client, err := h.Engine()
	if err != nil {
		return nil, err
	}
	s := &swarm{host: h, editor: engine.Daemon{Client: client}, manager: client, logins: map[string]string{}, showsCommandOutput: true, now: time.Now}
	s.cache = health.RecordCache(h)
	if s.self, err = client.Status(ctx); err != nil {
		return nil, err
	}
	s.addLogin(s.self.NodeID, client)
	identity := sync.OnceValues(func() (*rpc.Identity, error) { return s.loadIdentity(ctx, client) })
	s.send = func(ctx context.Context, n workload.Node, request []byte, onStep func(string)) ([]byte, error) {
		if url, ok := s.logins[n.ID]; ok {
			return callAsRoot(ctx, h, url, request, onStep)
		}
		id, err := identity()
		if err != nil {
			return nil, err
		}
		return s.callAgent(ctx, id, n, request, onStep)
	}
	s.agentRuns = func(ctx context.Context, n workload.Node) bool {
		id, err := identity()
		return err == nil && rpc.Runs(ctx, id, s.agentOf(n))
	}
	return s, nil
}

func (s *swarm) refresh(ctx context.Context) error {
	s.refreshed = time.Now()
	w, err := s.editor.Workloads(ctx)
	s.runs = w.Policy.Runs.Log
	s.machines = w.Policy.Runs.Machines
	if s.included != nil {
		w.Policy = workload.Policy{Include: s.included}
	}
	s.nodes, s.inventory = w.Nodes, inventory.New(workload.New(w), s.newest)
	return err
}

// readBackups adds the newest backups that had finished by a time to the inventory.
func (s *swarm) readBackups(ctx context.Context, by time.Time) (err error) {
	s.inventory, s.index, s.newest, err = readInventory(ctx, s.inventory.Model, by, s.readOwnIndex)
	return err
}

func (s *swarm) reportWarnings() {
	if s.index == nil {
		return
	}
	for _, text := range slices.Concat(s.index.Warnings, s.index.Notes) {
		s.host.Noticef("warning: %s", text)
	}
}

func (s *swarm) addLogin(nodeID string, c *engine.Client) {
	if c.IsLocal() || strings.HasPrefix(c.Host(), "ssh://") {
		s.logins[nodeID] = c.Host()
	}
}

func (s *swarm) loadIdentity(ctx context.Context, client *engine.Client) (*rpc.Identity, error) {
	dir, err := s.host.SwarmDir(ctx)
	if err != nil {
		return nil, err
	}
	key := sync.OnceValues(func() (unlock.Key, error) {
		text, err := client.UnlockKey(ctx)
		if text == "" || err != nil {
			return unlock.Key{}, err
		}
		return unlock.ParseKey(text)
	})
	return rpc.SwarmIdentity(ctx, client, rpc.IdentityOptions{Dir: dir, Key: key})
}

func (s *swarm) node(id string) (workload.Node, bool) {
	return find.First(s.nodes, func(n workload.Node) bool { return n.ID == id })
}

func (s *swarm) service(name string) (*inventory.Service, error) {
	if found := s.inventory.Service(name); found != nil {
		return found, nil
	}

	var withData []workload.Service
	for _, one := range s.inventory.Services {
		withData = append(withData, one.Service)
	}
	return nil, host.UnknownService(host.Usagef("the swarm has no service %q with a local volume or a bind mount", name), name, withData)
}

// ErrNoAgent means that a node was asked through its agent, which did not answer.
var ErrNoAgent = errors.New("its agent is unreachable")

// call carries out a request on a node.
func (s *swarm) call(ctx context.Context, n workload.Node, r node.Request, onStep func(string)) (node.Result, error) {
	request, err := json.Marshal(r)
	if err != nil {
		return node.Result{}, err
	}
	answer, err := s.send(ctx, n, request, onStep)
	if err != nil {
		return node.Result{}, err
	}
	result, err := node.ParseResult(answer)
	if result.CommandOutput != "" && s.showsCommandOutput {
		s.host.Confide("the error output of "+s.describeCommand(r)+" on "+n.Name(), result.CommandOutput)
	}
	return result, err
}

func (s *swarm) describeCommand(r node.Request) string {
	kind := "the dump command"
	if r.Op == node.Load {
		kind = "the restore command"
	}
	if service, found := find.First(s.inventory.Model.Services(), func(one workload.Service) bool { return one.ID == r.ServiceID }); found {
		return kind + " of service " + service.Name
	}
	return kind
}

// callAsRoot sends a request to this host, or to the host of an ssh:// URL.
func callAsRoot(ctx context.Context, h *host.Host, dockerHost string, request []byte, onStep func(string)) (result []byte, err error) {
	run := func(cmd *exec.Cmd) (err error) {
		result, err = node.Call(ctx, cmd, request, onStep)
		return err
	}
	if strings.HasPrefix(dockerHost, "ssh://") {
		err = engine.RunSwarmdr(ctx, dockerHost, run, "volume", "node")
		return result, err
	}
	self, err := os.Executable()
	if err == nil {
		err = run(exec.CommandContext(ctx, self, node.Arguments(h, "--host", dockerHost)...))
	}
	return result, err
}

func (s *swarm) agentOf(n workload.Node) rpc.Peer {
	// A manager may connect to itself through loopback, which the swarm then shows as its address.
	addr, _, _ := net.SplitHostPort(s.self.Remotes[n.ID])
	_, port, _ := net.SplitHostPort(s.host.Config.Agent.Listen)
	return rpc.Peer{NodeID: n.ID, Hostname: n.Hostname, Addr: net.JoinHostPort(cmp.Or(addr, n.Addr), cmp.Or(port, rpc.DefaultPort))}
}

func (s *swarm) callAgent(ctx context.Context, identity *rpc.Identity, n workload.Node, request []byte, onStep func(string)) ([]byte, error) {
	peer := s.agentOf(n)
	result, err := rpc.CallVolumes(ctx, identity, peer, request, onStep)
	if diagnosis := rpc.Diagnosis(err); diagnosis != nil {
		return nil, fmt.Errorf("%w: %w", ErrNoAgent, diagnosis)
	}
	if errors.Is(err, rpc.ErrNoAgent) {
		return nil, fmt.Errorf("%w at %s", ErrNoAgent, peer.Addr)
	}
	return result, err
}

// isService reports whether the swarm has a service with this name or ID, even one without data.
func (s *swarm) isService(name string) bool {
	return slices.ContainsFunc(s.inventory.Model.Services(), func(one workload.Service) bool { return one.Name == name || one.ID == name })
}

// stepsOf returns a function that reports the steps for one service on one node.
func stepsOf(progress func(string), service, hostname string) func(string) {
	return func(text string) { progress(fmt.Sprintf("%s on %s: %s", service, hostname, text)) }
}

// itemOf returns the service's data on the node of home, or nil.
func itemOf(s *inventory.Service, home workload.Home) *inventory.Item {
	it, _ := find.First(s.Items, func(it *inventory.Item) bool { return it.NodeID == home.NodeID })
	return it
}
