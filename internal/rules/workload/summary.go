package workload

import (
	"cmp"
	"fmt"
	"strings"
)

// Summary is a short form of the needs of all services.
type Summary struct {
	Total int `json:"total"`
	// Risks has the names of the affected services, by the code of the risk.
	Risks map[string][]string `json:"risks"`
	// LocalData is what no snapshot of the swarm contains.
	LocalData []ServiceData `json:"local_data"`
}

// ServiceData is the local data of one service.
type ServiceData struct {
	Service string `json:"service"`
	Data    []Data `json:"data"`
	// Nodes are the names of the nodes that have it, as far as the tasks show it.
	Nodes []string `json:"nodes"`
}

func (d ServiceData) String() string {
	return fmt.Sprintf("service %s: %s on %s", d.Service, listData(d.Data), cmp.Or(list(d.Nodes), "an unknown node"))
}

// Summary summarizes Needs.
func (m *Model) Summary() Summary {
	s := Summary{Total: len(m.services), Risks: map[string][]string{}, LocalData: []ServiceData{}}
	for _, n := range m.Needs() {
		for _, r := range n.Risks {
			s.Risks[r.Code] = append(s.Risks[r.Code], n.Name)
		}
		if len(n.Data) > 0 {
			s.LocalData = append(s.LocalData, ServiceData{n.Name, n.Data, n.DataNodes})
		}
	}
	return s
}

// seriousRisks are the risks that a Summary's text names, in the singular and the plural.
var seriousRisks = []struct{ code, one, many string }{
	{IsHeld, "is held", "are held"},
	{NotRunning, "is not running all its tasks", "are not running all their tasks"},
	{DataLeftBehind, "has moved without its data", "have moved without their data"},
	{DataNotPinned, "can move without its data", "can move without their data"},
	{PinnedByID, "is pinned to a node ID", "are pinned to a node ID"},
}

// Serious reports whether String names a risk.
func (s Summary) Serious() bool { return len(s.riskClauses()) > 0 }

// String counts the services, and names those with a serious risk.
func (s Summary) String() string {
	total := fmt.Sprintf("%d services", s.Total)
	if s.Total == 1 {
		total = "1 service"
	}
	return strings.Join(append([]string{total}, s.riskClauses()...), "; ")
}

func (s Summary) riskClauses() (clauses []string) {
	for _, r := range seriousRisks {
		names := s.Risks[r.code]
		switch {
		case len(names) == 1:
			clauses = append(clauses, fmt.Sprintf("1 %s: %s", r.one, names[0]))
		case len(names) > 1:
			clauses = append(clauses, fmt.Sprintf("%d %s: %s", len(names), r.many, list(names)))
		}
	}
	return clauses
}
