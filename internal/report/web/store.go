package web

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/sys/units"
)

func (c clock) store(r *health.Report) []line {
	var lines []line
	switch {
	case r.SnapshotsError != "":
		lines = append(lines, line{Grade: critical, Text: "The store could not be listed: " + text(r.SnapshotsError)})
	case r.SnapshotsAt.IsZero():
		lines = append(lines, line{Grade: unknown, Text: "The store has not been listed yet."})
	case len(r.Snapshots) == 0 && r.HasOtherTimeline():
		lines = append(lines, line{Grade: warning, Text: "The store has no snapshot of this swarm's timeline."})
	case len(r.Snapshots) == 0:
		lines = append(lines, line{Grade: warning, Text: "The store has no snapshot of this swarm."})
	}
	if !r.SnapshotsAt.IsZero() {
		lines = append(lines, line{Text: "Last listed", When: c.when(r.SnapshotsAt), Quiet: true})
	}
	if s := r.WorstShipping(); s != nil {
		lines = append(lines, line{Grade: s.Status().String(), Text: sentence(text(s.Sentence()))})
	}
	if r.Spool.IsWaiting() {
		lines = append(lines, line{Grade: warning, Text: fmt.Sprintf("The spool on this host has %s (%s) waiting for upload.", count(r.Spool.Snapshots, "snapshot"), units.Size(r.Spool.Bytes))})
	}
	return lines
}

func (c clock) snapshots(all []health.Snapshot) table {
	sorted := slices.SortedStableFunc(slices.Values(all), func(a, b health.Snapshot) int { return b.At.Compare(a.At) })
	t := table{Columns: []string{"Snapshot of", "Taken", "Verification", "Mode", "Size", "Name"}}
	t.fill(len(sorted), func(i int) []cell {
		s := sorted[i]
		return []cell{
			{{Text: firstKnown(s.Hostname, s.NodeID)}},
			{{When: c.when(s.At)}},
			{proof(s.Proof)},
			mode(s),
			{{Text: units.Size(s.Bytes)}, {Text: fmt.Sprintf("index %d", s.Index), Quiet: true}},
			{{Text: name(s.Name), Quiet: true, Code: true}},
		}
	})
	return t
}

// protection lists the services that are not protected first.
func (c clock) protection(all []health.Protection) table {
	order := []string{health.Unprotected, health.NotKnown, health.Protected, health.Excluded}
	all = slices.SortedStableFunc(slices.Values(all), func(a, b health.Protection) int { return slices.Index(order, a.State) - slices.Index(order, b.State) })
	t := table{Columns: []string{"Service", "After the loss of all hosts"}}
	t.fill(len(all), func(i int) []cell {
		p := all[i]
		state := line{Grade: ok, Text: "Protected, with data from", When: c.when(p.At)}
		switch {
		case p.State == health.Excluded:
			state = line{Text: "Excluded: " + text(p.Reason) + ".", Quiet: true}
		case p.State == health.Unprotected:
			state = line{Grade: warning, Text: "Not protected: " + text(p.Reason) + "."}
		case p.State != health.Protected:
			state = line{Grade: unknown, Text: "Not known: " + text(p.Reason) + "."}
		case p.Note != "":
			state = line{Grade: ok, Text: "Protected, but " + text(p.Note) + "."}
		case p.At.IsZero():
			state = line{Grade: ok, Text: "Protected. It has no local data."}
		}
		return []cell{{{Text: name(p.Service)}}, {state}}
	})
	return t
}

func (c clock) data(d *health.DataBackups) (t table, notes []line) {
	t.Columns = []string{"Service", "Node", "Newest backup", "Not backed up"}
	t.fill(len(d.Services), func(i int) []cell {
		b := d.Services[i]
		backup := cell{{Text: text(b.Describe(c.now))}}
		lacks := cell{}
		if b.Problem != "" {
			backup = append(backup, line{Grade: warning, Text: text(b.Problem)})
		}
		if b.Dropped {
			backup = append(backup, line{Grade: warning, Text: "The service has lost its labels for backups."})
		}
		for _, w := range b.Warnings {
			backup = append(backup, line{Grade: warning, Text: text(w)})
		}
		if len(b.Missing) > 0 {
			lacks = append(lacks, line{Grade: warning, Text: text(b.ListMissing())})
		}
		if len(b.Excluded) > 0 {
			lacks = append(lacks, line{Text: text(b.ListExcluded()) + " (not requested)", Quiet: true})
		}
		return []cell{{{Text: name(b.Service)}}, {{Text: firstKnown(b.Hostname, b.NodeID)}}, backup, lacks}
	})
	if d.Error != "" {
		notes = append(notes, line{Grade: warning, Text: "A store could not be read: " + text(d.Error)})
	}
	return t, append(notes, line{Text: "Last checked", When: c.when(d.At), Quiet: true})
}

func proof(word string) line {
	switch word {
	case "proven":
		return line{Grade: ok, Text: "verified"}
	case "bad":
		return line{Grade: critical, Text: "bad: do not restore from it"}
	case "":
		return line{Grade: unknown, Text: "not verified"}
	default:
		return line{Grade: unknown, Text: name(word)}
	}
}

func mode(s health.Snapshot) cell {
	c := cell{{Text: firstKnown(s.Mode)}}
	if s.DownMS > 0 {
		c = append(c, line{Text: "dockerd down " + units.Seconds(time.Duration(s.DownMS)*time.Millisecond), Quiet: true})
	}
	return c
}

func (c clock) drill(d *health.Drill, q health.Quorum) []line {
	if d == nil {
		return []line{{Grade: warning, Text: "No drill has run yet."}}
	}
	from := line{Text: "from " + firstKnown(d.Snapshot), Quiet: true}
	if parts := strings.Split(d.Snapshot, "/"); len(parts) == 3 { // CLUSTER/NODE/TIME
		from.Text = "from a snapshot of " + nameOf(q, parts[1]) + ": " + name(d.Snapshot)
	}
	if d.Host != "" {
		from.Text = "run on " + text(d.Host) + " with the recovery kit, " + from.Text
	}
	if d.OK {
		lines := []line{{Grade: ok, Text: "Succeeded in " + units.Seconds(d.Took) + " on", When: c.when(d.At)}, from}
		if d.NotCovered != "" {
			lines = append(lines, line{Text: "Not covered: " + text(d.NotCovered) + "."})
		}
		if d.Recovery > 0 {
			lines = append(lines, line{Text: "The recovery itself took " + units.Seconds(d.Recovery) + "."})
		}
		return lines
	}
	lines := []line{{Grade: critical, Text: "Failed after " + units.Seconds(d.Took) + " on", When: c.when(d.At)}, from}
	if d.Error != "" {
		lines = append(lines, line{Text: text(d.Error)})
	}
	if d.LastGood != nil {
		lines = append(lines, line{Text: "Last successful drill:"})
		lines = append(lines, c.drill(d.LastGood, q)...)
	}
	return lines
}

func (c clock) changes(all []health.Change, q health.Quorum) table {
	var names []string
	for _, m := range q.Managers {
		names = append(names, "manager "+m.NodeID+" ", "manager "+hostOf(m)+" ")
	}
	byHost := strings.NewReplacer(names...)
	t := table{Columns: []string{"Index", "When", "Change"}}
	t.fill(len(all), func(i int) []cell {
		ch := all[i]
		return []cell{{{Text: fmt.Sprint(ch.Index)}}, {{When: c.when(ch.At)}}, {{Text: text(byHost.Replace(ch.Text))}}}
	})
	return t
}
