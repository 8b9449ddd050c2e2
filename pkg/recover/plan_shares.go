package recover

import (
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/sys/find"
)

// ShareCheck describes the data of a service on a share, which is lost or could not be checked.
type ShareCheck struct {
	Service string             `json:"service"`
	Data    workload.Data      `json:"data"`
	State   workload.DataState `json:"state"`
	// Started is the time of its last good copy.
	Started time.Time `json:"started"`
}

// ShareChecks are no part of a token, because a share may be mounted or filled between the plan and the run.
type ShareChecks []ShareCheck

// Of returns the checks for the service with this name.
func (all ShareChecks) Of(service string) (own ShareChecks) {
	for _, c := range all {
		if c.Service == service {
			own = append(own, c)
		}
	}
	return own
}

// HasLoss reports whether any of the data is known to be lost.
func (all ShareChecks) HasLoss() bool {
	return slices.ContainsFunc(all, func(c ShareCheck) bool { return c.State.IsLost() })
}

func (e *Evidence) shareChecks() (all ShareChecks) {
	for _, b := range e.backups {
		if b.Shares != nil && len(all.Of(b.Service)) == 0 {
			all = append(all, *b.Shares...)
		}
	}
	return all
}

// hasOnlySharedData is false for the plan of a journal, which has no model.
func (e *Evidence) hasOnlySharedData(service string) bool {
	return e.services != nil && e.services.HasService(service) && len(e.services.TiedData(service)) == 0
}

// leavesToShare reports whether the host of a node needs nothing for a service, because all its data is on shares.
// ServicePlan.Shares covers their loss. With no survivor and no host, nothing could restore them.
func (p *Plan) leavesToShare(f workload.Fate, hasHost bool) bool {
	isRestoring := slices.ContainsFunc(p.guards(), func(g workload.Guard) bool { return g.Service == f.Service && len(g.Restoring) > 0 })
	switch {
	case !p.Evidence.hasOnlySharedData(f.Service), isRestoring, len(f.Missing)+len(f.Unchecked) > 0:
		return false
	case !hasHost:
		return !f.Held && p.Evidence.HasSurvivor()
	}
	return len(f.Home.Data) > 0 || p.Evidence.HasSurvivor()
}

// mayFailOver reports whether a hold would only make a service wait for a node that gets no host, although any node
// with the share could run it.
func (p *Plan) mayFailOver(g workload.Guard) bool {
	e := &p.Evidence
	if !e.hasOnlySharedData(g.Service) || !e.HasSurvivor() {
		return false
	}
	hasHost := func(home workload.Home) bool {
		_, found := p.HostOf(home.NodeID)
		return found
	}
	isHeld := slices.ContainsFunc(e.services.Held(), func(h workload.Held) bool { return h.ID == g.ServiceID })
	waitsInVain := slices.ContainsFunc(g.Homes(), func(home workload.Home) bool { return !hasHost(home) })
	return waitsInVain && !isHeld && !slices.ContainsFunc(g.Missing, hasHost)
}

// withoutShareVolumes removes the volumes that Docker creates and mounts from a server. No host has their files while
// no task runs. mayBeLost selects those to keep.
func withoutShareVolumes(model *workload.Model, needs []workload.Requirement, mayBeLost func(service string) bool) []workload.Requirement {
	services := model.Services()
	return slices.DeleteFunc(slices.Clone(needs), func(r workload.Requirement) bool {
		s, _ := find.First(services, func(s workload.Service) bool { return s.Name == r.Service })
		return s.MountOf(r.Data).IsShareVolume() && !mayBeLost(r.Service)
	})
}

// mayHaveLostShare reports whether the restorer must look into the share volumes of a service.
func (e *Evidence) mayHaveLostShare(service string) bool {
	hasBackup := slices.ContainsFunc(e.backups, func(b DataBackup) bool { return b.Service == service && b.Name != "" && b.Image == "" })
	return hasBackup && !e.HasSurvivor()
}
