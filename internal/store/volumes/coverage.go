package volumes

import (
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

// ForHome chooses the backup of a home among the newest ones, or returns nil. A host that has
// rejoined under a new node ID gets the backups of its host name, unless they belong to another home.
func ForHome(newest []*Backup, service string, home workload.Home, homes []workload.Home) (found *Backup) {
	for _, b := range newest {
		switch {
		case b.Service != service:
		case b.NodeID == home.NodeID:
			return b
		case b.Hostname != home.Hostname, slices.ContainsFunc(homes, func(h workload.Home) bool { return h.NodeID == b.NodeID }):
		case found == nil || b.Started.After(found.Started):
			found = b
		}
	}
	return found
}

// Coverage describes how the local data of a service on one node is backed up. It contains no secrets.
type Coverage struct {
	Service string `json:"service"`
	// NodeID and Hostname are empty for a service that has no task.
	NodeID   string `json:"node_id,omitempty"`
	Hostname string `json:"hostname,omitempty"`
	// Requested is true if the service has backup labels. Problem describes any error in them.
	Requested bool   `json:"requested"`
	Problem   string `json:"problem,omitempty"`
	// At is when the newest backup started. It is zero if there is none.
	At       time.Time       `json:"at,omitzero"`
	Method   workload.Method `json:"method,omitempty"`
	Warnings []string        `json:"warnings,omitempty"`
	// Missing and Excluded list the data that is in no backup. The labels request a backup of the
	// Missing data, but not of the Excluded data.
	Missing  []workload.Data `json:"missing,omitempty"`
	Excluded []workload.Data `json:"excluded,omitempty"`
}

// Assess compares the data of the services with the newest backups.
func Assess(services []workload.DataService, newest []*Backup) (all []Coverage) {
	for _, s := range services {
		base := Coverage{Service: s.Name, Requested: s.Policy != nil || s.Err != nil}
		if s.Err != nil {
			if base.Problem = s.Err.Error(); len(s.Homes) == 0 {
				all = append(all, base)
			}
		}
		for _, home := range s.Homes {
			c, b := base, ForHome(newest, s.Name, home, s.Homes)
			if c.NodeID, c.Hostname = home.NodeID, home.Hostname; b != nil {
				c.At, c.Method, c.Warnings = b.Started, b.Method, b.Cautions()
			}
			for _, d := range home.Data {
				switch {
				case b != nil && b.Covers(d):
				case s.Err != nil || s.Policy != nil && len(s.Policy.Choose([]workload.Data{d})) > 0:
					c.Missing = append(c.Missing, d)
				default:
					c.Excluded = append(c.Excluded, d)
				}
			}
			all = append(all, c)
		}
	}
	return all
}
