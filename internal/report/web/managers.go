package web

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
)

const (
	maxRows   = 50 // of each table
	maxErrors = 3  // of one manager
)

// table uses the first cell of each row as its header.
type table struct {
	Columns []string
	Rows    [][]cell
	More    int // rows that are not shown
}

type cell []line

// labelled is a table with the ID of the heading that names it.
type labelled struct {
	table
	ID string
}

// Of names a table by a heading.
func (t table) Of(id string) labelled { return labelled{t, id} }

func (t *table) fill(n int, row func(i int) []cell) {
	t.More = max(n-maxRows, 0)
	for i := range n - t.More {
		t.Rows = append(t.Rows, row(i))
	}
}

func (c clock) managers(r *health.Report) table {
	q := r.Quorum
	t := table{Columns: []string{"Manager", "State", "Engine", "Log", "Disk", "Fsync", "Certificate", "Agent"}}
	var newest uint64
	for _, m := range q.Managers {
		newest = max(newest, localOf(m, r).Index)
	}
	t.fill(len(q.Managers), func(i int) []cell {
		m := q.Managers[i]
		return c.manager(m, localOf(m, r), newest, q.Findings)
	})
	return t
}

// localOf is empty if the manager's agent does not answer.
func localOf(m health.Member, r *health.Report) health.Local {
	switch {
	case m.Local != nil:
		return *m.Local
	case m.Self:
		return r.Local
	}
	return health.Local{}
}

func (c clock) manager(m health.Member, l health.Local, newest uint64, found []quorum.Finding) []cell {
	worst := func(codes ...string) string { return worstOf(found, m, codes) }
	return []cell{
		managerCell(m),
		state(m, l, worst(quorum.CodeLocked, quorum.CodeKeyWrong, quorum.CodeKeyUnknown)),
		{{Text: firstKnown(m.Engine, l.Engine)}},
		logOf(l, newest, worst(quorum.CodeLag)),
		diskOf(l, worst(quorum.CodeDisk)),
		fsyncOf(l, worst(quorum.CodeFsync)),
		c.certificate(m, l, worst(quorum.CodeCertificate, quorum.CodeRoot)),
		agentOf(m, l, worst(quorum.CodeAgent, quorum.CodeNotSetUp, quorum.CodeDisabled, quorum.CodeClock)),
	}
}

// worstOf returns the worst grade among a manager's findings with these codes, or "". The
// page itself judges nothing.
func worstOf(found []quorum.Finding, m health.Member, codes []string) string {
	worst := quorum.StatusOK
	for _, f := range found {
		if (f.Subject == m.Hostname || f.Subject == m.NodeID) && f.Subject != "" && slices.Contains(codes, f.Code) {
			worst = max(worst, f.Status)
		}
	}
	if worst == quorum.StatusOK {
		return ""
	}
	return worst.String()
}

func managerCell(m health.Member) cell {
	var roles []string
	if m.Leader {
		roles = append(roles, "leader")
	}
	if m.Self {
		roles = append(roles, "this manager")
	}
	c := cell{{Text: hostOf(m)}}
	if len(roles) > 0 {
		c = append(c, line{Text: strings.Join(roles, ", ")})
	}
	c = append(c, line{Text: name(m.Addr), Quiet: true})
	if m.Zone != "" {
		c = append(c, line{Text: "zone " + name(m.Zone), Quiet: true})
	}
	return c
}

func state(m health.Member, l health.Local, found string) cell {
	c := cell{describeReach(m.Reach)}
	if m.UnexpectedNode != "" {
		c = append(c, line{Grade: warning, Text: "node " + name(m.UnexpectedNode) + " responds at this address"})
	}
	switch {
	case l.Held != nil:
		c = append(c, line{Grade: warning, Text: "dockerd: kept stopped for a recovery"})
	case l.State != "" && l.State != "active":
		c = append(c, line{Grade: warning, Text: "dockerd: " + name(l.State)})
	case l.StateError != "":
		c = append(c, line{Grade: warning, Text: "dockerd: " + text(l.StateError)})
	}
	if m.Availability != "" {
		c = append(c, line{Text: fmt.Sprintf("%s, %s", name(m.Availability), count(m.Tasks, "task")), Quiet: true})
	}
	if l.Autolock {
		c = append(c, lock(l, found))
	}
	return c
}

func lock(l health.Local, found string) line {
	switch {
	case l.KeyOpens:
		return line{Text: "autolock, key verified", Quiet: true}
	case l.KeyError != "":
		return line{Grade: found, Text: "autolock, key: " + text(l.KeyError)}
	default:
		return line{Grade: found, Text: "autolock, no key configured"}
	}
}

func describeReach(word string) line {
	switch word {
	case "reachable":
		return line{Grade: ok, Text: word}
	case "unreachable":
		return line{Grade: critical, Text: word}
	default:
		return line{Grade: unknown, Text: "not checked"}
	}
}

// firstKnown returns the first non-empty text, or "unknown".
func firstKnown(all ...string) string {
	return name(cmp.Or(cmp.Or(all...), "unknown"))
}
