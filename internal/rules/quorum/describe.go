package quorum

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
	"github.com/swarmdr/swarmdr/internal/sys/words"
)

// Describe renders the verdict: a summary, the managers, the zones and the findings.
//
//	ok: you can lose 1 more manager (3 managers, 3 reachable, 2 needed)
//	  m1  10.0.0.1:2377  reachable  leader
//	  m2  10.0.0.2:2377  reachable
//	  m3  10.0.0.3:2377  reachable
//	  zone east   m1 m2  without it 1 of 3: the quorum is lost
//	  zone west   m3     without it 2 of 3: the quorum stays
//	  ! losing zone east would lose the quorum, because it has 2 of 3 managers
//
// The worst finding comes first; !! marks critical ones and - advice. The text is for people
// and may change.
func (d Verdict) Describe() string { return fmt.Sprintf("%s: %s", d.Status, d.details()) }

// DescribeCause is Describe with a cause above the headline.
func (d Verdict) DescribeCause(cause string) string {
	return fmt.Sprintf("%s: %s\n  %s", d.Status, sanitize.Text(cause), d.details())
}

func (d Verdict) details() string {
	var b strings.Builder
	fmt.Fprintln(&b, d.Headline())
	if d.Headline() != d.Sentence() {
		fmt.Fprintf(&b, "  %s\n", d.Sentence())
	}
	w := tabwriter.NewWriter(&b, 0, 0, 2, ' ', tabwriter.TabIndent)
	for _, m := range d.View.Voters {
		fmt.Fprintf(w, "  %s\t%s\t%s\t%s\n", m.name(), sanitize.Text(m.Addr), m.Reach, mark(m.Leader, "leader"))
	}
	// A strings.Builder never fails.
	_ = w.Flush()
	for _, z := range d.Zones() {
		fmt.Fprintf(w, "  zone %s\t%s\twithout it %d of %d: %s\n", sanitize.Text(z.Name), strings.Join(z.Voters, " "), z.LeftNow, d.Voters, d.zoneLossText(z))
	}
	_ = w.Flush()
	if s, _ := d.View.worstShipping(); s != nil && s.Status() == StatusOK {
		fmt.Fprintf(&b, "  %s\n", sanitize.Text(s.Sentence()))
	}
	worstFirst := func(a, b Finding) int { return cmp.Compare(b.Status, a.Status) }
	for _, f := range slices.SortedStableFunc(slices.Values(d.Findings), worstFirst) {
		if !f.IsMargin() {
			fmt.Fprintf(&b, "  %s %s\n", f.mark(), f.Text)
		}
	}
	return trimLines(b.String())
}

// Headline names the worst finding. It is Sentence if that describes one which is as bad as any other.
func (d Verdict) Headline() string {
	all := WorstFirst(d.Findings)
	if len(all) == 0 || all[0].Status == StatusOK || slices.ContainsFunc(all, func(f Finding) bool { return f.IsMargin() && f.Status >= all[0].Status }) {
		return d.Sentence()
	}
	return all[0].Headline()
}

func (d Verdict) zoneLossText(z Zone) string {
	if z.HoldsNow {
		return "the quorum stays"
	}
	return "the quorum is lost"
}

func (f Finding) mark() string {
	switch f.Status {
	case StatusOK:
		return "-"
	case StatusCritical:
		return "!!"
	default:
		return "!"
	}
}

// Sentence summarizes the quorum alone, without other findings.
func (d Verdict) Sentence() string {
	if d.Voters == 0 {
		return d.state()
	}
	text := fmt.Sprintf("%s (%s, %d reachable, %d needed)", d.state(), managers(d.Voters), d.Reachable, d.Majority)
	hasMargin := d.HasQuorum && !d.leaderless() && !d.View.IsSingle()
	if hasMargin && d.limitedByLinks() {
		text += ", because " + d.explainLinks()
	}
	return text
}

// state is Sentence without the counts and the reason.
func (d Verdict) state() string {
	switch {
	case d.Voters == 0:
		return "no manager is known"
	case d.undecided():
		return "whether there is a quorum depends on " + managers(d.Unchecked) + " that could not be checked"
	case !d.HasQuorum && d.View.IsSingle():
		return "the only manager is down"
	case !d.HasQuorum && d.Diagnosis.Self.ID != "" && d.Diagnosis.MayBeCutOff():
		return "this manager cannot reach a quorum"
	case !d.HasQuorum:
		return "the quorum is lost"
	case d.leaderless() && d.hasMoved():
		return "this manager has lost its address, and knows no leader"
	case d.leaderless() && d.View.Work != nil:
		return "there is currently no leader"
	case d.leaderless():
		return "there is no leader"
	case d.View.IsSingle():
		return "the only manager is running"
	case d.MayFail == 0:
		return "you cannot lose another manager"
	}
	return fmt.Sprintf("you can lose %d more %s", d.MayFail, words.Plural(d.MayFail, "manager", "managers"))
}

// hasMoved reports whether the observer has lost its address, so that no leader can reach it.
func (d Verdict) hasMoved() bool {
	self, _ := d.View.voter(d.View.Self)
	return self.Facts != nil && self.Facts.Moved
}

func (m Voter) name() string { return sanitize.Text(cmp.Or(m.Hostname, m.ID)) }

// nameOf returns a voter's name, or id for any other node.
func (v View) nameOf(id string) string {
	if m, found := v.voter(id); found {
		return m.name()
	}
	return id
}

func managers(n int) string { return words.Count(n, "manager", "managers") }

func mark(on bool, word string) string {
	if on {
		return word
	}
	return ""
}

func trimLines(s string) string {
	lines := strings.Split(s, "\n")
	for i, l := range lines {
		lines[i] = strings.TrimRight(l, " ")
	}
	return strings.Join(lines, "\n")
}
