package quorum

import (
	"cmp"
	"slices"
)

// Zone is a group of voters that fail together.
type Zone struct {
	Name   string   `json:"name"`
	Voters []string `json:"voters"` // host names
	// Left counts the voters outside the zone, LeftNow the reachable ones among them.
	Left    int `json:"left"`
	LeftNow int `json:"left_now"`
	// Holds is true if Left is a majority, HoldsNow if one of LeftNow has links to a majority.
	Holds    bool `json:"holds"`
	HoldsNow bool `json:"holds_now"`
}

// Zones returns the zones, sorted by name.
func (d Verdict) Zones() []Zone {
	var zones []Zone
	for _, v := range d.View.Voters {
		if v.Zone != "" && !slices.ContainsFunc(zones, func(z Zone) bool { return z.Name == v.Zone }) {
			zones = append(zones, d.zone(v.Zone))
		}
	}
	slices.SortFunc(zones, func(a, b Zone) int { return cmp.Compare(a.Name, b.Name) })
	return zones
}

func (d Verdict) zone(name string) Zone {
	z := Zone{Name: name}
	for _, v := range d.View.Voters {
		switch {
		case v.Zone == name:
			z.Voters = append(z.Voters, v.name())
		case v.Reach == Reachable:
			z.LeftNow++
			z.Left++
		default:
			z.Left++
		}
	}
	z.Holds, z.HoldsNow = z.Left >= d.Majority, d.network.canLead(func(m *Voter) bool { return m.Zone == name })
	return z
}

func (d Verdict) findZones(f *Findings) {
	zones := d.Zones()
	if len(zones) == 0 || d.Voters == 1 {
		return
	}
	now := StatusWarning
	if d.onlyRestarts() {
		now = StatusOK
	}
	for _, z := range zones {
		switch {
		case !z.Holds:
			f.Add(StatusWarning, CodeZone, "", "losing zone %s would lose the quorum, because it has %d of %s", z.Name, len(z.Voters), managers(d.Voters))
		case z.HoldsNow || !d.HasQuorum:
		case z.LeftNow >= d.Majority:
			f.Add(now, CodeZoneNow, "", "losing zone %s would leave no manager that can lead, because %s", z.Name, d.explainLinks())
		default:
			f.Add(now, CodeZoneNow, "", "with the current failures, losing zone %s would lose the quorum (%d left, %d needed)", z.Name, z.LeftNow, d.Majority)
		}
	}
	for _, v := range d.View.Voters {
		if v.Zone == "" {
			f.Add(StatusOK, CodeZoneless, v.name(), "%s has no zone label", v.name())
		}
	}
}
