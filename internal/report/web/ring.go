package web

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
)

// Dimensions in SVG units. On a phone a unit is a little less than a pixel.
const (
	ringWidth   = 380.0
	ringMiddle  = 138.0 // of the ring, from the top
	ringRadius  = 84.0
	labelOffset = 26.0 // from the middle of a node
	zoneInside  = 51.0 // radius on which zones are named
	barLeft     = 20.0
	maxNodes    = 40 // more are not drawn
	maxLabels   = 12 // with more nodes, only the table names them
	maxLetters  = 9  // of a label
)

// ring draws the quorum. The managers form a ring, grouped by zone. Their votes form a
// bar, with a line at the majority.
type ring struct {
	Alt   string // the alternative text
	Nodes []node
	Zones []arc
	Slots []slot
	Line  float64 // x of the line of the majority
	// LineX and LineText are the caption below that line.
	LineX       float64
	LineText    string
	Count, Much string
	Hidden      bool // too many to draw
}

type node struct {
	X, Y                float64
	Grade, Label, Under string
	LabelX, LabelY      float64
	Anchor, Title       string
	Leader              bool
}

type arc struct {
	Path, Name string
	X, Y       float64
}

type slot struct {
	X, Wide float64
	Grade   string
}

func draw(q health.Quorum) ring {
	members := byZone(q.Managers)
	r := ring{
		Alt: alt(q, members), Count: fmt.Sprintf("%d/%d", q.Reachable, q.Voters), Much: "reachable",
		Hidden: len(members) == 0 || len(members) > maxNodes,
	}
	if r.Hidden {
		return r
	}
	for i, m := range members {
		r.Nodes = append(r.Nodes, place(m, i, len(members)))
	}
	r.Zones = arcs(members)
	r.bar(members, q.Majority)
	return r
}

// byZone sorts by zone, with managers that have none last.
func byZone(all []health.Member) []health.Member {
	return slices.SortedStableFunc(slices.Values(all), func(a, b health.Member) int {
		if (a.Zone == "") != (b.Zone == "") {
			return strings.Compare(b.Zone, a.Zone)
		}
		return strings.Compare(a.Zone, b.Zone)
	})
}

// angleOf returns the angle of node i of n, clockwise from the top.
func angleOf(i float64, n int) float64 { return 2*math.Pi*i/float64(n) - math.Pi/2 }

// ringPoint returns a point on the ring, to a tenth of a unit.
func ringPoint(angle, radius float64) (x, y float64) {
	return round(ringWidth/2 + radius*math.Cos(angle)), round(ringMiddle + radius*math.Sin(angle))
}

func round(f float64) float64 { return math.Round(f*10) / 10 }

func place(m health.Member, i, n int) node {
	angle := angleOf(float64(i), n)
	p := node{Grade: describeReach(m.Reach).Grade, Leader: m.Leader, Title: describeMember(m), Anchor: "middle"}
	p.X, p.Y = ringPoint(angle, ringRadius)
	p.LabelX, p.LabelY = ringPoint(angle, ringRadius+labelOffset)
	p.LabelY = round(p.LabelY + 4 + 14*math.Sin(angle))
	switch {
	case math.Cos(angle) > 0.1:
		p.Anchor = "start"
	case math.Cos(angle) < -0.1:
		p.Anchor = "end"
	}
	if n <= maxLabels {
		p.Label, p.Under = shortenName(hostOf(m), maxLetters), caption(m)
	}
	return p
}

func caption(m health.Member) string {
	switch {
	case m.Reach == "unreachable":
		return "unreachable"
	case m.Reach != "reachable":
		return "not checked"
	case m.Leader:
		return "leader"
	}
	return ""
}

func arcs(members []health.Member) []arc {
	var all []arc
	for i := 0; i < len(members); {
		end := i
		for end+1 < len(members) && members[end+1].Zone == members[i].Zone {
			end++
		}
		if members[i].Zone != "" {
			all = append(all, zoneArc(members[i].Zone, i, end, len(members)))
		}
		i = end + 1
	}
	return all
}

func zoneArc(zone string, first, last, n int) arc {
	x0, y0 := ringPoint(angleOf(float64(first), n), ringRadius)
	x1, y1 := ringPoint(angleOf(float64(last), n), ringRadius)
	large := 0
	if 2*(last-first) > n {
		large = 1
	}
	a := arc{Name: shortenName(zone, 6)}
	a.Path = fmt.Sprintf("M%g %gA%g %g 0 %d 1 %g %g", x0, y0, ringRadius, ringRadius, large, x1, y1)
	if first == last {
		a.Path = fmt.Sprintf("M%g %gh0", x0, y0)
	}
	a.X, a.Y = ringPoint(angleOf(float64(first+last)/2, n), zoneInside)
	a.Y += 4
	return a
}

// bar draws the votes, reachable ones first.
func (r *ring) bar(members []health.Member, majority int) {
	sorted := slices.SortedStableFunc(slices.Values(members), func(a, b health.Member) int {
		return cmp.Compare(rank(a.Reach), rank(b.Reach))
	})
	wide := (ringWidth - 2*barLeft) / float64(len(sorted))
	for i, m := range sorted {
		r.Slots = append(r.Slots, slot{X: round(barLeft + float64(i)*wide + 1.5), Wide: round(wide - 3), Grade: describeReach(m.Reach).Grade})
	}
	r.Line = round(barLeft + float64(min(majority, len(sorted)))*wide)
	r.LineText = fmt.Sprintf("majority: %d", majority)
	r.LineX = min(max(r.Line, 60), ringWidth-60)
}

func rank(reach string) int {
	switch reach {
	case "reachable":
		return 0
	case "unreachable":
		return 2
	}
	return 1
}

func alt(q health.Quorum, members []health.Member) string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s; %d needed for a majority.", votes(q), q.Majority)
	for i, m := range members {
		if i == maxNodes {
			fmt.Fprintf(&b, " And %d more.", len(members)-i)
			break
		}
		b.WriteString(" " + describeMember(m) + ".")
	}
	return b.String()
}

func describeMember(m health.Member) string {
	words := []string{describeReach(m.Reach).Text}
	if m.Leader {
		words = append(words, "leader")
	}
	if m.Zone != "" {
		words = append(words, "zone "+name(m.Zone))
	}
	return hostOf(m) + ": " + strings.Join(words, ", ")
}
