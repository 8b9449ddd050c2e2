package cli

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/standing"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/volume"
	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/rules/replacement"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/internal/sys/units"
	"github.com/swarmdr/swarmdr/internal/sys/words"
)

// replacedReport is the status of a host that was replaced or removed.
type replacedReport struct {
	Status   quorum.Status        `json:"status"`
	Problems []quorum.Finding     `json:"problems"`
	Replaced *replacement.Verdict `json:"replaced"`
	volume.Leftovers
	// Commands are lines for a root shell. Each list can be repeated, even after the host has joined again.
	Commands struct {
		Copy     []string `json:"copy"`
		Retire   []string `json:"retire"`
		Rejoin   []string `json:"rejoin"`
		Overrule []string `json:"overrule"`
		// Return follows Rejoin, on a manager. It is empty unless the host has the current data.
		Return []string `json:"return,omitempty"`
	} `json:"commands"`
	// listing is nil if the host does not remember its node.
	listing *replacement.Listing
}

// printReplaced returns the exit status of a critical finding.
func printReplaced(ctx context.Context, s *terminal.Streams, h *host.Host, known standing.Known, asJSON bool) (err error) {
	r := newReplacedReport(known, volume.FindLeftovers(ctx, h, known), engine.OperatorSSH())
	if asJSON {
		err = terminal.WriteJSON(s.Out, r)
	} else {
		_, err = fmt.Fprint(s.Out, r.text(s.Screen))
	}
	if err != nil {
		return err
	}
	return exitStatus{int(r.Status)}
}

func newReplacedReport(known standing.Known, found volume.Leftovers, ssh []string) *replacedReport {
	v := known.Verdict
	r := &replacedReport{Status: quorum.StatusCritical, Replaced: v, Leftovers: found, listing: known.Listing}
	var problems quorum.Findings
	problems.AddFor("old-hosts-back", r.Status, quorum.CodeHostReplaced, v.Hostname, "%s", v).Explain(v.DescribeRunning())
	r.Problems = problems
	r.Commands.Copy = r.copyCommands(ssh)
	r.Commands.Retire = append(r.leaveCommands(), "systemctl disable --now swarmdr")
	r.Commands.Rejoin = slices.Concat(r.leaveCommands(), r.renameCommands(), []string{
		"docker info 2>&1 | grep -q 'Swarm: active' || docker swarm join --availability drain --token TOKEN MANAGER",
		"swarmdr setup",
	})
	r.Commands.Overrule = []string{"swarmdr recover accept"}
	if v.IsOnlyRemoved() && !r.HasStale() {
		r.Commands.Rejoin = append(r.Commands.Rejoin, "docker info --format 'NEWID is {{.Swarm.NodeID}}'")
		r.Commands.Return = r.returnCommands()
	}
	return r
}

// withAction selects the data by what Rejoin does with it.
func (r *replacedReport) withAction(a volume.RejoinAction) func(node.Leftover) bool {
	return func(l node.Leftover) bool { return r.OnRejoin(l) == a }
}

// instruction is a label, its text, and the commands below it.
type instruction struct {
	label, text string
	commands    []string
}

func (r *replacedReport) text(screen terminal.Screen) string {
	var b strings.Builder
	field := func(label string, style terminal.Style, text string) {
		b.WriteString(screen.Advice(label, terminal.LabelWidth, style, text))
	}
	field(r.Status.String(), terminal.Bad, r.Problems[0].Text+".")
	field("Agent", terminal.Plain, "The agent does not unlock, back up, ship or expire. It stops no container.")
	for _, text := range r.warnings() {
		field("warning", terminal.Warning, text)
	}
	b.WriteString("\n" + r.table(screen) + "\n")
	for _, i := range r.instructions() {
		field(i.label, terminal.Plain, i.text)
		for _, line := range stopAtError(i.commands) {
			b.WriteString(terminal.Command(terminal.LabelWidth, line))
		}
	}
	return b.String()
}

// instructions puts the choice that cannot be taken back after any doubt.
func (r *replacedReport) instructions() []instruction {
	const (
		shell = "Use a root shell on this host (`sudo -s`). See `swarmdr runbook old-hosts-back`."
		leave = "copy the data if you need it. Then retire or rejoin this host, and never its successor. Each of these leaves the old swarm for good, " +
			"which stops its tasks here. " + shell
	)
	v := r.Replaced
	retire := instruction{"Retire", "Keep the data, and take this host out of service:", r.Commands.Retire}
	exits := slices.Concat(r.copyInstructions(), []instruction{retire}, r.rejoinInstructions())
	switch {
	case len(r.Commands.Return) > 0:
		return slices.Concat([]instruction{{"To do", r.describeCurrent() + " " + shell, nil}}, r.rejoinInstructions(), []instruction{retire})
	case v.IsRemoved:
		overrule := instruction{"Overrule", "Only if this host's swarm is the real one, and the host has not left it:", r.Commands.Overrule}
		return slices.Concat([]instruction{{"To do", "First " + leave, nil}}, exits, []instruction{overrule})
	}
	return append([]instruction{
		{"To do", "Which swarm is the real one? Only the backups show this recovery, and no manager confirms it. Check whether " + v.By + " runs your services.", nil},
		{"Overrule", "If the recovery was a rehearsal or was given up, stop the swarm of " + v.By + ". Then let this host continue:", r.Commands.Overrule},
		{"Otherwise", "If the swarm of " + v.By + " is the real one, " + leave, nil},
	}, exits...)
}

func (r *replacedReport) describeCurrent() string {
	if r.StoreError != "" {
		return "This disk has the current data, unless somebody has restored it on another node. To bring its services back to it, follow Rejoin and Return."
	}
	return "This disk has the current data: no backup shows that the swarm has it elsewhere. To bring its services back to it, follow Rejoin and Return."
}

func (r *replacedReport) copyInstructions() []instruction {
	if len(r.Commands.Copy) == 0 {
		return nil
	}
	text := "Copy the data into a new directory on NEWHOST, which runs the recovered service:"
	if excluded := r.list(func(l node.Leftover) bool { return !l.IsShared && l.IsExcluded }); excluded != "" {
		text = "This omits what the backups exclude: " + excluded + ". " + text
	}
	return []instruction{{"Copy", text, r.Commands.Copy}}
}

func (r *replacedReport) rejoinInstructions() []instruction {
	v := r.Replaced
	role := "manager"
	if v.IsWorker {
		role = "worker"
	}
	action := "Keep all data in place"
	if slices.ContainsFunc(r.Data, r.withAction(volume.RenameStale)) {
		action = "Rename the stale data"
	}
	text := fmt.Sprintf("%s, and join as a drained node. `docker swarm join-token %s` on %s prints TOKEN and MANAGER:", action, role, v.By)
	rejoin := instruction{"Rejoin", text, r.Commands.Rejoin}
	if len(r.Commands.Return) == 0 {
		return []instruction{rejoin, {"", r.describeActivation(), nil}}
	}
	text = "Then, on " + v.By + ", give the new node the old node's labels and constraints:"
	if r.listing == nil {
		text = "The old node's labels are not known, so add them yourself. " + text
	}
	check := "`swarmdr status` on " + v.By + " then names each service that still waits, and shows how to send back one that has moved away."
	return []instruction{rejoin, {"Return", text, r.Commands.Return}, {"", check, nil}}
}

func (r *replacedReport) warnings() (all []string) {
	v := r.Replaced
	if v.IsProvisional {
		all = append(all, "The recovery is still running on "+v.By+", and may join this host again. Wait until it has finished.")
	}
	if v.IsWorker && !v.IsRemoved {
		all = append(all, "If the recovery has kept this worker and its data, use `swarmdr recover worker` instead of the commands below.")
	}
	if shared := r.list(func(l node.Leftover) bool { return l.IsShared && l.HasWriter }); shared != "" {
		all = append(all, "Tasks on this host can write to shared storage that the swarm of "+v.By+" may use too: "+shared+". If that swarm runs, retire this host now. It can rejoin later.")
	}
	if r.StoreError != "" {
		all = append(all, "The backups cannot be read, so the list may be incomplete: "+r.StoreError)
	}
	if r.DataError != "" {
		all = append(all, "The list of data is incomplete: "+r.DataError)
	}
	return all
}

func (r *replacedReport) describeActivation() string {
	text := "The node gets no tasks until you activate it, as the runbook shows. Do that only if no other node has its host name, and no stale data is left in place."
	if left := r.list(r.withAction(volume.KeepStale)); left != "" {
		text += " Stale, but not safe to rename: " + left + "."
	}
	if left := r.list(r.withAction(volume.KeepOnlyCopy)); left != "" {
		text += " Not renamed, because this may be the only copy: " + left + "."
	}
	if shared := r.list(r.withAction(volume.KeepShared)); shared != "" {
		text += " Not renamed, because it is shared: " + shared + "."
	}
	return text
}

func (r *replacedReport) list(isChosen func(node.Leftover) bool) string {
	var names []string
	for _, l := range r.Data {
		if isChosen(l) {
			names = append(names, l.String())
		}
	}
	return words.List(names)
}

func (r *replacedReport) table(screen terminal.Screen) string {
	format := func(t time.Time, ifZero string) string {
		if t.IsZero() {
			return ifZero
		}
		return units.Time(t)
	}
	noBackup := "none"
	if r.StoreError != "" {
		noBackup = "unknown"
	}
	rows := [][]string{{"DATA ON THIS DISK", "LAST WRITE", "LAST BACKUP", "NOW ON", "SERVICE"}}
	for _, l := range r.Data {
		if !l.IsShared {
			services := cmp.Or(strings.Join(l.Services, ", "), "unknown")
			rows = append(rows, []string{l.String(), format(l.LastWrite, "unknown"), format(l.LastBackup, noBackup), cmp.Or(l.CurrentOn, "-"), services})
		}
	}
	if len(rows) == 1 {
		return screen.Field("Data", terminal.LabelWidth, terminal.Plain, "No volume or path of a service was found on this disk.")
	}
	return screen.Table(rows)
}
