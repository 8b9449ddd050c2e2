package autopilot

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/moby/moby/api/types/swarm"

	"github.com/swarmdr/swarmdr/internal/rules/membership"
)

const (
	longestPause    = 3 * time.Minute
	ineligibleLabel = "swarmdr.ineligible"
)

// spoil may give a spare a defect.
func (w *world) spoil(h *fakeHost) {
	switch w.IntN(12) {
	case 0:
		w.tracef("%s advertises a closed address", h.name)
		h.advertised = "198.51.100.1:2377"
	case 1:
		w.tracef("%s will get no vote", h.name)
		w.noVote[h] = true
	case 2:
		w.tracef("%s will get no log", h.name)
		h.logStuck = true
	case 3, 4:
		h.joinAddr = pick(w, w.hosts[:2]...).raftAddr
	}
}

func (w *world) fault() {
	h := pick(w, w.machines...)
	if w.leader != nil && w.oneIn(5) {
		h = w.leader
	}
	pick(w,
		w.crash, w.crash, w.crash, w.flap, w.flap, w.cutOneWay, w.killAgent, w.misconfigure, w.setTraps, w.setTraps,
		w.changeRole, w.relabel, w.ansible, w.pause, w.removeJournal, w.reinstall, w.failJoin,
	)(h)
}

// undo schedules the end of a fault after a random delay, or makes the fault permanent. It has no
// effect once fault injection has stopped.
func (w *world) undo(what string, do func()) {
	w.tracef("%s", what)
	if seconds := pick(w, 0, 0, 5, 20, 50, 70, 100, 150); seconds > 0 {
		w.after(seconds+w.IntN(10), func() {
			if w.stormy {
				w.tracef("no longer: %s", what)
				do()
			}
		})
	}
}

func (w *world) crash(h *fakeHost) {
	h.down, h.joinStuck, h.joinAddr = true, w.oneIn(6), ""
	w.stopAgent(h)
	w.undo(h.name+" is down", func() { h.down = false })
}

// flap repeatedly isolates the zone of a host, or only the host if it has no zone.
func (w *world) flap(h *fakeHost) {
	zone := h.spec.Labels[h.config.ZoneLabel]
	site := w.names(func(o *fakeHost) bool { return o == h || zone != "" && o.spec.Labels[h.config.ZoneLabel] == zone })
	var toggle func(cut bool, left int)
	toggle = func(cut bool, left int) {
		if cut && (!w.stormy || left == 0) {
			return
		}
		w.tracef("the site %v is cut off: %v", site, cut)
		for _, a := range w.machines {
			for _, b := range w.machines {
				if slices.Contains(site, a.name) != slices.Contains(site, b.name) {
					w.cut[[2]*fakeHost{a, b}] = cut
				}
			}
		}
		w.after(5+w.IntN(50), func() { toggle(!cut, left-1) })
	}
	toggle(true, 2*(1+w.IntN(4)))
}

func (w *world) cutOneWay(h *fakeHost) {
	var links [][2]*fakeHost
	var names []string
	only, outbound := pick(w, nil, pick(w, w.machines...)), w.oneIn(2)
	for _, o := range w.machines {
		if link := [2]*fakeHost{o, h}; o != h && (only == nil || o == only) {
			if outbound {
				link = [2]*fakeHost{h, o}
			}
			w.cut[link], links, names = true, append(links, link), append(names, link[0].name+">"+link[1].name)
		}
	}
	w.undo(fmt.Sprint("the links ", names, " are cut"), func() {
		for _, link := range links {
			delete(w.cut, link)
		}
	})
}

func (w *world) killAgent(h *fakeHost) {
	h.agentDown = true
	w.stopAgent(h)
	w.undo("the agent of "+h.name+" is down", func() { h.agentDown = false })
}

func (w *world) misconfigure(h *fakeHost) {
	a := &h.config.Autopilot
	if w.oneIn(2) {
		a.Mode = "advise"
	} else {
		a.Managers = 8 - w.wanted
	}
	w.undo(fmt.Sprint(h.name, " has the mode ", a.Mode, " and the size ", a.Managers), func() { a.Mode, a.Managers = "act", w.wanted })
}

// trap makes a write of a pilot fail, before or after its effect. strike may be nil.
type trap struct {
	set, afterEffect bool
	strike           func(*fakeHost)
}

func (w *world) setTraps(h *fakeHost) {
	for range 1 + w.IntN(3) {
		w.traps = append(w.traps, make([]trap, w.IntN(4))...)
		w.traps = append(w.traps, trap{true, w.oneIn(2), pick(w, nil, nil, nil, w.killAgent, w.crash)})
	}
	if w.oneIn(2) { // so that there are steps
		w.crash(h)
	}
}

func (w *world) intercept(by *fakeHost, call string, do func() error) error {
	if w.operating {
		return do()
	}
	if by.down || by.agentDown { // a killed agent does not clean up
		return errUnreachable
	}
	verb, _, _ := strings.Cut(call, " ")
	if call != "write "+JournalName && !slices.Contains([]string{"update", "remove", "restart", "rejoin"}, verb) {
		return do()
	}
	var t trap
	if len(w.traps) > 0 {
		t, w.traps = w.traps[0], w.traps[1:]
	}
	if !t.set {
		return w.judge(by, call, do)
	}
	w.tracef("%s by %s fails, after its effect: %v", call, by.name, t.afterEffect)
	if t.afterEffect {
		_ = w.judge(by, call, do) // the response is lost
	}
	if t.strike != nil {
		t.strike(by)
		w.elect()
	}
	return errInjected
}

// canEdit reports whether an operator can change the node of a host, and can afford to lose a vote.
func (w *world) canEdit(h *fakeHost) bool {
	return w.leader != nil && h.listed && w.links().survives(w.voterSet()) > 0
}

func (w *world) changeRole(h *fakeHost) {
	if w.lastTarget != nil && w.oneIn(2) {
		h = w.lastTarget
	}
	w.setRole(h, h.spec.Role != swarm.NodeRoleManager)
}

func (w *world) setRole(h *fakeHost, manager bool) {
	switch {
	case !w.canEdit(h):
		return
	case manager && h.spec.Role == swarm.NodeRoleWorker && w.isReady(h):
		w.tracef("an operator promotes %s", h.name)
		h.spec.Role = swarm.NodeRoleManager
	case !manager && h.voter:
		w.tracef("an operator demotes %s", h.name)
		h.spec.Role, h.voter = swarm.NodeRoleWorker, false
	default:
		return
	}
	w.noteWish(membership.Retire, h, manager)
	w.noteWish(membership.Promote, h, !manager)
}

func setLabel(h *fakeHost, key, value string) {
	labels := map[string]string{key: value}
	for k, v := range h.spec.Labels { // earlier responses share the old map
		if k != key {
			labels[k] = v
		}
	}
	maps.DeleteFunc(labels, func(_, value string) bool { return value == "" })
	h.spec.Labels = labels
}

func (w *world) relabel(h *fakeHost) {
	if label := pick(w, [2]string{"role", "spare"}, [2]string{"role", ""}, [2]string{"role", "db"}, [2]string{h.config.ZoneLabel, "a"}); w.canEdit(h) {
		w.label(h, label[0], label[1])
	}
}

func (w *world) label(h *fakeHost, key, value string) {
	if h.spec.Labels[key] == value {
		return
	}
	w.tracef("an operator gives %s the label %s=%s", h.name, key, value)
	setLabel(h, key, value)
	if key == "role" {
		w.noteWish(membership.Confirm, h, value == "spare" && h.voter)
	}
}

// ansible repeatedly restores the initial spare labels of the hosts, and sometimes their roles.
func (w *world) ansible(h *fakeHost) {
	if w.oneIn(2) { // so that there are steps
		w.crash(h)
	}
	roles, interval := !w.oneIn(3), 20+w.IntN(100)
	var play func()
	play = func() {
		if !w.stormy {
			return
		}
		for _, h := range w.machines {
			if roles {
				w.setRole(h, h.name[0] == 'm')
			}
			if h.name[0] == 'w' && h.listed && w.leader != nil {
				w.label(h, "role", "spare")
			}
		}
		w.after(interval, play)
	}
	play()
	w.pass(2 * interval)
}

// editJournal acts like a `swarmdr autopilot` command on the leader.
func (w *world) editJournal(change func(*membership.Journal)) (ok bool) {
	view := fakeView{w.fakeSwarm, w.leader}
	w.operating = true
	if w.leader != nil {
		w.unlocked(func() {
			ok = UpdateJournal(context.Background(), view, func(j *membership.Journal) error { change(j); return nil }) == nil
		})
	}
	w.operating = false
	return ok
}

func (w *world) pause(h *fakeHost) {
	until := time.Now().Add(longestPause / time.Duration(1+w.IntN(2))).UTC()
	if w.editJournal(func(j *membership.Journal) { j.Pause = &membership.Pause{Until: until, By: h.name} }) {
		w.tracef("an operator pauses the autopilot until %s", until.Format("04:05"))
		w.pausedUntil = until
		w.after(1+w.IntN(30), func() { pick(w, w.removeJournal, w.crash)(h) })
	}
}

func (w *world) removeJournal(*fakeHost) {
	if w.leader != nil && w.stormy {
		w.tracef("an operator removes the journal")
		delete(w.configs, JournalName)
		w.forgive()
	}
}

// reinstall makes a manager leave by force, and join as a new manager at its old address.
func (w *world) reinstall(h *fakeHost) {
	if !h.voter || h == w.leader || !w.canEdit(h) || !w.linked(h, w.leader) {
		return
	}
	w.tracef("%s leaves by force, and joins as a manager", h.name)
	old := *h
	old.down, w.hosts = true, append(w.hosts, &old)
	h.id, h.spec.Labels = h.id+"+", nil
	delete(w.taken, hostStep{membership.Confirm, h}) // the autopilot has taken no label off this new node
	delete(w.reversed, hostStep{membership.Confirm, h})
	delete(w.taken, hostStep{membership.Promote, h}) // nor has it promoted this node
	w.stopAgent(h)
}

func (w *world) failJoin(*fakeHost) {
	if w.leader != nil {
		w.tracef("a join as a manager fails")
		w.hosts = append(w.hosts, &fakeHost{
			id: fmt.Sprint("id-nameless", len(w.hosts)), listed: true, down: true,
			spec: swarm.NodeSpec{Role: swarm.NodeRoleManager, Availability: swarm.NodeAvailabilityActive},
		})
	}
}

// calm stops fault injection. Existing faults persist, unless there is no quorum.
func (w *world) calm() {
	w.tracef("the faults stop")
	w.stormy, w.traps = false, nil
	w.pass(60) // for the last flap
	if w.find(w.canLead) == nil {
		w.tracef("all hosts and links are back")
		clear(w.cut)
		for _, h := range w.machines {
			h.down, h.logStuck = false, false
		}
	}
}

// repair acts as an operator who follows the findings. It leaves to the autopilot the votes, the nodes
// without a host, and one dead host if there are enough other hosts.
func (w *world) repair() {
	w.tracef("an operator repairs the hosts")
	clear(w.cut)
	clear(w.noVote)
	w.tasks = nil
	for _, h := range w.machines {
		h.down = h.down && h.voter && len(w.machines) > w.wanted && w.find(func(o *fakeHost) bool { return o.down }) == h && w.leader != nil
		h.agentDown, h.logStuck, h.joinStuck, h.advertised, h.joinAddr = false, false, false, "", ""
		h.config.Autopilot.Mode, h.config.Autopilot.Managers = "act", w.wanted
	}
	w.pass(60)
	for _, h := range w.machines {
		if !h.listed && !h.down {
			h.id, h.listed, h.spec = h.id+"+", true, swarm.NodeSpec{Role: swarm.NodeRoleWorker, Availability: swarm.NodeAvailabilityActive}
			if w.evicted[h] {
				w.allowPromotion(h, h.id)
			}
		}
		setLabel(h, ineligibleLabel, "")
		if !h.voter {
			setLabel(h, "role", "spare")
		}
	}
	w.editJournal((*membership.Journal).Resume)
	w.forgive()
	clear(w.evicted)
}

// allowPromotion removes the label from the new node of an evicted host, once. The autopilot sets that
// label only after the operator has joined the host.
func (w *world) allowPromotion(h *fakeHost, id string) {
	switch {
	case h.id != id:
	case h.spec.Labels[ineligibleLabel] != "":
		w.label(h, ineligibleLabel, "")
	default:
		w.after(1, func() { w.allowPromotion(h, id) })
	}
}
