package reach

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// allVoters returns a voter for each combination of its facts, apart from its log.
func allVoters(id string) []Node {
	all := []Node{{ID: id, Name: id, Role: Voter, Link: LinkDown, IsReplaced: true}, {ID: id, Name: id, Role: Voter, Link: LinkDown, Answer: Answered, DiskFails: true}}
	for link := LinkUnknown; link <= LinkDown; link++ {
		for answer := NoAnswer; answer <= HasLeader; answer++ {
			for _, hasMoved := range []bool{false, true} {
				all = append(all, Node{ID: id, Name: id, Role: Voter, Link: link, Answer: answer, HasMoved: hasMoved})
			}
		}
	}
	return all
}

func allWorkers() (all []Node) {
	for _, role := range []Role{Worker, Promoted, Demoted} {
		for link := LinkUnknown; link <= LinkDown; link++ {
			for _, answer := range []Answer{NoAnswer, Answered} { // no default depends on the dockerd of a worker
				all = append(all, Node{ID: "w1", Name: "w1", Role: role, Link: link, Answer: answer})
			}
		}
	}
	return all
}

// allObservers returns m1 in each state, and then a new host that knows m1 as silent or locked.
func allObservers() (all []Facts) {
	for _, link := range []Link{LinkUp, LinkDown} {
		for _, answer := range []Answer{Answered, HasLeader} {
			for _, hasMoved := range []bool{false, true} {
				all = append(all, Facts{Self: "m1", Nodes: []Node{{ID: "m1", Role: Voter, Link: link, Answer: answer, HasMoved: hasMoved}}})
			}
		}
	}
	for _, answer := range []Answer{NoAnswer, NeedsKey} {
		all = append(all, Facts{Nodes: []Node{{ID: "m1", Role: Voter, Link: LinkDown, Answer: answer}}})
	}
	return all
}

func TestNoDefaultGivesUpANodeThatAnswers(t *testing.T) {
	t.Parallel()
	stores := []Store{{}, {WentOn: true, Writer: "m2"}, {WentOn: true, Writer: "m2", IsFork: true}}
	thirds := allVoters("m3")
	workers := allWorkers()
	givenUp := 0
	for _, observer := range allObservers() {
		for i, m2 := range allVoters("m2") {
			for _, m3 := range thirds[i:] { // their order does not matter
				for _, w1 := range workers {
					for _, store := range stores {
						givenUp += checkDefaults(t, Facts{Self: observer.Self, Nodes: []Node{observer.Nodes[0], m2, m3, w1}, Store: store})
					}
				}
			}
		}
	}
	if givenUp == 0 {
		t.Error("no default gives up a lost manager, so a real loss needs further answers")
	}
}

// checkDefaults returns how many nodes Enter gives up.
func checkDefaults(t *testing.T, f Facts) (givenUp int) {
	d := Diagnose(f)
	for _, n := range d.Others {
		isOwnAnswer := n.Answer != NoAnswer && n.Link != LinkUnknown
		answers := !n.IsReplaced && (isOwnAnswer || n.Link == LinkUp)
		if answers && n.State() == Silent {
			t.Fatalf("%s answers, but may be lost in %+v", n.ID, f)
		}
		if d.DefaultFor(n) != GiveUp {
			continue
		}
		if answers || d.Quorum == Here || n.Role != Voter {
			t.Fatalf("Enter gives up %s in %+v", n.ID, f)
		}
		givenUp++
	}
	return givenUp
}

// allManagers returns the true states of a manager. One that is switched off has no answer.
func allManagers(id string) (all []Node) {
	for _, log := range []Log{{2, 9}, {2, 10}, {3, 8}} {
		all = append(all, Node{ID: id, Role: Voter, Log: log})
		for _, answer := range []Answer{NotStarted, HasNoLeader, HasLeader} { // a locked manager counts like a stopped one
			for _, hasMoved := range []bool{false, true} {
				all = append(all, Node{ID: id, Role: Voter, Log: log, Answer: answer, HasMoved: hasMoved})
			}
		}
	}
	return all
}

// viewsOf returns all that another host may know about a manager: nothing, its port, its answer, or both.
func viewsOf(m Node) []Node {
	silent := Node{ID: m.ID, Role: Voter, Link: LinkDown}
	if m.Answer == NoAnswer {
		return []Node{silent}
	}
	m.Link = LinkDown
	if m.HasMoved || m.Answer == NotStarted {
		return []Node{silent, m}
	}
	port := Node{ID: m.ID, Role: Voter, Link: LinkUp, Answer: Answered}
	both := m
	both.Link = LinkUp
	return []Node{silent, m, port, both}
}

// referrals returns the managers to which a host sends the operator, whatever it knows about the others.
func referrals(self, a, b Node) (ids []string) {
	stores := []Store{{}}
	for _, writer := range []Node{a, b} {
		if writer.Log.IsNewerThan(self.Log) {
			stores = append(stores, Store{WentOn: true, Writer: writer.ID})
		}
	}
	self.Link = LinkUp
	for _, viewOfA := range viewsOf(a) {
		for _, viewOfB := range viewsOf(b) {
			for _, store := range stores {
				d := Diagnose(Facts{Self: self.ID, Nodes: []Node{self, viewOfA, viewOfB, {ID: "w1", Link: LinkDown}}, Store: store})
				if d.Step == PlanThere && !slices.Contains(ids, d.Target.ID) {
					ids = append(ids, d.Target.ID)
				}
			}
		}
	}
	return ids
}

// A worker names no manager, so the operator goes on from any of them.
func TestReferralsEndWithinTwoHops(t *testing.T) {
	t.Parallel()
	longest := 0
	for _, m1 := range allManagers("m1") {
		for _, m2 := range allManagers("m2") {
			for _, m3 := range allManagers("m3") {
				next := map[string][]string{"m1": referrals(m1, m2, m3), "m2": referrals(m2, m1, m3), "m3": referrals(m3, m1, m2)}
				for start := range next {
					path := longestPath(next, []string{start})
					if len(path) > 3 || slices.Contains(path, "") {
						t.Fatalf("the operator is sent along %q in %+v", path, []Node{m1, m2, m3})
					}
					longest = max(longest, len(path)-1)
				}
			}
		}
	}
	if longest != 2 {
		t.Errorf("the longest chain has %d hops, so the test misses cases", longest)
	}
}

func longestPath(next map[string][]string, path []string) []string {
	longest := path
	for _, id := range next[path[len(path)-1]] {
		if len(path) > 3 {
			break
		}
		if other := longestPath(next, append(slices.Clone(path), id)); len(other) > len(longest) {
			longest = other
		}
	}
	return longest
}

func TestDiagnose(t *testing.T) {
	var (
		leads    = Node{Link: LinkUp, Answer: HasLeader}
		up       = Node{Link: LinkUp, Answer: Answered}
		silent   = Node{Link: LinkDown}
		blocked  = Node{Link: LinkDown, Answer: Started}
		deadDisk = Node{Link: LinkDown, Answer: NotStarted, DiskFails: true}
		locked   = Node{Link: LinkDown, Answer: NeedsKey}
		moved    = Node{Link: LinkUp, Answer: Answered, HasMoved: true, Log: Log{2, 10}}
		older    = Node{Link: LinkUp, Answer: HasNoLeader, Log: Log{2, 9}}
		newer    = Node{Link: LinkUp, Answer: HasNoLeader, Log: Log{3, 9}}
		follower = Node{Link: LinkDown, Answer: HasLeader}
		wentOn   = Store{WentOn: true, Writer: "m2"}
	)
	for name, c := range map[string]struct {
		managers []Node // the first is this host
		store    Store
		quorum   Quorum
		step     Step
		target   string
		defaults []Default
	}{
		"healthy":               {[]Node{leads, up, up}, Store{}, Here, Nothing, "", []Default{NotAsked, NotAsked}},
		"one closed port":       {[]Node{leads, up, blocked}, Store{}, Here, Repair, "", []Default{NotAsked, Keep}},
		"one dead disk":         {[]Node{leads, up, deadDisk}, Store{}, Here, PlanHere, "", []Default{NotAsked, Keep}},
		"two dead disks":        {[]Node{up, deadDisk, deadDisk}, Store{}, NotElsewhere, PlanHere, "", []Default{NoDefault, NoDefault}},
		"one silent":            {[]Node{leads, up, silent}, Store{}, Here, PlanHere, "", []Default{NotAsked, Keep}},
		"behind the firewall":   {[]Node{up, follower, follower}, Store{}, Elsewhere, Repair, "", []Default{OwnHost, OwnHost}},
		"two silent":            {[]Node{up, silent, silent}, Store{}, MayBeElsewhere, PlanHere, "", []Default{GiveUp, GiveUp}},
		"cut off":               {[]Node{up, silent, silent}, wentOn, Elsewhere, Repair, "", nil},
		"healed":                {[]Node{up, up, silent}, wentOn, NotElsewhere, Repair, "", nil},
		"one locked":            {[]Node{up, locked, silent}, Store{}, NotElsewhere, Repair, "", nil},
		"one locked of five":    {[]Node{up, locked, silent, silent, silent}, Store{}, MayBeElsewhere, PlanHere, "", []Default{OwnHost, GiveUp, GiveUp, GiveUp}},
		"two survivors of five": {[]Node{up, up, silent, silent, silent}, Store{}, MayBeElsewhere, PlanHere, "", []Default{NotAsked, GiveUp, GiveUp, GiveUp}},
		"moved alone":           {[]Node{moved}, Store{}, NotElsewhere, MoveAlone, "", nil},
		"moved from a majority": {[]Node{moved, up, up}, Store{}, MayBeElsewhere, Join, "m2", nil},
		"moved, and newer":      {[]Node{moved, older, silent}, Store{}, NotElsewhere, PlanHere, "", []Default{OwnHost, NoDefault}},
		"moved, and older":      {[]Node{moved, newer, silent}, Store{}, NotElsewhere, PlanThere, "m2", nil},
		"moved, and cut off":    {[]Node{moved, silent, silent}, wentOn, Elsewhere, PlanThere, "m2", nil},
		"forced":                {[]Node{leads, silent}, Store{WentOn: true, Writer: "m2", IsFork: true}, Here, LeaveFork, "m2", nil},
	} {
		for i := range c.managers {
			c.managers[i].ID = fmt.Sprint("m", i+1)
			c.managers[i].Role = Voter
		}
		d := Diagnose(Facts{Self: "m1", Nodes: c.managers, Store: c.store})
		if d.Quorum != c.quorum || d.Step != c.step || d.Target.ID != c.target {
			t.Errorf("%s: quorum %d, step %d on %q, want %d, %d on %q", name, d.Quorum, d.Step, d.Target.ID, c.quorum, c.step, c.target)
		}
		for i, want := range c.defaults {
			if got := d.DefaultFor(d.Others[i]); got != want {
				t.Errorf("%s: the default for %s is %d, want %d", name, d.Others[i].ID, got, want)
			}
		}
	}
}

func TestExplainNamesThePort(t *testing.T) {
	blocked := func(name, addr string) Node {
		return Node{Name: name, Addr: addr, Role: Voter, Link: LinkDown, Answer: Started}
	}
	problem, _ := Explain(blocked("m2", "10.0.0.2:2377"), blocked("m4", "10.0.0.4:3000"), blocked("m1", "10.0.0.1:2377"))
	const want = "m1 and m2 run, but the connection to their port 2377/tcp fails. m4 runs, but the connection to its port 3000/tcp fails"
	if problem != want {
		t.Errorf("got %q", problem)
	}
}

func TestOnlyARunningDockerdHasAClosedPort(t *testing.T) {
	for _, role := range []Role{Voter, Worker} {
		for _, s := range []Sighting{{}, {Dockerd: DockerdDown}, {Dockerd: DockerdUp}, {Dockerd: DockerdUp, DiskFails: true}} {
			s.IP = "10.0.0.2"
			n := Node{ID: "n", Name: "n", Addr: s.IP, Role: role, Link: LinkDown}.With(s)
			problem, remedy := Explain(n)
			isBlocked := s.Dockerd == DockerdUp && !s.DiskFails
			for _, claim := range []string{"port 2377", "keep their data"} {
				if strings.Contains(problem+remedy.String(), claim) != isBlocked {
					t.Errorf("%+v is explained as %q and %q", s, problem, remedy)
				}
			}

			d := Diagnose(Facts{Self: "m1", Nodes: []Node{{ID: "m1", Role: Voter, Link: LinkUp, Answer: HasLeader}, n}})
			if got := d.DefaultFor(n); got != Keep {
				t.Errorf("the default for %+v is %d, but the dialogue must offer a new host, and Enter must keep the node", s, got)
			}
		}
	}
}

func TestToStartFirst(t *testing.T) {
	for want, answers := range map[string][]Answer{
		"m1 m2 m3": {NotStarted, NotStarted, NotStarted},
		"m2 m3":    {NeedsKey, NotStarted, NotStarted},
		"m1 m3":    {NotStarted, NeedsKey, NotStarted},
		"":         {NeedsKey, NeedsKey, NotStarted},
	} {
		f := Facts{Self: "m1"}
		for i, answer := range answers {
			id := fmt.Sprint("m", i+1)
			f.Nodes = append(f.Nodes, Node{ID: id, Name: id, Role: Voter, Link: LinkDown, Answer: answer})
		}
		if got := strings.Join(Names(Diagnose(f).ToStartFirst()), " "); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
