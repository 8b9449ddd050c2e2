package cause

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/rules/reach"
	"github.com/swarmdr/swarmdr/internal/sys/remedy"
	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
	"github.com/swarmdr/swarmdr/internal/sys/words"
)

func (e Evidence) addressError() []string {
	return e.quote("cannot assign requested address", "could not find local IP address")
}

func (e Evidence) addressGone() *Cause {
	if !e.LostAddr.IsValid() {
		return nil
	}
	var have, add []string
	next := "ADDRESS"
	for _, a := range e.Addrs {
		have = append(have, fmt.Sprintf("%s (%s)", a.Prefix.Addr(), a.Interface))
		if a.Prefix.Contains(e.LostAddr) && add == nil {
			add = []string{fmt.Sprintf("ip address add %s/%d dev %s", e.LostAddr, a.Prefix.Bits(), sanitize.ShellWord(a.Interface))}
			next = a.Prefix.Addr().String()
		}
	}
	if len(e.Addrs) == 1 {
		next = e.Addrs[0].Prefix.Addr().String()
	}
	c := &Cause{
		Problem:  fmt.Sprintf("This host no longer has the address %s, at which the other nodes look for this manager.", e.LostAddr),
		Evidence: append(e.addressError(), "Addresses of this host: "+cmp.Or(strings.Join(have, ", "), "none")+"."),
		harmless: len(e.addressError()) == 0,
	}
	if !e.LostAddr.IsPrivate() && e.Verdict.Voters > 1 {
		c.Evidence = append(c.Evidence, "If a NAT forwards that address to this host, this is not the cause.")
	}
	back := fmt.Sprintf("If %s still belongs to this host, bring up its interface or VPN, or add the address, also to the network configuration.", e.LostAddr)
	c.Fixes = []Fix{e.thenRestart(back, add...)}
	if e.Verdict.Diagnosis.Self.HasMoved {
		c.Fixes = append(c.Fixes, e.moveFix(next))
	}
	return c
}

func (e Evidence) moveFix(addr string) Fix {
	const permanent = "If the address has changed permanently"
	switch e.Verdict.Diagnosis.Step {
	case reach.MoveAlone:
		return Fix{
			permanent + " and no other copy of this host runs, plan the move. Run the command that the plan prints.",
			[]string{fmt.Sprintf("%s --advertise-addr %s --fenced %s", plan, addr, sanitize.NameOrID(e.Verdict.View.Voters[0].Hostname, e.Self, 1))},
		}
	case reach.Join:
		return Fix{
			permanent + ", let this manager rejoin the others, which are a majority. Run the command that the plan prints. It needs an SSH login on a working manager.",
			[]string{e.rejoinCommand() + " --advertise-addr " + addr},
		}
	case reach.Repair:
		return Fix{permanent + ", first bring back the other managers. Then plan the move.", []string{plan}}
	default:
		return Fix{permanent + ", plan the move. The plan asks for the address of each node.", []string{plan}}
	}
}

func (e Evidence) addressLate() *Cause {
	if e.LostAddr.IsValid() || len(e.addressError()) == 0 {
		return nil
	}
	return &Cause{Problem: "dockerd started before the manager's address was up.", Evidence: e.addressError(), Fixes: []Fix{
		{"Restart dockerd once the address is up. To prevent this, make dockerd start after the service that provides the address.", e.restart()},
	}}
}

// others counts the voters besides this manager that have this reach.
func (e Evidence) others(want quorum.Reach) (n int) {
	for _, v := range e.Verdict.View.Voters {
		if v.ID != e.Self && v.Reach == want {
			n++
		}
	}
	return n
}

// mayFindQuorum reports whether this manager and those that may be reachable are a majority.
func (e Evidence) mayFindQuorum() bool {
	return e.Verdict.Voters-e.others(quorum.Unreachable) >= e.Verdict.Majority
}

// quorumLost applies if there would be no majority even with this manager. While it is locked,
// the others probably are too.
func (e Evidence) quorumLost() *Cause {
	if e.State == Serving || e.State == Locked || e.mayFindQuorum() {
		return nil
	}
	c := &Cause{
		Problem: fmt.Sprintf("Too many other managers are unreachable: a quorum needs %d of %d.", e.Verdict.Majority, e.Verdict.Voters),
		Fixes:   []Fix{{Text: "Start, unlock or reconnect the other managers. The quorum then returns by itself. `swarmdr status` on each shows why it is down."}},
	}
	d := e.Verdict.Diagnosis
	silent := d.Voters(reach.In(reach.Silent, reach.Replaced))
	for _, n := range silent {
		c.Evidence = append(c.Evidence, fmt.Sprintf("%s does not answer at %s.", n.Name, n.Addr))
	}
	problem, steps := reach.Explain(d.Absent()...)
	if problem != "" {
		c.Evidence = append(c.Evidence, problem+".")
	}
	if len(d.Voters(reach.In(reach.Locked))) > 0 && !d.NeedsAtMostOne() { // a single unlock would hang
		_, steps = reach.Explain(slices.DeleteFunc(d.Absent(), reach.In(reach.Locked))...)
		steps = steps.Say("When dockerd runs on a majority, unlock those managers at once, as %s shows", remedy.Cmd("swarmdr runbook locked-after-reboot"))
	}

	hasMoved := len(d.Voters(reach.In(reach.Moved))) > 0
	switch {
	case hasMoved:
		c.Fixes = []Fix{{"Unless they get their old addresses back, plan the move.", []string{plan}}}
	case steps != nil && (d.Step == reach.Repair || len(silent) == 0):
		c.Fixes = []Fix{{Text: steps.Sentences()}}
	case e.LostAddr.IsValid():
		c.Fixes = []Fix{{Text: "Their addresses may have changed too. `swarmdr status` on each shows why it is down."}}
	case problem != "":
		lost := words.List(reach.Names(silent)) + words.Plural(len(silent), " is", " are")
		c.Fixes = append(c.Fixes, Fix{Text: "If " + lost + " lost for good, on this manager run `swarmdr recover plan`."})
	default:
		c.Fixes = append(c.Fixes, Fix{Text: "If they are lost for good, on this manager run `swarmdr recover plan`."})
	}
	return c
}

func (e Evidence) noLeader() *Cause {
	critical := func(f quorum.Finding) bool { return f.Code == quorum.CodeNoLeader && f.Status == quorum.StatusCritical }
	if e.State != Leaderless || e.LostAddr.IsValid() || !slices.ContainsFunc(e.Verdict.Findings, critical) {
		return nil
	}
	return &Cause{Problem: "A majority of the managers answers, but this manager knows no leader.", Evidence: e.quote(""), Fixes: []Fix{
		{Text: "Wait a minute for an election. If there is still no leader, check that every manager reaches port 2377 of the others, and run `swarmdr status` on each."},
	}}
}
