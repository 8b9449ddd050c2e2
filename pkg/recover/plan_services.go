package recover

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/sys/find"
	"github.com/swarmdr/swarmdr/internal/sys/words"
	"github.com/swarmdr/swarmdr/pkg/recover/internal/swarmstate"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// ServicePlan is what a recovery does for the services. The token does not depend on which data is
// missing, so the operator can copy data to the hosts between the plan and the run.
type ServicePlan struct {
	// Guards are the services that are held until they run on the nodes that have their data.
	Guards []workload.Guard `json:"guards,omitempty"`
	// Stranded are the services whose constraints will match no node.
	Stranded []workload.Affected `json:"stranded,omitempty"`
	// Running counts the tasks that ran before, by service ID.
	Running map[string]int `json:"running"`
	// Nodes are the IDs of all nodes before the recovery. HasBackups means that some data or image has a backup.
	Nodes      []string `json:"nodes,omitempty"`
	HasBackups bool     `json:"has_backups,omitempty"`
	// GlobalNodes are the sorted IDs of the nodes that must run their global tasks again.
	GlobalNodes []string `json:"global_nodes,omitempty"`
	// Restores are the backups that the hosts get, unless they have the data by then.
	Restores []DataBackup `json:"restores,omitempty"`
	// Moved are the backups of services that Swarm has started elsewhere, without the data of a lost node. They may
	// have written new data, so the run only reports them.
	Moved []DataBackup `json:"moved,omitempty"`
	// Found is the data that the hosts have already, although they may not be the old ones.
	Found []FoundData `json:"found,omitempty"`
	// Audited is what an audit has made of that data. The run sets it when it begins.
	Audited workload.EarlyAudit `json:"audited,omitzero"`
	// Shares is the data on shares that is not known to be intact. The run looks again, and restores what is lost.
	Shares ShareChecks `json:"shares,omitempty"`
	// Images are the backups of images that the hosts load, unless they have an image with that name.
	Images []DataBackup `json:"images,omitempty"`
	// Renamings are the constraints that follow new host names, and Pinned has them unchanged, by service ID.
	Renamings []Renaming          `json:"renamings,omitempty"`
	Pinned    map[string][]string `json:"pinned,omitempty"`
	// Sharing describes what cannot share a host. It is zero unless a host takes the place of several nodes.
	Sharing workload.Sharing `json:"sharing,omitzero"`
	// Homes are the nodes that have the data of each service with labels for backups, by its name. A
	// journal omits them.
	Homes map[string][]workload.Home `json:"-"`
	// Model has the services and their tasks before the recovery. A journal omits it.
	Model *workload.Model `json:"-"`
}

// planServices adds the protection of the services to a plan that is otherwise complete.
func (p *Plan) planServices() {
	model := p.Evidence.services
	if why := p.Evidence.servicesErr; why != nil {
		p.Warnings = append(p.Warnings, fmt.Sprintf("the run cannot hold or check the services, so a task may start on an empty volume: %v", why))
	}
	if model == nil {
		return
	}
	promotions := p.promotions()
	grows := len(promotions)+len(p.Evidence.NewWorkers) > 0 || slices.ContainsFunc(p.Evidence.Managers, func(m Manager) bool { return m.NodeID == "" })
	disturbed := func(h workload.Home) bool { return p.disturbs(h.NodeID) }
	guards := slices.DeleteFunc(model.Guards(p.hasData, grows), func(g workload.Guard) bool {
		return !slices.ContainsFunc(g.Homes(), disturbed) || p.mayFailOver(g)
	})
	places := p.places()
	leaves := func(id string) bool { return p.removes(id) && places[id] == "" && p.successorOf(id) == "" }
	p.Services = &ServicePlan{
		Guards: guards, Stranded: model.Unmatched(slices.Concat(promotions, p.demotions(), p.departures())...).Stranded,
		Running:     model.RunningAfter(leaves, places),
		GlobalNodes: slices.DeleteFunc(model.GlobalNodes(), func(id string) bool { return !p.disturbs(id) || p.removes(id) }),
	}
	p.Services.Model = model
	p.Services.Nodes = model.NodeIDs()
	p.Services.Homes = map[string][]workload.Home{}
	for _, s := range model.DataServices() {
		if s.Requested() {
			p.Services.Homes[s.Name] = s.Homes
		}
		keepsRunning := model.HasService(s.Name) && !s.Job && !s.Finished
		for _, home := range s.Homes {
			if keepsRunning && p.successorOf(home.NodeID) != "" { // its tasks have been down since the host left
				p.Services.Running[s.ID] += home.Tasks
			}
		}
	}
	p.planSharing(model)
	p.planRenaming(model)
	if len(guards) > 0 {
		if p.serves() { // otherwise the holds are written into the copy of the log
			p.Steps = slices.Insert(p.Steps, 0, Step{Kind: StepHoldServices, Text: "hold the services with local data until their nodes are back"})
		}
		p.insertBeforeVerify(findDataStep)
	}
	p.planData()
	p.Steps = append(p.Steps, servicesStep)
	p.Warn(model.WarnUnguarded(disturbed)...)
	p.warnInactive(model)
}

// warnInactive warns of each host that takes the place of a drained or paused node, if a service needs that node.
func (p *Plan) warnInactive(model *workload.Model) {
	for _, n := range model.Nodes() {
		h, isMapped := p.HostOf(n.ID)
		keepsOwnAvailability := h.Member || h.Shares != nil
		if !n.IsInactive() || !isMapped || keepsOwnAvailability {
			continue
		}
		services := model.NeedingNode(n.ID)
		if len(services) == 0 {
			continue
		}

		state := "drained"
		if n.Availability == workload.Paused {
			state = "paused"
		}
		p.Warnings = append(p.Warnings, fmt.Sprintf("%s is %s, so %s will not start there. To activate it, run %s after the recovery.",
			n.Name(), state, words.ListSome(services, 5), workload.ActivateCommand(cmp.Or(h.Hostname, n.Name()))))
	}
}

// hasData reports whether a service may run on a node from the start. A node that the recovery
// leaves alone has its data: it still has its certificate, which is on the same disk.
func (p *Plan) hasData(home workload.Home) bool {
	if p.Evidence.swapsID(home.NodeID) || p.Evidence.Replaces(home.NodeID) { // the label must wait for the right node
		return false
	}
	if h, ok := find.First(p.Evidence.Hosts, func(h HostNeeds) bool { return h.NodeID == home.NodeID }); ok {
		host, isMapped := p.HostOf(home.NodeID)
		mayBeNew := (isMapped && !p.Evidence.hasOldDisk(host)) || p.successorOf(home.NodeID) != ""
		return h.hasData(home.Data) && !(mayBeNew && includesAny(h.Unchecked, home.Data))
	}
	return !home.Awaited && !p.removes(home.NodeID)
}

// removes reports whether a node leaves the swarm permanently.
func (p *Plan) removes(id string) bool {
	if p.serves() {
		return p.hasStep(StepRemoveNode, id)
	}
	return !p.Evidence.isNamed(id) && slices.ContainsFunc(p.Evidence.Peers, func(peer Peer) bool { return peer.NodeID == id && !peer.Alive })
}

// places returns the nodes that get a host for themselves alone, in the form of [workload.Model.RunningAfter].
//
// A member with another name is left out. It has its own global tasks, and a recovery does not repair those that did
// not run before.
func (p *Plan) places() map[string]string {
	ids := map[string]string{}
	for _, h := range p.Mapping {
		if h.NodeID == "" || h.Shares != nil {
			continue
		}
		switch {
		case !h.Member:
			ids[h.NodeID] = h.NodeID
		case h.Hostname == h.Name: // the replacement has joined by hand
			ids[h.NodeID] = p.Evidence.managerOf(h).Status.NodeID
		}
	}
	return ids
}

// disturbs reports whether the tasks of a node may be rescheduled. After a loss of the quorum that
// applies to workers too, if they are slow to find the managers.
func (p *Plan) disturbs(id string) bool {
	return !p.serves() || p.joins(id) || p.Evidence.Replaces(id) || p.successorOf(id) != "" || slices.Contains(p.promotedIDs(), id)
}

// successorOf returns the ID of the node that gets the labels of a removed node, if any.
func (p *Plan) successorOf(id string) string {
	if !p.serves() || !p.removes(id) {
		return ""
	}
	n, _ := p.Evidence.Serving.node(id)
	return rejoinedAs(p.Evidence.Serving.Nodes, n).ID
}

func (p *Plan) hasStep(kind StepKind, target string) bool {
	return slices.ContainsFunc(p.Steps, func(s Step) bool { return s.Kind == kind && s.Target == target })
}

func (p *Plan) promotedIDs() (ids []string) {
	for _, name := range p.promoted() {
		if !p.serves() {
			ids = append(ids, p.Evidence.worker(name).NodeID)
			continue
		}
		for _, n := range p.Evidence.Serving.nodesNamed(name) {
			ids = append(ids, n.ID)
		}
	}
	return ids
}

func (p *Plan) promotions() (changes []workload.Change) {
	for _, id := range p.promotedIDs() {
		changes = append(changes, workload.SetRole(id, true))
	}
	return changes
}

// departures are the nodes that are removed.
func (p *Plan) departures() (changes []workload.Change) {
	e := &p.Evidence
	for _, id := range e.services.NodeIDs() {
		if p.removes(id) && p.successorOf(id) == "" && !e.Replaces(id) && !e.swapsID(id) {
			changes = append(changes, workload.Remove(id))
		}
	}
	return changes
}

// repairs returns what the plan changes in the copy of the log.
func (p *Plan) repairs() swarmstate.Repairs {
	r := swarmstate.Repairs{Guards: p.guards(), Relabel: p.Evidence.relabeling()}
	// The ID does not follow from the token, because one plan can be run twice.
	r.Timeline = snapshot.Timeline{ID: snapshot.NewTimelineID(), Started: time.Now().UTC(), Cause: string(p.Situation)}
	if s := p.Evidence.Snapshot; s != nil {
		r.Timeline.Parent = s.Timeline
	}
	for _, h := range p.Evidence.Hosts {
		r.Restarted = append(r.Restarted, h.NodeID, p.Evidence.Contents.NodeID)
	}
	return r
}

// guards returns the services that are held in the copy of the log.
func (p *Plan) guards() []workload.Guard {
	if p.Services == nil {
		return nil
	}
	return p.Services.Guards
}
