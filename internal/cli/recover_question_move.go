package cli

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/swarmdr/swarmdr/internal/ops/restore"
	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// moveArgs has a placeholder for each address that is not known.
func moveArgs(m *restore.Move) (args []string) {
	if len(m.Replace) > 0 {
		args = append(args, "--replace="+strings.Join(m.Replace, ","))
	}
	if m.NeedsAddress {
		args = append(args, "--advertise-addr="+cmp.Or(m.Advertise, "ADDRESS"))
	}
	if len(m.Fenced) > 0 {
		args = append(args, "--fenced="+strings.Join(m.Fenced, ","))
	}
	for _, name := range slices.Sorted(maps.Keys(m.Addresses)) {
		args = append(args, "--manager-addr="+name+"="+cmp.Or(m.Addresses[name], placeholderOf(recovery.OldNode{Name: name})))
	}
	if p := m.Through; p != nil {
		args = append(args, "--manager="+p.Hostname+"="+sshURL(withoutPort(p.Addr)))
	}
	return args
}

// withNextPlan gives a refusal the command that resolves it, if that is known. flags come from the refused plan.
func (o *recoverOptions) withNextPlan(err error, m *restore.Move, flags string) error {
	if replaced, ok := errors.AsType[*restore.ReplacedSwarmError](err); ok {
		switch {
		case o.kitFile != "" || o.snapshot != "":
		case replaced.HasKit:
			flags += " --kit KITFILE"
		default:
			flags += " --snapshot latest --cluster " + shellQuote(replaced.Old) + " --identity IDENTITY"
		}
		return hinted{err, "to put the old swarm back, run `swarmdr recover plan --other-swarm" + flags + "`. To keep the new swarm, run `swarmdr recover accept`"}
	}
	if m == nil || !errors.Is(err, recovery.ErrAddressGone) {
		return err
	}
	where := ""
	if m.On != "" {
		where = "on " + m.On + " "
		flags = ""
	}
	return hinted{err, bringUpAddress + ". If the change of address is permanent, " + where + "run `swarmdr recover plan" + formatArgs(moveArgs(m)) + flags + "`"}
}

// isForDialog reports whether a move follows from the hosts that the operator has named.
func isForDialog(m *restore.Move) bool {
	return m != nil && m.On == "" && m.Through == nil && !m.NeedsAddress
}

// takeMove sets the flags of a move, and asks for each address that is not known.
func (d *hostDialog) takeMove(m *restore.Move) {
	for _, name := range slices.Sorted(maps.Keys(m.Addresses)) {
		if m.Addresses[name] == "" {
			m.Addresses[name] = d.askAddress(addressQuestion(sanitize.Text(name)), "")
		}
	}
	for _, arg := range moveArgs(m) {
		name, value, _ := splitArg(arg)
		d.set(name, value)
	}
	d.moves = append(d.moves, m)
}

// forgetMove removes the flags that takeMove has set for a manager, which gets another host.
func (d *hostDialog) forgetMove(name string) {
	for _, m := range d.moves {
		d.unset("manager-addr", name+"="+m.Addresses[name])
		d.unset("replace", name)
		if slices.Contains(m.Fenced, name) {
			d.unset("fenced", name)
		}
	}
}

func (d *hostDialog) unset(flag, value string) {
	list := d.c.Flags().Lookup(flag).Value.(pflag.SliceValue)
	must(list.Replace(slices.DeleteFunc(list.GetSlice(), func(other string) bool { return other == value })))
}

// formatMoveQuestion ends with the command that gives all nodes new addresses.
func formatMoveQuestion(s *terminal.Streams, q *restore.Question, flags string) string {
	b := newSheet(s)
	m := &restore.Move{NeedsAddress: true, Advertise: q.OwnAddress, Addresses: map[string]string{}}
	var hosts string
	for _, n := range q.Open() {
		hosts += hostFlag(q, n)
		known := q.Diagnosis.Node(n.NodeID)
		isAtOldAddress := known.Runs() && !known.HasMoved
		if n.Manager && !isAtOldAddress {
			m.Fenced = append(m.Fenced, n.Name)
			m.Addresses[n.Name] = known.NewAddr
		}
	}
	printOldNodes(b, q)
	b.paragraph(describeOldAddress(q))
	printFirstLogins(b, q)
	b.paragraph("Fill in the present addresses. This confirms that the other managers have no quorum. A worker that still runs is redirected, and keeps its data:")
	return b.String() + terminal.Command(0, "swarmdr recover plan"+formatArgs(moveArgs(m))+hosts+flags)
}

// bringUpAddress precedes each offer of a new address.
const bringUpAddress = "if only a network interface or a VPN is down, bring it up, and this manager needs no recovery"

func describeOldAddress(q *restore.Question) string {
	text := "This host no longer has the address " + q.OldAddress + ", at which the other nodes look for it. Check its network first: " + bringUpAddress + "."
	if q.Diagnosis.MayBeCutOff() {
		text += " The other managers may still have a quorum, so check there too."
	}
	return text + " If NAT forwards that address to this host, give it as the present one."
}
