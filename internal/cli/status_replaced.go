package cli

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/volume"
	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/rules/replacement"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/internal/sys/units"
	"github.com/swarmdr/swarmdr/internal/sys/words"
)

// replacedReport is the status of a replaced host.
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
	} `json:"commands"`
}

// printReplaced returns the exit status of a critical finding.
func printReplaced(ctx context.Context, s *terminal.Streams, h *host.Host, v *replacement.Verdict, asJSON bool) (err error) {
	r := newReplacedReport(v, volume.FindLeftovers(ctx, h, v))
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

func newReplacedReport(v *replacement.Verdict, found volume.Leftovers) *replacedReport {
	r := &replacedReport{Status: quorum.StatusCritical, Replaced: v, Leftovers: found}
	r.Problems = []quorum.Finding{{
		Code: quorum.CodeHostReplaced, Status: r.Status, Subject: v.Hostname, Text: v.String() + ". " + v.DescribeRunning(), Runbook: "old-hosts-back",
	}}
	r.Commands.Copy = r.copyCommands()
	r.Commands.Retire = append(r.leaveCommands(), "systemctl disable --now swarmdr")
	r.Commands.Rejoin = slices.Concat(r.leaveCommands(), r.renameCommands(), []string{
		"docker info 2>&1 | grep -q 'Swarm: active' || docker swarm join --availability drain --token TOKEN MANAGER",
		"swarmdr setup",
	})
	r.Commands.Overrule = []string{"swarmdr recover accept"}
	return r
}

// leaveCommands spare a node with a new ID, whose vote the recovered swarm may need. A node that has stopped reports
// no ID, and leaves its containers behind.
func (r *replacedReport) leaveCommands() []string {
	id := r.Replaced.NodeID
	return []string{
		"if docker info 2>&1 | grep -qE " + shellQuote("Swarm: locked|NodeID: ("+id+")?$") + "; then docker swarm leave --force; fi",
		"f=" + shellQuote("label=com.docker.swarm.node.id="+id) +
			`; docker ps -aq -f is-task=true -f $f | xargs -r docker rm -f 2>/dev/null; ! docker ps -q -f is-task=true -f $f | grep .`, // dockerd may be removing them too
	}
}

// oldName marks the copied and the renamed data.
func (r *replacedReport) oldName() string { return fmt.Sprintf("old-%.6s", r.Replaced.NodeID) }

func (r *replacedReport) copyCommands() []string {
	var paths, containers []string
	for _, l := range outermostLeftovers(r.Data, func(l node.Leftover) bool { return !l.IsShared }) {
		paths = append(paths, shellQuote("."+strings.ReplaceAll(l.Path, `\`, `\\`))) // tar reads escapes in names
		for _, name := range l.Containers {
			containers = append(containers, shellQuote(name))
		}
	}
	if len(paths) == 0 {
		return []string{}
	}
	lines := r.leaveCommands()
	if len(containers) > 0 {
		slices.Sort(containers)
		lines = append(lines, "docker stop "+strings.Join(slices.Compact(containers), " "))
	}
	extract := "d=$(sudo mktemp -d " + shellQuote("/var/lib/"+r.oldName()+".XXXX") + ") && sudo tar -C $d -xpf - && echo $d"
	return append(lines, "tar -C / --numeric-owner -cSf - "+strings.Join(paths, " ")+" | ssh NEWHOST "+shellQuote(extract))
}

// renameCommands move a volume's files out of the volume, where `docker volume prune` would delete them.
func (r *replacedReport) renameCommands() (lines []string) {
	for _, l := range outermostLeftovers(r.Data, func(l node.Leftover) bool { return l.IsMovable }) {
		if l.DataRoot == "" {
			lines = append(lines, moveOnceCommand(l.Path, l.Path+"."+r.oldName()))
			continue
		}
		kept := filepath.Join(l.DataRoot, l.Source+"."+r.oldName())
		lines = append(lines, moveOnceCommand(l.Path, kept), removeMovedVolumeCommand(l))
	}
	return lines
}

func moveOnceCommand(from, to string) string {
	return fmt.Sprintf(`d=%s; test -e "$d" || mv %s "$d"`, shellQuote(to), shellQuote(from))
}

// removeMovedVolumeCommand removes a local volume only while its data directory is missing. That spares a volume
// whose files were not moved, and a new volume of the same name.
func removeMovedVolumeCommand(l node.Leftover) string {
	const format = `d=%s; if test -d "${d%%/*}" && ! test -e "$d"; then docker volume rm %s; fi`
	return fmt.Sprintf(format, shellQuote(l.Path), shellQuote(l.Source))
}

// outermostLeftovers returns the chosen data, without the paths that lie inside other chosen data.
func outermostLeftovers(all []node.Leftover, isChosen func(node.Leftover) bool) (outer []node.Leftover) {
	for _, l := range slices.SortedStableFunc(slices.Values(all), func(a, b node.Leftover) int { return cmp.Compare(a.Path, b.Path) }) {
		if isChosen(l) && !slices.ContainsFunc(outer, func(o node.Leftover) bool { return volumes.IsWithin(l.Path, o.Path) }) {
			outer = append(outer, l)
		}
	}
	return outer
}

func (r *replacedReport) text(screen terminal.Screen) string {
	var b strings.Builder
	field := func(label string, style terminal.Style, text string, commands ...string) {
		b.WriteString(screen.Field(label, terminal.LabelWidth, style, text))
		for _, line := range commands {
			b.WriteString(terminal.Command(terminal.LabelWidth, line))
		}
	}
	v := r.Replaced
	field(r.Status.String(), terminal.Bad, r.Problems[0].Text)
	field("Agent", terminal.Plain, "The agent does not unlock, back up, ship or expire. It stops no container.")
	for _, text := range r.warnings() {
		field("warning", terminal.Warning, text)
	}
	b.WriteString("\n" + r.table(screen) + "\n")
	field("To do", terminal.Plain, "As root on this host, and never on its successor, copy the data if you need it. Then retire or rejoin the host. "+
		"Each of these leaves the old swarm for good, which stops its tasks here. See `swarmdr runbook "+r.Problems[0].Runbook+"`.")
	if len(r.Commands.Copy) > 0 {
		field("Copy", terminal.Plain, "Copy the data into a new directory on NEWHOST, which runs the recovered service:", r.Commands.Copy...)
	}
	field("Retire", terminal.Plain, "Keep the data, and take this host out of service:", r.Commands.Retire...)
	role := "manager"
	if v.IsWorker {
		role = "worker"
	}
	field("Rejoin", terminal.Plain, fmt.Sprintf("Rename the stale data, and join as a drained node. `docker swarm join-token %s` on %s in the recovered swarm prints TOKEN and MANAGER:", role, v.By), r.Commands.Rejoin...)
	field("", terminal.Plain, r.describeActivation())
	field("Overrule", terminal.Plain, "Only if this host's swarm is the real one, and the host has not left it:", r.Commands.Overrule...)
	return b.String()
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
		all = append(all, "Tasks on this host can write to shared storage that the recovered swarm may use too: "+shared+". Retire this host now. It can rejoin later.")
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
	if left := r.list(func(l node.Leftover) bool { return !l.IsShared && !l.IsMovable }); left != "" {
		text += " These commands do not rename " + left + "."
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
	rows := [][]string{{"DATA ON THIS DISK", "LAST WRITE", "LAST BACKUP", "SERVICE"}}
	for _, l := range r.Data {
		if !l.IsShared {
			rows = append(rows, []string{l.String(), format(l.LastWrite, "unknown"), format(l.LastBackup, noBackup), cmp.Or(strings.Join(l.Services, ", "), "unknown")})
		}
	}
	if len(rows) == 1 {
		return screen.Field("Data", terminal.LabelWidth, terminal.Plain, "No volume or path of a service was found on this disk.")
	}
	return screen.Table(rows)
}
