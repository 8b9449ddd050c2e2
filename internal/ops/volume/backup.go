package volume

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// maxNodes is how many nodes make a backup at the same time.
const maxNodes = 4

// BackupOptions define a run of BackUp.
type BackupOptions struct {
	// Services are names. The default is every service with labels for backups.
	Services []string
	// AllowShrink lets the retention remove more than half of the backups of a service on a node.
	AllowShrink bool
	// Progress is required, and is called concurrently.
	Progress func(string)
}

// Outcome is the result for one service on one node.
type Outcome struct {
	Service  string `json:"service"`
	Hostname string `json:"hostname,omitempty"`
	// Backup is nil unless a store has a new backup. Stores are the URLs of those that have.
	Backup *volumes.Backup `json:"backup,omitempty"`
	Stores []string        `json:"stores,omitempty"`
	// Expired counts the backups that the retention has removed.
	Expired int `json:"expired"`
	// Error describes what has failed. Even with an error, there may be a Backup that lacks some mounts.
	Error string `json:"error,omitempty"`

	service workload.DataService
	home    workload.Home
	err     error
}

// backupRun is one run of BackUp.
type backupRun struct {
	BackupOptions
	*swarm
	stores     []snapshot.Store
	recipients []string
	signingKey string
}

// BackUp backs up the data of services on all their nodes, and then applies the retention. It
// continues after a failure, and returns an error unless every outcome is complete.
func BackUp(ctx context.Context, h *host.Host, o BackupOptions) ([]*Outcome, error) {
	s, err := openSwarm(ctx, h)
	if err != nil {
		return nil, err
	}
	r := &backupRun{BackupOptions: o, swarm: s}
	outcomes, err := r.plan()
	if err != nil || len(outcomes) == 0 {
		return outcomes, err
	}
	if err := r.open(ctx); err != nil {
		return nil, err
	}
	byNode := map[string][]*Outcome{}
	for _, one := range outcomes {
		if one.err == nil {
			byNode[one.home.NodeID] = append(byNode[one.home.NodeID], one)
		}
	}
	var g errgroup.Group
	g.SetLimit(maxNodes)
	for _, list := range byNode {
		g.Go(func() error {
			for _, one := range list {
				one.err = r.backUp(ctx, one)
			}
			return nil
		})
	}
	_ = g.Wait() // each outcome has its own error
	failed := []error{r.expire(ctx, outcomes)}
	for _, one := range outcomes {
		if one.err != nil {
			one.Error = one.err.Error()
			failed = append(failed, fmt.Errorf("back up %s: %w", describe(one.Service, one.Hostname), one.err))
		}
	}
	return outcomes, errors.Join(failed...)
}

func describe(service, hostname string) string {
	if hostname == "" {
		return "service " + service
	}
	return "service " + service + " on " + hostname
}

func (r *backupRun) plan() (all []*Outcome, err error) {
	for _, name := range r.Services {
		if s, err := r.service(name); err != nil {
			return nil, err
		} else if s.Policy == nil && s.Err == nil {
			return nil, host.Usagef("service %s requests no backup: run `docker service update --label-add %s=true %[1]s`", s.Name, workload.BackupLabel)
		}
	}
	all = []*Outcome{}
	for _, s := range r.services {
		switch named := slices.Contains(r.Services, s.Name) || slices.Contains(r.Services, s.ID); {
		case len(r.Services) > 0 && !named:
		case s.Err != nil:
			all = append(all, &Outcome{Service: s.Name, err: s.Err})
		case s.Policy == nil:
		case len(s.Homes) == 0 && named:
			all = append(all, &Outcome{Service: s.Name, err: errors.New("the service has no task, so the node with its data is unknown")})
		default:
			for _, home := range s.Homes {
				all = append(all, &Outcome{Service: s.Name, Hostname: home.Hostname, service: s, home: home})
			}
		}
	}
	return all, nil
}

func (r *backupRun) open(ctx context.Context) error {
	recipients, err := new(host.Recipients).Parse(r.host.Config, "")
	if err != nil {
		return err
	}
	if r.signingKey, err = r.host.Signer(); err != nil {
		return err
	}
	r.recipients = recipients.Names()
	r.stores, err = r.host.Stores()
	host.DetectFeatures(ctx, r.stores)
	return err
}

// checkComplete refuses data that is missing or half restored, which must not become the newest backup.
func (r *backupRun) checkComplete(ctx context.Context, one *Outcome) error {
	hold, _, err := r.daemon.Client.Hold(ctx, one.service.ID)
	if err == nil && (one.home.Awaited || hold.IsRestoring(one.home.NodeID)) {
		return errors.New("the service is waiting for its data on that node")
	}
	return err
}

func (r *backupRun) backUp(ctx context.Context, one *Outcome) error {
	if err := r.checkComplete(ctx, one); err != nil {
		return err
	}
	n, _ := r.node(one.home.NodeID)
	if !n.Ready {
		return errors.New("the node is down")
	}
	policy := one.service.Policy
	request := node.Request{
		Op: node.Backup, ServiceID: one.service.ID, Method: policy.Method, Command: policy.Dump, Timeout: policy.MaxPause,
		Cluster: r.self.ClusterID, Hostname: n.Name(), Recipients: r.recipients,
	}
	for _, d := range policy.Choose(one.home.Data) {
		request.Mounts = append(request.Mounts, node.Mount{Part: volumes.Part{Data: d}})
	}
	started := time.Now().UTC()
	result, err := r.call(ctx, n, request, stepsOf(r.Progress, one.Service, one.Hostname))
	if err != nil {
		return err
	}
	if err := cmp.Or(checkResult(request, result), r.checkComplete(ctx, one)); err != nil {
		return err
	}
	b := volumes.Backup{
		Cluster: r.self.ClusterID, Service: one.Service, NodeID: n.ID, Hostname: n.Name(), Started: started, Finished: time.Now().UTC(),
		Method: policy.Method, Repository: result.Repository, Key: result.Key,
	}
	for _, text := range result.Problems {
		err = errors.Join(err, errors.New(text))
	}
	return errors.Join(err, r.record(ctx, one, b, result.Copies))
}

// checkResult keeps a node from having its manager sign for other data than was requested.
func checkResult(request node.Request, result node.Result) error {
	ok := volumes.IsRepositoryOf(result.Repository, request.Cluster, request.Hostname)
	for _, c := range result.Copies {
		ok = ok && len(c.Parts) > 0 && (c.Dump != "") == (request.Method == workload.Dump)
		for _, p := range c.Parts {
			ok = ok && slices.ContainsFunc(request.Mounts, func(m node.Mount) bool { return m.Data == p.Data })
		}
	}
	if !ok || len(result.Copies) == 0 {
		return errors.New("the node reported a backup that was not requested")
	}
	return nil
}

// record signs the copy that each store has. A directory may be on this manager alone, so it is
// no error that it lacks the copy of another node, if a store has one.
func (r *backupRun) record(ctx context.Context, one *Outcome, b volumes.Backup, copies []volumes.Contents) (failed error) {
	var absent error
	for i, store := range r.stores {
		var err error
		for _, c := range copies {
			stored := b
			stored.Contents = c
			if err = volumes.Put(ctx, store, &stored, r.signingKey); err == nil {
				one.Backup, one.Stores = cmp.Or(one.Backup, &stored), append(one.Stores, store.URL())
			}
			if !errors.Is(err, volumes.ErrNotStored) {
				break
			}
		}
		if errors.Is(err, volumes.ErrNotStored) && !r.host.StoreConfigs()[i].IsBucket() {
			absent = errors.Join(absent, err)
		} else {
			failed = errors.Join(failed, err)
		}
	}
	if one.Backup == nil {
		return errors.Join(failed, absent)
	}
	return failed
}
