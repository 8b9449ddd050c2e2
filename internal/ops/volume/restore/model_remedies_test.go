package restore_test

import (
	"errors"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/dev/test/volumetest"
	"github.com/swarmdr/swarmdr/internal/ops/volume"
	volumebackup "github.com/swarmdr/swarmdr/internal/ops/volume/backup"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/inventory"
)

// allFindings returns the failures last, because their remedy is only to try again.
func (m *model) allFindings() (all []volumetest.Finding) {
	r := m.Report()
	for _, b := range r.Data.Services {
		if b.Requested && !b.ByPolicy { // Problems takes these from the report of the quorum
			for _, f := range b.Findings(inventory.Due{}) {
				all = append(all, volumetest.Finding{Subject: b.Service, Text: f.Text})
			}
		}
	}
	var failures []volumetest.Finding
	for _, f := range r.Problems() {
		if f.Code == quorum.CodeDataFailed {
			failures = append(failures, volumetest.Finding{Subject: f.Subject, Text: f.Text})
		} else {
			all = append(all, volumetest.Finding{Subject: f.Subject, Text: f.Text})
		}
	}
	return append(all, failures...)
}

// followRemedies ends the faults that make backups and restores fail, and then does what the findings say until none is left. Each
// remedy must end its finding, and leave the other services protected. The next run of the backups checks each mount.
func (m *model) followRemedies() {
	m.Log("remedies")
	m.setLacksLayers(false)
	activateNodes(m.world)
	m.writeAll()
	if m.hasLostObject {
		m.runBackups() // to find the damage
	}
	followed := map[volumetest.Finding]bool{}
	for findings := m.allFindings(); len(findings) > 0 && !m.Failed(); findings = m.allFindings() {
		f, before := findings[0], m.calledProtected()
		if followed[f] || len(followed) > 30 {
			m.Errorf("the remedy has not ended the finding: %s", f.Text)
			return
		}
		followed[f] = true
		m.Logf("finding: %s", f.Text)
		m.follow(f)
		m.track()
		after := m.calledProtected()
		for _, service := range before {
			if service != f.Subject && !slices.Contains(after, service) && !m.hasLostObject {
				m.Errorf("after the remedy, %s", m.VerdictOf(m.Report(), service))
			}
		}
	}
	for _, f := range m.MovesInServices() {
		if !m.Failed() && m.Inventory().Service(f.Subject).Requested() {
			m.Errorf("status has no finding, but services says about %s: %s", f.Subject, f.Text)
		}
	}
}

var quotedCommand = regexp.MustCompile("`([^`]+)`")

// follow takes the sentences with commands as alternatives, and chooses the last one whose condition is true.
func (m *model) follow(f volumetest.Finding) {
	var chosen []func()
	acceptsData := m.noise.IntN(3) == 0 || !m.canRestore(f)
	for _, sentence := range strings.Split(f.Text, ". ") {
		var steps []func()
		for _, match := range quotedCommand.FindAllStringSubmatch(sentence, -1) {
			steps = append(steps, m.parseCommand(match[1]))
		}
		if len(steps) > 0 && m.holds(sentence, acceptsData) {
			chosen = steps
		}
	}
	switch {
	case strings.Contains(f.Text, "Build or pull"):
		m.supplyImage(f.Subject)
	case f.Subject == cacheService:
		m.wishes.givesUpCache = true
	case len(chosen) > 0:
	case m.isMistyped(f.Subject):
		m.toggleLabel(f.Subject, mistypedLabel, "")
	case strings.Contains(f.Text, "Put the labels into its stack file"):
		m.Edit(f.Subject, func(s *workload.Service) {
			s.Labels = volumetest.Labels("=true")
			maps.Copy(s.Labels, m.labelsOf[f.Subject])
		})
	default:
		m.Errorf("the finding has no remedy: %s", f.Text)
	}
	for _, step := range chosen {
		step()
		m.track()
	}
}

func (m *model) holds(sentence string, acceptsData bool) bool {
	begins := func(words string) bool { return strings.HasPrefix(sentence, words) }
	switch {
	case begins("Only if the data is right"), begins("Only if this change was intended"):
		return acceptsData
	case begins("If the registry " + outerRegistry), begins("If they need no backup"), begins("If the data is missing"), begins("If data is lost"):
		return true
	case begins("If its files must match"): // a busy machine may exceed the pause
		return true
	case begins("If the registry " + innerRegistry), begins("If you back it up in another way"), begins("If it shrinks like this"):
		return false
	case begins("Only if that finds a loss"): // the backup then causes another finding
		return false
	case begins("If "), begins("Only if "):
		m.Fatalf("the model does not know this condition: %s", sentence)
	}
	return true
}

// canRestore is false if the manual says that a restore refuses, or if the data is not what makes a backup suspect.
func (m *model) canRestore(f volumetest.Finding) bool {
	if m.everLostObject || strings.Contains(f.Text, "the method has changed") {
		return false
	}
	mayShare := func(service string) bool {
		return slices.ContainsFunc(m.Spec(service).Mounts, func(mount workload.Mount) bool { return !strings.HasPrefix(mount.Source, service) })
	}
	return !mayShare(f.Subject) || !slices.ContainsFunc(m.names, func(other string) bool {
		return other != f.Subject && mayShare(other) && len(running(m.world, other)) > 0
	})
}

// parseCommand returns a function that does what the command line would.
func (m *model) parseCommand(line string) func() {
	words := strings.Fields(strings.ReplaceAll(line, "'", "")) // no word of the model has a space
	match := func(pattern string) bool { return regexp.MustCompile("^" + pattern + "$").MatchString(line) }
	var run func() error
	switch {
	case match(`swarmdr setup --volumes all`):
		return m.chooseAll
	case match(`swarmdr setup --volumes external`):
		run = func() error { return errors.New("the model has no other backups") }
	case match(`swarmdr volume policy( --(exclude|include|set|remove) \S+)+`):
		run = func() error { return m.changePolicy(parsePolicyChange(words[3:])) }
	case match(`swarmdr volume backup( \w+( --accept)?)?`):
		return func() { m.record(parseBackup(words[3:])) } // the findings show whether it has worked
	case match(`swarmdr volume backup --repair`):
		return func() { m.record(volumebackup.Options{Repair: true}) }
	case match(`swarmdr volume restore \w+ .*`):
		run = func() error { return m.restoreAsAdvised(m.ParseRestore(line)) }
	case match(`swarmdr volume remove --damaged`):
		run = m.removeDamaged
	case match(`docker service update --force \w+`):
		return func() { m.forceUpdate(words[4]) }
	case match(`docker service update( --constraint-rm \S+)* --constraint-add node.hostname==\w+ \w+`):
		return func() { m.Restart(words[len(words)-1], strings.TrimPrefix(words[len(words)-2], "node.hostname==")) }
	default:
		m.Fatalf("the model does not know the command `%s`", line)
	}
	return func() {
		if err := run(); err != nil {
			m.Errorf("`%s` has failed: %v", line, err)
		}
	}
}

func parsePolicyChange(args []string) (c volumebackup.PolicyChange) {
	lists := map[string]*[]string{"--exclude": &c.Exclude, "--include": &c.Include, "--set": &c.Set, "--remove": &c.Remove}
	for pair := range slices.Chunk(args, 2) {
		*lists[pair[0]] = append(*lists[pair[0]], pair[1])
	}
	return c
}

func parseBackup(args []string) volumebackup.Options {
	return volumebackup.Options{Services: args[:min(1, len(args))], Accept: slices.Contains(args, "--accept")}
}

func (m *model) restoreAsAdvised(c volumetest.RestoreCall) error {
	_, err := m.Restore(c.Service, c.Options)
	maps.DeleteFunc(m.protected, func(u use, _ string) bool { return u.service == c.Service })
	return err
}

func (m *model) removeDamaged() error {
	o := volume.RemoveOptions{Damaged: true, Progress: func(text string) { m.Log(text) }}
	_, err := m.Open().RemoveSelected(m.Context(), o)
	if unconfirmed, ok := errors.AsType[volume.UnconfirmedError](err); ok {
		o.Token = unconfirmed.Token
		_, err = m.Open().RemoveSelected(m.Context(), o)
	}
	return err
}
