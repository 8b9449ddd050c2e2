package quorum

import (
	"fmt"
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/sys/remedy"
	"github.com/swarmdr/swarmdr/internal/sys/words"
)

// reporting returns the managers that have facts.
func (v View) reporting() []Voter {
	return slices.DeleteFunc(slices.Clone(v.Voters), func(m Voter) bool { return m.Facts == nil })
}

// first returns the name of the first manager with such facts, or "".
func (v View) first(has func(*Facts) bool) string {
	for _, m := range v.reporting() {
		if has(m.Facts) {
			return m.name()
		}
	}
	return ""
}

func (h *Facts) hasKit() bool { return h.Kit != nil && h.Kit.Anchor != "" }

func findWrongKey(f *Findings, name string, h Facts) {
	const runbook = "unlock-key-rotated"
	switch {
	case h.KeySource.Kind == "":
		f.Add(StatusCritical, CodeKeyWrong, name, "the given unlock key does not unlock %s", name)
	case h.Locked:
		f.AddFor(runbook, StatusCritical, CodeKeyWrong, name, "%s is locked, and its saved unlock key is wrong", name).
			Fix(remedy.Say("Unlock it with the key that the swarm had when %s stopped", name))
	case h.KeySource.Pending:
		f.AddFor(runbook, StatusOK, CodeKeyWrong, name, "the agent of %s has not saved the swarm's current unlock key yet", name)
	default:
		f.AddFor(runbook, StatusCritical, CodeKeyWrong, name, "%s's saved unlock key is out of date", name).Fix(h.KeySource.saveKey(name))
	}
}

// saveKey explains how to save the swarm's current key. Its commands keep the old key for older
// snapshots.
func (s KeySource) saveKey(host string) remedy.Remedy {
	printKey := remedy.Cmd("docker swarm unlock-key -q")
	switch {
	case s.Kind == KeyFile:
		return remedy.Run(setup.On(host))
	case s.Kind == KeyCommand:
		return remedy.Say("Store the output of %s where the unlock_key_command of %s reads it, and keep the old key", printKey, host)
	case s.Path == "":
		return remedy.Say("Store the output of %s in the systemd credential %s, and keep the old key", printKey, s.Name).Say("Then run %s", restart.On(host))
	}
	write := fmt.Sprintf("(umask 077 && %s > %s.new)", printKey.Line(), s.Path) // the path has no special characters
	if s.Encrypted {
		write = printKey.Line() + " | " + remedy.Cmd("systemd-creds encrypt", "--name="+s.Name, "-", s.Path+".new").Line()
	}
	return remedy.Run(remedy.All(remedy.Cmd(write), remedy.Cmd("mv --backup=numbered", s.Path+".new", s.Path), restart).On(host))
}

// findEscrow reports an unlock key that may be lost with the managers. An escrow file does not count
// until the operator confirms that it is stored elsewhere. Only one manager records that confirmation.
// The finding is advice unless the key has changed since the last escrow, so that it does not change
// the exit code of `quorum`. `status` raises it to a warning.
func (v View) findEscrow(f *Findings) {
	with := func(state EscrowState) string { return v.first(func(h *Facts) bool { return h.Escrow == state }) }
	host := v.first(func(h *Facts) bool { return h.Escrow != "" })
	// findKit reports a key that should be in the stores and is not.
	if host == "" || v.first(func(h *Facts) bool { return h.KeyCopied || (h.hasKit() && (h.Kit.StoresKey || h.Kit.HasKey)) }) != "" {
		return
	}
	status := StatusOK
	key := "the unlock key"
	if with(EscrowOld) != "" && with(EscrowKnown) == "" {
		status = StatusWarning
		key = "the new unlock key"
	}
	confirm := remedy.Cmd("swarmdr key escrow --confirm-copy")
	steps := remedy.Run(createKit.On(host)).Say("If you keep a copy elsewhere, run %s instead", confirm)
	if v.first((*Facts).hasKit) != "" {
		steps = remedy.Say("Keep a copy elsewhere, then run %s", confirm.On(host))
	}
	f.Add(status, CodeNoEscrow, "", "%s has no known copy outside the managers, and no backup can be restored without it", key).Fix(steps)
}

var createKit = remedy.Cmd("swarmdr kit create --identity FILE")

func reissueKit(host string) remedy.Remedy {
	return remedy.Say("Run %s, and replace your copies", remedy.Cmd("swarmdr kit create --kit FILE --out NEWFILE").On(host))
}

func (v View) findKit(f *Findings) {
	if v.first((*Facts).hasKit) == "" {
		if host := v.first(func(h *Facts) bool { return h.Kit != nil }); host != "" {
			f.Add(StatusOK, CodeNoKit, "", "this swarm has no recovery kit").Fix(remedy.Run(createKit.On(host)))
		}
		return
	}
	v.findAnchors(f)
	if host := v.first(func(h *Facts) bool { return h.hasKit() && h.Kit.Outdated }); host != "" {
		f.Add(StatusWarning, CodeKitOutdated, "", "the recovery kit is out of date: the stores or access keys of %s have changed", host).Fix(reissueKit(host))
	} else if !slices.ContainsFunc(v.Voters, mayCheckKit) {
		f.Add(StatusWarning, CodeKitOutdated, "", "the recovery kit may be out of date: no manager is known to use its access key").Fix(reissueKit(v.first((*Facts).hasKit)))
	}
	for _, m := range v.reporting() {
		findRecords(f, m.name(), m.Facts)
	}
}

// mayCheckKit reports whether a manager may notice that the kit's access key is replaced.
func mayCheckKit(m Voter) bool {
	if m.Facts == nil {
		return true
	}
	return m.Facts.hasKit() && !m.Facts.Kit.Unchecked
}

// findAnchors reports managers that maintain different recovery kits. It names all kits, because it is unknown
// which one the operator keeps.
func (v View) findAnchors(f *Findings) {
	var anchors []string
	hosts := map[string][]string{}
	for _, m := range v.reporting() {
		if m.Facts.hasKit() {
			anchor := m.Facts.Kit.Anchor
			if hosts[anchor] = append(hosts[anchor], m.name()); len(hosts[anchor]) == 1 {
				anchors = append(anchors, anchor)
			}
		}
	}
	if len(anchors) < 2 {
		return
	}
	var groups []string
	for _, anchor := range anchors {
		groups = append(groups, "one on "+words.List(hosts[anchor]))
	}
	f.Add(StatusWarning, CodeKitDiffers, "", "the managers maintain different recovery kits (%s)", strings.Join(groups, "; ")).
		Fix(remedy.Say("Run %s, with the kit that you keep", setupKit.On("each of them")))
}

func findRecords(f *Findings, name string, h *Facts) {
	k := h.Kit
	switch {
	case k == nil:
		f.Add(StatusWarning, CodeNoKit, name, "%s does not maintain the recovery kit", name).
			Fix(remedy.Say("Upgrade swarmdr if it is older, and run %s", setup.On(name)))
	case k.Anchor == "":
		f.Add(StatusWarning, CodeNoKit, name, "%s does not maintain the recovery kit", name).Fix(remedy.Run(setup.On(name)))
	case h.ReplacedCluster != "":
	case k.OtherSwarm:
		f.Add(StatusWarning, CodeNoKit, name, "the recovery kit of %s belongs to its earlier swarm", name).
			Fix(remedy.Say("Run %s, or %s if this swarm has a kit", remedy.Cmd("swarmdr kit create --new-anchor --identity OLDKIT --out NEWKIT").On(name), setupKit))
	case k.Revoked:
		f.Add(StatusWarning, CodeKitUntrusted, name, "the signer of %s is revoked, so the recovery kit rejects its backups", name).
			Fix(remedy.RunAfter("If you trust the host", setupKit.On(name)))
	case k.IsComplete(h.Key), k.Read == 0 && k.Error == "":
	case k.KeysRejected:
		f.Add(StatusWarning, CodeKitIncomplete, name, "%s cannot update the records of the recovery kit: %s", name, k.Error).
			Fix(remedy.Say("On %s, save the bucket's current keys in FILE, and run %s", name, remedy.Cmd("swarmdr setup --credentials-file FILE")))
	case k.Error != "":
		f.Add(StatusWarning, CodeKitIncomplete, name, "%s cannot update the records of the recovery kit", name).
			Because(k.Error).
			Fix(remedy.Run(remedy.Cmd("swarmdr store check").On(name)))
	case !k.Trusted && !k.Endorsed:
		f.Add(StatusWarning, CodeKitUntrusted, name, "the recovery kit does not trust the backups of %s", name).Fix(remedy.Run(setupKit.On(name)))
	default:
		f.Add(StatusWarning, CodeKitIncomplete, name, "a store lacks records that the recovery kit needs from %s", name).Fix(remedy.Run(hotBackup.On(name)))
	}
}
