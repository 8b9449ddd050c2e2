package volume

import (
	"errors"
	"flag"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/inventory"
)

// finding is a problem that status prints.
type finding struct{ subject, text string }

// allFindings returns the failures last, because their remedy is only to try again.
func (m *model) allFindings() (all []finding) {
	r := m.report()
	for _, b := range r.Data.Services {
		if b.Requested && !b.ByPolicy { // Problems takes these from the report of the quorum
			for _, f := range b.Findings(inventory.Due{}) {
				all = append(all, finding{b.Service, f.Text})
			}
		}
	}
	var failures []finding
	for _, f := range r.Problems() {
		if f.Code == quorum.CodeDataFailed {
			failures = append(failures, finding{f.Subject, f.Text})
		} else {
			all = append(all, finding{f.Subject, f.Text})
		}
	}
	return append(all, failures...)
}

// followRemedies ends the faults that make backups and restores fail, and then does what the findings say until none is left. Each
// remedy must end its finding, and leave the other services protected. The next run of the backups checks each mount.
func (m *model) followRemedies() {
	m.Log("remedies")
	m.setLacksLayers(false)
	m.activateNodes()
	m.writeAll()
	if m.hasLostObject {
		m.runBackups() // to find the damage
	}
	followed := map[finding]bool{}
	for findings := m.allFindings(); len(findings) > 0 && !m.Failed(); findings = m.allFindings() {
		f, before := findings[0], m.calledProtected()
		if followed[f] || len(followed) > 30 {
			m.Errorf("the remedy has not ended the finding: %s", f.text)
			return
		}
		followed[f] = true
		m.Logf("finding: %s", f.text)
		m.follow(f)
		m.track()
		after := m.calledProtected()
		for _, service := range before {
			if service != f.subject && !slices.Contains(after, service) && !m.hasLostObject {
				m.Errorf("after the remedy, %s", m.verdictOf(m.report(), service))
			}
		}
	}
	for _, f := range m.movesInServices() {
		if !m.Failed() && m.inventory().Service(f.subject).Requested() {
			m.Errorf("status has no finding, but services says about %s: %s", f.subject, f.text)
		}
	}
}

var quotedCommand = regexp.MustCompile("`([^`]+)`")

// follow takes the sentences with commands as alternatives, and chooses the last one whose condition is true.
func (m *model) follow(f finding) {
	var chosen []func()
	acceptsData := m.noise.IntN(3) == 0 || !m.canRestore(f)
	for _, sentence := range strings.Split(f.text, ". ") {
		var steps []func()
		for _, match := range quotedCommand.FindAllStringSubmatch(sentence, -1) {
			steps = append(steps, m.parseCommand(match[1]))
		}
		if len(steps) > 0 && m.holds(sentence, acceptsData) {
			chosen = steps
		}
	}
	switch {
	case strings.Contains(f.text, "Build or pull"):
		m.supplyImage(f.subject)
	case f.subject == cacheService:
		m.wishes.givesUpCache = true
	case len(chosen) > 0:
	case m.isMistyped(f.subject):
		m.toggleLabel(f.subject, mistypedLabel, "")
	case strings.Contains(f.text, "Put the labels into its stack file"):
		m.edit(f.subject, func(s *workload.Service) {
			s.Labels = labels("=true")
			maps.Copy(s.Labels, m.labelsOf[f.subject])
		})
	default:
		m.Errorf("the finding has no remedy: %s", f.text)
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
func (m *model) canRestore(f finding) bool {
	if m.everLostObject || strings.Contains(f.text, "the method has changed") {
		return false
	}
	mayShare := func(service string) bool {
		return slices.ContainsFunc(m.spec(service).Mounts, func(mount workload.Mount) bool { return !strings.HasPrefix(mount.Source, service) })
	}
	return !mayShare(f.subject) || !slices.ContainsFunc(m.names, func(other string) bool {
		return other != f.subject && mayShare(other) && len(m.running(other)) > 0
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
		return func() { m.record(BackupOptions{Repair: true}) }
	case match(`swarmdr volume restore \w+ .*`):
		run = func() error { return m.restoreAsAdvised(m.parseRestore(line)) }
	case match(`swarmdr volume remove --damaged`):
		run = m.removeDamaged
	case match(`docker service update --force \w+`):
		return func() { m.forceUpdate(words[4]) }
	case match(`docker service update( --constraint-rm \S+)* --constraint-add node.hostname==\w+ \w+`):
		return func() { m.restart(words[len(words)-1], strings.TrimPrefix(words[len(words)-2], "node.hostname==")) }
	default:
		m.Fatalf("the model does not know the command `%s`", line)
	}
	return func() {
		if err := run(); err != nil {
			m.Errorf("`%s` has failed: %v", line, err)
		}
	}
}

func parsePolicyChange(args []string) (c PolicyChange) {
	lists := map[string]*[]string{"--exclude": &c.Exclude, "--include": &c.Include, "--set": &c.Set, "--remove": &c.Remove}
	for pair := range slices.Chunk(args, 2) {
		*lists[pair[0]] = append(*lists[pair[0]], pair[1])
	}
	return c
}

func parseBackup(args []string) BackupOptions {
	return BackupOptions{Services: args[:min(1, len(args))], Accept: slices.Contains(args, "--accept")}
}

// restoreCall is a command line of volume restore.
type restoreCall struct {
	RestoreOptions
	line, service string
	// printed is zero if the operator has written the command.
	printed time.Time
}

func (w *world) parseRestore(line string) restoreCall {
	words := strings.Fields(strings.ReplaceAll(line, "'", ""))
	c := restoreCall{line: line, service: words[3]}
	flags := flag.NewFlagSet(line, flag.ContinueOnError)
	flags.StringVar(&c.From, "from", "", "")
	flags.StringVar(&c.On, "on", "", "")
	flags.BoolVar(&c.Suspect, "suspect", false, "")
	flags.BoolVar(&c.KeepOld, "keep-old", false, "")
	flags.TextVar(&c.At, "at", time.Time{}, "")
	flags.Func("mount", "", func(target string) error {
		c.Mounts = append(c.Mounts, target)
		return nil
	})
	kit := flags.String("kit", "", "")
	require.NoError(w, flags.Parse(words[4:]))
	if flags.NArg() > 0 || !c.KeepOld || *kit != "FILE" {
		w.Fatalf("the model does not know the command `%s`", line)
	}
	return c
}

func (m *model) restoreAsAdvised(c restoreCall) error {
	_, err := m.restore(c.service, c.RestoreOptions)
	maps.DeleteFunc(m.protected, func(u use, _ string) bool { return u.service == c.service })
	return err
}

func (m *model) removeDamaged() error {
	o := RemoveOptions{Damaged: true, Progress: func(text string) { m.Log(text) }}
	_, err := m.open().removeSelected(m.Context(), o)
	if unconfirmed, ok := errors.AsType[UnconfirmedError](err); ok {
		o.Token = unconfirmed.Token
		_, err = m.open().removeSelected(m.Context(), o)
	}
	return err
}
