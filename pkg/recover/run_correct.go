package recover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/find"
	"github.com/swarmdr/swarmdr/pkg/recover/internal/hostport"
)

// ErrOptionsChanged is returned by Run for an option that a recovery cannot take once it has begun.
var ErrOptionsChanged = errors.New("a recovery that has begun cannot take this change")

func refuseChange(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ErrOptionsChanged, fmt.Sprintf(format, args...))
}

// argsFor calls RunOptions.Args.
func (o RunOptions) argsFor(j *Journal) ([]string, error) {
	if o.Args == nil || j.isNew {
		return j.Args, nil
	}
	return o.Args(j)
}

// correct gives a resumed recovery the hosts and the addresses in the options. It saves all changes or none.
func (r *run) correct(ctx context.Context, args []string) error {
	if r.journal.isNew {
		return nil
	}
	c := &correction{runState: r.runState, view: r.view}
	e := &r.plan().Evidence
	var err error
	for _, d := range r.o.Gather.Managers {
		if !r.plan().serves() || e.lacksVoter(d.Name) { // a working manager only gives access to the swarm
			err = errors.Join(err, c.setHost(ctx, d, e.Managers))
		}
	}
	for _, d := range r.o.Gather.Workers {
		if !e.isOwnNode(d) && !e.KeepsWorker(d.Name) {
			err = errors.Join(err, c.setHost(ctx, d, e.NewWorkers))
		}
	}
	for _, name := range slices.Sorted(maps.Keys(r.o.Plan.Addresses)) {
		err = errors.Join(err, c.setAddress(ctx, name, r.o.Plan.Addresses[name]))
	}
	if err := errors.Join(err, c.setOwnAddress(ctx)); err != nil {
		return err
	}
	if len(c.notes) == 0 && slices.Equal(args, r.journal.Args) {
		return nil
	}
	for _, text := range c.notes {
		r.o.Progress(text)
	}
	r.journal.Args = args
	return r.journal.save()
}

// isOwnNode reports whether d names this host for the node that it becomes anyway.
func (e *Evidence) isOwnNode(d NamedDaemon) bool {
	sharesThisHost := d.Shares != nil && d.Shares.Name == ""
	return sharesThisHost && !e.isOtherHost() && (d.Name == e.Hostname || d.Name == e.Contents.NodeID)
}

// correction changes the plan of a run, and has a note for each change.
type correction struct {
	*runState
	view  *swarmView
	notes []string
}

// setHost takes another URL of the planned host at any time, and another host until the planned one has joined.
func (c *correction) setHost(ctx context.Context, d NamedDaemon, planned []Manager) error {
	i := slices.IndexFunc(planned, func(m Manager) bool { return m.Name == d.Name })
	if i < 0 {
		return refuseChange("the plan has no such host for %s", d.Name)
	}
	m := &planned[i]
	if !reflect.DeepEqual(m.Shares, d.Shares) {
		return refuseChange("%s would share its host with other nodes than planned", d.Name)
	}
	if m.Host == d.Host {
		return nil
	}
	at := slices.IndexFunc(c.plan().Mapping, func(h MappedHost) bool { return h.Option == d.Name })
	if at < 0 {
		return refuseChange("the plan does not join %s", d.Name)
	}
	h := c.plan().Mapping[at]
	st, err := statusOf(ctx, d.Daemon)
	if err != nil {
		return fmt.Errorf("dockerd does not answer at %s, the corrected host for %s: %w", d.Host, d.Name, err)
	}
	isSameNode := st.State != StateInactive && st.Hostname == cmp.Or(h.Hostname, h.Name)
	if !isSameNode && h.Shares == nil {
		if err := c.refuseOtherHost(ctx, h, d, st); err != nil {
			return err
		}
		m.Status = st
		h.Member = false
		isSameMachine := st.Hostname == h.Hostname && m.reachedAt() == (Manager{Host: d.Host}).reachedAt()
		if !h.Worker && !isSameMachine {
			c.move(d.Name, "")
			c.dropID(h.NodeID)
		}
	}
	c.notes = append(c.notes, fmt.Sprintf("using %s for %s, instead of %s", d.Host, d.Name, m.Host))
	c.reword(d.Name, "("+m.Host+")", "("+d.Host+")")
	m.Host = d.Host
	h.Host = d.Host
	h.Hostname = st.Hostname
	c.journal.remap(at, h)
	return nil
}

func (c *correction) refuseOtherHost(ctx context.Context, h MappedHost, d NamedDaemon, st Status) error {
	isTaken := func(other NamedDaemon) bool {
		return other.Name != d.Name && other.Host == d.Host && other.Shares == nil
	}
	plansNoRenaming := c.plan().Services != nil && h.Hostname == h.Name
	switch {
	case st.State != StateInactive:
		return refuseChange("the host %s for %s is in a swarm already", d.Host, d.Name)
	case slices.ContainsFunc(slices.Concat(c.o.Gather.Managers, c.o.Gather.Workers), isTaken):
		return refuseChange("the host %s is named for two nodes", d.Host)
	case plansNoRenaming && st.Hostname != h.Name:
		return refuseChange("the plan relies on the host name %s, but %s is named %s. Rename that host, and restart its dockerd", h.Name, d.Host, st.Hostname)
	}
	return c.refuseJoined(ctx, d.Name, h)
}

// refuseJoined asks the swarm too, because a run may have ended between a join and its record in the journal.
func (c *correction) refuseJoined(ctx context.Context, name string, h MappedHost) error {
	j := c.journal
	joined := refuseChange("the planned host for %s has joined the swarm already", name)
	step := slices.IndexFunc(j.Plan.Steps, func(s Step) bool { return s.joinsManager(name) || s.is(h.replaceStep()) })
	isPast := j.IsDone(step) || !j.Recovered().IsZero()
	if isPast && !j.hasFailedToReplace(h) {
		return joined
	}
	if step < 0 || !j.isNext(j.Plan.Steps[step]) {
		return nil // no run has begun this join
	}
	_, nodes, err := c.view.listNodes(ctx)
	addr := j.Plan.joinAddress(name)
	if slices.ContainsFunc(nodes, func(n Node) bool {
		isHost := n.Hostname == h.String() || (addr != nil && n.Addr == *addr)
		isWorker := h.Worker || j.Plan.JoinsAsWorker(h)
		return isHost && (n.Voter || (isWorker && n.Ready))
	}) {
		return joined
	}
	return err
}

func (c *correction) setOwnAddress(ctx context.Context) error {
	p := c.plan()
	given := c.o.Plan.Advertise
	if given == "" {
		return nil
	}
	if b, isBroken := find.First(p.Broken, func(b Broken) bool { return b.Here }); isBroken {
		return c.setAddress(ctx, b.Hostname, given)
	}
	addr, err := hostport.Parse(given, p.Address)
	if err == nil && addr != p.Address {
		return refuseChange("the raft log has the address %s for this host, not %s", p.Address, addr)
	}
	return err
}

func (c *correction) setAddress(ctx context.Context, name, given string) error {
	p := c.plan()
	planned := p.joinAddress(name)
	if planned == nil {
		return refuseChange("an address is given for %s, but the plan does not join such a manager", name)
	}
	addr, err := hostport.Parse(given, cmp.Or(*planned, p.Address))
	if err != nil || addr == *planned {
		return err
	}
	b, isBroken := c.brokenManager(name)
	h, _ := find.First(p.Mapping, func(h MappedHost) bool { return h.Option == name || (b.Here && h.IsHere()) })
	if isBroken {
		err = b.move(addr, p.Evidence.Serving)
	} else if addr == p.Address {
		err = refuseChange("%s is the address of this host, so %s cannot have it", addr, name)
	}
	if err := cmp.Or(err, c.refuseJoined(ctx, name, h)); err != nil {
		return err
	}
	c.move(name, addr)
	if !p.identity(h.NodeID).IsOldNode {
		c.dropID(h.NodeID)
	}
	c.notes = append(c.notes, fmt.Sprintf("%s now joins at %s", name, addr))
	return nil
}

// move sets the address at which a manager joins. If it is empty, dockerd chooses.
func (c *correction) move(name, addr string) {
	const chosen = "an address that dockerd chooses"
	if planned := c.plan().joinAddress(name); planned != nil {
		c.reword(name, cmp.Or(*planned, chosen), cmp.Or(addr, chosen))
		*planned = addr
	}
}

// dropID makes a host join as a new node, because the old host could return with the same ID.
func (c *correction) dropID(id string) {
	if c.keepsID(id) {
		c.journal.LostIDs = append(c.journal.LostIDs, id)
	}
}

// reword updates the text of the step that joins a manager.
func (c *correction) reword(name, from, to string) {
	for i, s := range c.plan().Steps {
		if s.joinsManager(name) {
			c.plan().Steps[i].Text = strings.Replace(s.Text, from, to, 1)
		}
	}
}

func (s Step) joinsManager(name string) bool {
	return (s.Kind == StepJoin || s.Kind == StepRejoin) && s.Target == name
}

// joinAddress points to the address at which a manager joins. It is nil if the plan does not join that manager.
func (p *Plan) joinAddress(name string) *string {
	if i := slices.IndexFunc(p.Broken, func(b Broken) bool { return b.Hostname == name }); i >= 0 {
		return &p.Broken[i].Addr
	}
	if i := slices.IndexFunc(p.Evidence.Managers, func(m Manager) bool { return m.Name == name }); i >= 0 && !p.serves() {
		return &p.Evidence.Managers[i].Addr
	}
	return nil
}

// remap replaces a host of the mapping, along with the steps and the problems that are found by its name.
func (j *Journal) remap(at int, h MappedHost) {
	old := j.Plan.Mapping[at]
	j.Plan.Mapping[at] = h
	for i, s := range j.Plan.Steps {
		switch {
		case s.is(old.replaceStep()):
			j.Plan.Steps[i] = h.replaceStep()
		case s.is(old.setUpStep()):
			j.Plan.Steps[i] = h.setUpStep()
		}
	}
	for i, p := range j.Problems {
		if p.Step != "" && p.Node == old.subject() {
			j.Problems[i].Node = h.subject()
		}
	}
}

// adopt brings the journal of a recovery that is repeated up to date with the options.
func (r *run) adopt() error {
	j := r.journal
	p := r.plan()
	steps := len(p.Steps)
	done := len(j.Done)
	j.Checked = j.Recovered()
	j.reopenFailed()
	p.planSetUp(r.o.Plan, j.IsDone)
	j.Problems = slices.DeleteFunc(j.Problems, p.hasDroppedSetUp)
	switch {
	case len(p.Steps) == steps && len(j.Done) == done:
		return nil
	case len(j.Done) < len(p.Steps):
		j.Finished = time.Time{}
	case j.Finished.IsZero():
		j.Finished = time.Now().UTC()
	}
	return j.save()
}
