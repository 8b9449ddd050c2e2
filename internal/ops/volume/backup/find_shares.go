package backup

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/inventory"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
)

// noteShares stores in the swarm which data is on shares. It reports whether that has changed the inventory.
func (r *backupRun) noteShares(ctx context.Context, surveys map[string]*survey) bool {
	policy := r.Inventory.Model.Policy()
	known := policy.Runs.Shared
	found := r.findShares(ctx, surveys)
	if len(known)+len(found) == 0 {
		return false
	}
	_, err := r.Manager.EditPolicy(ctx, func(p *workload.Policy) error {
		p.Runs.NoteShared(slices.Concat(known, p.Runs.Shared, found)...)
		p.Runs.Shared = slices.DeleteFunc(p.Runs.Shared, func(note workload.SharedData) bool {
			return !slices.ContainsFunc(r.Inventory.Services, func(s *inventory.Service) bool { return s.MountOf(note.Data).Source != "" })
		})
		return nil
	})
	if err != nil {
		r.Host.Noticef("warning: the swarm has not recorded which data is on shared storage: %v", err)
	}
	policy.Runs.NoteShared(found...)
	if slices.Equal(known, policy.Runs.Shared) {
		return false
	}
	r.Inventory = inventory.New(r.Inventory.Model.WithPolicy(policy), r.Newest)
	return true
}

// findShares believes only the nodes on which a task uses the data. Data does not become shared while another such node
// has files of its own under that name.
func (r *backupRun) findShares(ctx context.Context, surveys map[string]*survey) (all []workload.SharedData) {
	localOn := map[workload.Data][]string{}
	declared := map[workload.Data][]*inventory.Service{}
	for _, s := range r.Inventory.Services {
		for _, it := range s.Items {
			for _, d := range it.InUse {
				f := cmp.Or(surveys[it.NodeID], &survey{}).find(d)
				known := r.Inventory.Model.ShareOf(s.Service, d)
				switch {
				case s.MountOf(d).IsShareVolume():
				case f.Declared && known != "" && known != f.Share: // it is the file system below a bare mount point
				case f.Share != "":
					all = append(all, shareNote(f, known))
					if f.Declared {
						declared[d] = append(declared[d], s)
					}
				case known == "" && f.Err() == nil && !f.Empty:
					localOn[d] = append(localOn[d], it.NodeID)
				}
			}
		}
	}
	differs := map[workload.Data]bool{}
	for d, users := range declared {
		differs[d] = r.differsBetweenNodes(ctx, d, users)
	}
	for i, note := range all {
		if differs[note.Data] || slices.ContainsFunc(localOn[note.Data], func(id string) bool { return !r.exports(ctx, id, note.Data) }) {
			all[i] = workload.SharedData{Data: note.Data}
		}
	}
	return all
}

// shareNote takes the name that the swarm has for the share, or "".
func shareNote(f node.Found, known string) workload.SharedData {
	note := workload.SharedData{Data: f.Data, Share: cmp.Or(f.Share, known), Server: f.Server, Export: f.Export}
	if f.OnHost && f.Path != f.Source {
		note.Path = f.Path
	}
	return note
}

// differsBetweenNodes checks the operator's claim that a file system is shared. It asks each node on which the services may
// run, because after a failover it would be too late.
func (r *backupRun) differsBetweenNodes(ctx context.Context, d workload.Data, users []*inventory.Service) bool {
	m := node.Mount{Part: volumes.Part{Data: d}, ChosenShare: true, Options: users[0].MountOf(d).Options}
	found := make([]node.Found, len(r.Nodes))
	var wg sync.WaitGroup
	for i, n := range r.Nodes {
		if n.Ready && slices.ContainsFunc(users, func(s *inventory.Service) bool { return r.Inventory.MaySupply(s, n) }) {
			wg.Go(func() { found[i] = r.surveyOne(ctx, n, m) })
		}
	}
	wg.Wait()
	first := slices.IndexFunc(found, func(f node.Found) bool { return f.Declared })
	other := slices.IndexFunc(found, func(f node.Found) bool { return f.Declared && f.Shared != found[first].Shared })
	if other >= 0 {
		r.Progress(fmt.Sprintf("warning: %s is backed up as local data, because %s and %s do not see the same directory there", d, r.Nodes[first].Name(), r.Nodes[other].Name()))
	}
	// Data that has differed stays local while the node with the other disk cannot be asked.
	hasDiffered := slices.Contains(r.Inventory.Model.Policy().Runs.Shared, workload.SharedData{Data: d})
	return other >= 0 || (hasDiffered && !r.hasAllAnswers(found, users))
}

// hasAllAnswers reports whether each node with a backup of the services has described its share. found is in the order of the nodes.
func (r *backupRun) hasAllAnswers(found []node.Found, users []*inventory.Service) bool {
	for _, s := range users {
		for _, b := range r.Inventory.Newest(s.Name) {
			if i := slices.IndexFunc(r.Nodes, func(n workload.Node) bool { return n.ID == b.NodeID }); i < 0 || !found[i].Declared {
				return false
			}
		}
	}
	return true
}

// dropUnconfirmed makes the declared shares count as local disks, unless noteShares has confirmed them.
func (r *backupRun) dropUnconfirmed(surveys map[string]*survey) {
	notes := r.Inventory.Model.Policy().Runs.Shared
	for _, v := range surveys {
		for i, f := range v.Found {
			confirms := func(note workload.SharedData) bool { return note.Data == f.Data && note.Share == f.Share }
			if f.Declared && !slices.ContainsFunc(notes, confirms) {
				v.Found[i].Share = ""
				v.Found[i].Shared = ""
			}
		}
	}
}

// exports reports whether a node with local files is their server. It says so only if it is asked for shared data.
func (r *backupRun) exports(ctx context.Context, nodeID string, d workload.Data) bool {
	n, _ := r.Node(nodeID)
	f := r.surveyOne(ctx, n, node.Mount{Part: volumes.Part{Data: d, Shared: true}})
	return f.Share != "" && !f.Declared
}

// surveyOne returns no share for a node that does not answer.
func (r *backupRun) surveyOne(ctx context.Context, n workload.Node, m node.Mount) node.Found {
	ctx, cancel := context.WithTimeout(ctx, surveyTimeout)
	defer cancel()
	var v survey
	v.Result, v.err = r.Call(ctx, n, node.Request{Op: node.Survey, Mounts: []node.Mount{m}}, func(string) {})
	return v.find(m.Data)
}

// isAmbiguous reports whether the nodes have mounted different sources under the name of shared data. A run for some
// services does not ask all these nodes.
func (r *backupRun) isAmbiguous(s *inventory.Service, f node.Found, surveys map[string]*survey) bool {
	if f.Shared == "" || f.Declared {
		return false
	}
	for _, v := range surveys {
		if other := v.find(f.Data); other.Shared != "" && other.Shared != f.Shared && other.Err() == nil {
			return true
		}
	}
	last, _ := s.SharedBackup(f.Data).Part(f.Data)
	return last.Ambiguous && len(r.Services) > 0
}
