package cli

import (
	"cmp"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/ops/volume"
	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/rules/successor"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
)

// stopAtError keeps a shell from running the rest of a pasted block after a line has failed.
func stopAtError(lines []string) []string {
	if len(lines) < 2 {
		return lines
	}
	return slices.Concat([]string{"(set -e"}, lines, []string{")"})
}

// leaveCommands spare a node with a new ID, whose vote the recovered swarm may need. A node that has stopped reports
// no ID, and leaves its containers behind.
func (r *replacedReport) leaveCommands() []string {
	id := r.Replaced.NodeID
	return []string{
		"if docker info 2>&1 | grep -qE " + shellQuote("Swarm: locked|NodeID: ("+id+")?$") + "; then docker swarm leave --force; fi",
		"f=" + shellQuote("label=com.docker.swarm.node.id="+id) +
			`; docker ps -aq -f is-task=true -f $f | xargs -r docker rm -f 2>/dev/null || test -z "$(docker ps -q -f is-task=true -f $f)"`, // dockerd may be removing them too
	}
}

// oldName marks the copied and the renamed data.
func (r *replacedReport) oldName() string { return fmt.Sprintf("old-%.6s", r.Replaced.NodeID) }

func (r *replacedReport) copyCommands(ssh []string) []string {
	var paths, containers []string
	for _, l := range outermostLeftovers(r.Data, func(l node.Leftover) bool { return !l.IsShared && !l.IsExcluded }) {
		paths = append(paths, l.Path)
		containers = append(containers, l.Containers...)
	}
	if len(paths) == 0 {
		return []string{}
	}
	forDu := r.copyExclusions(paths)
	forTar := slices.Clone(forDu)
	for _, path := range paths {
		forDu = append(forDu, "."+path)
		forTar = append(forTar, "."+strings.ReplaceAll(path, `\`, `\\`)) // tar reads escapes in names
	}
	login := " | " + shellWords(ssh) + " NEWHOST "
	lines := append([]string{"(cd / && du -smc " + shellWords(forDu) + ") | tail -n 1" + login + shellQuote(checkCopyTarget)}, r.leaveCommands()...)
	if len(containers) > 0 {
		lines = append(lines, "docker stop "+shellWords(slices.Compact(slices.Sorted(slices.Values(containers)))))
	}
	extract := "d=$(sudo mktemp -d " + shellQuote("/var/lib/"+r.oldName()+".XXXX") + ") && sudo tar -C $d -xpf - && echo $d"
	return append(lines, "tar -C / --numeric-owner -cSf - "+shellWords(forTar)+login+shellQuote(extract))
}

// checkCopyTarget reads the size in MiB. It leaves a tenth of that and 1 GiB free, because the target is in production.
const checkCopyTarget = `read n _ && n=$((n * 11 / 10 + 1024)) && f=$(df -m --output=avail /var/lib | tail -n 1) && ` +
	`echo /var/lib needs $n MiB, and has $f MiB free. && sudo test $f -ge $n`

var escapePattern = strings.NewReplacer(`\`, `\\`, "*", `\*`, "?", `\?`, "[", `\[`).Replace

// copyExclusions returns the flags of du and tar for the shared and the excluded data inside the copied paths.
func (r *replacedReport) copyExclusions(copied []string) (flags []string) {
	for _, l := range r.Data {
		path := cmp.Or(l.Path, l.Source)
		isInside := slices.ContainsFunc(copied, func(outer string) bool { return volumes.IsWithin(path, outer) })
		hasWanted := slices.ContainsFunc(r.Data, func(inner node.Leftover) bool { return !inner.IsExcluded && volumes.IsWithin(inner.Path, path) })
		if isInside && !hasWanted {
			flags = append(flags, "--exclude=."+escapePattern(path))
		}
	}
	return flags
}

func shellWords(words []string) string {
	quoted := make([]string, len(words))
	for i, word := range words {
		quoted[i] = shellQuote(word)
	}
	return strings.Join(quoted, " ")
}

// returnCommands begin with the node, so that a wrong ID reaches no constraint.
func (r *replacedReport) returnCommands() []string {
	v := r.Replaced
	labels := map[string]string{successor.Label(v.NodeID): v.Hostname}
	if r.listing != nil {
		maps.Copy(labels, r.listing.Labels)
	}
	update := "docker node update --availability active"
	for _, key := range slices.Sorted(maps.Keys(labels)) {
		update += " --label-add " + shellQuote(key+"="+labels[key])
	}
	lines := []string{update + " NEWID"}
	for _, name := range slices.Sorted(maps.Keys(v.Constraints)) {
		changed := workload.Service{Constraints: v.Constraints[name]}
		changed.ReplaceNodeID(v.NodeID, "NEWID")
		line := "docker service update --detach"
		for i, old := range v.Constraints[name] {
			line += " --constraint-rm " + shellQuote(old) + " --constraint-add " + shellQuote(changed.Constraints[i])
		}
		lines = append(lines, line+" "+shellQuote(name))
	}
	return lines
}

// renameCommands move a volume's files out of the volume, where `docker volume prune` would delete them.
func (r *replacedReport) renameCommands() (lines []string) {
	for _, l := range outermostLeftovers(r.Data, r.withAction(volume.RenameStale)) {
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
