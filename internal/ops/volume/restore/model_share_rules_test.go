package restore_test

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/volumetest"
	volumebackup "github.com/swarmdr/swarmdr/internal/ops/volume/backup"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// checkLastGoodCopies has the first rule: the last good copy of wanted data stays in the store, and a restore finds it.
func (m *shareModel) checkLastGoodCopies() {
	inv := m.Inventory()
	for _, s := range inv.Services {
		d := volumetest.DataOf(s.Mounts[0], 1)
		if !s.Requested() {
			continue
		}
		want := max(m.savedAs[d], 1)
		if len(s.Constraints) > 0 { // it may not take the newer copy of a node on which it may not run
			want = max(m.savedBy[s.Name], 1)
		}
		b := s.SharedBackup(d)
		if b != nil {
			b = inv.SharedCopy(s, b, d).Backup
		}
		if b == nil || b.Damaged || m.copyIn(b.Name(), shareLocation).version < want {
			m.Errorf("last copy: the last good copy of %s is gone for %s, which would get %v", d, s.Name, b)
		}
	}
}

// restoreAsTold has the second rule: a remedy changes no intact share or volume.
func (m *shareModel) restoreAsTold(line string) {
	c := m.ParseRestore(line)
	c.Printed = time.Now()
	if m.noise.IntN(3) == 0 {
		m.backUpService(c.Service)
	}
	intact := m.allFiles()
	maps.DeleteFunc(intact, func(at location, _ files) bool { return m.mayReplace(c.Service, at) })
	steps := m.runRestore(c)
	for at, before := range intact {
		if !maps.Equal(before, filesIn(m.world, at.dir)) {
			m.Errorf("rollback: `%s` has changed the intact data of %s from %v to %v", line, at.name, brief(before), brief(filesIn(m.world, at.dir)))
		}
	}
	m.takeSkipped(steps)
}

// mayReplace takes the local mounts of a service as one piece. An emptied inbox looks like a loss.
func (m *shareModel) mayReplace(service string, at location) bool {
	piece := []location{at}
	for _, nodeID := range modelNodes {
		local := slices.DeleteFunc(m.locations(service, nodeID), func(other location) bool { return !other.isLocal })
		if slices.Contains(local, at) {
			piece = local
		}
	}
	return slices.ContainsFunc(piece, func(one location) bool { return m.hasLoss(one) || m.isEmptied[one] })
}

// checkUnused has the third rule: no task runs on a directory while it is replaced. It takes each step of the nodes.
func (m *shareModel) checkUnused(step string) {
	if !strings.HasSuffix(step, m.dir+" into place") && !strings.HasSuffix(step, "-files into place") {
		return
	}
	now, _ := m.Workloads(m.Context())
	for _, t := range now.Tasks {
		if t.State == "running" {
			m.Errorf("%s runs on %s during the step %q", t.ServiceID, t.NodeID, step)
		}
	}
}

// checkAdviceConverges has the fourth rule: whoever follows the advice is soon given no more, and each service then has the
// newest good data.
func (m *shareModel) checkAdviceConverges() {
	m.backUpPieces(volumebackup.Options{})
	m.writeToIntact()
	m.followAdvice()
	for _, name := range m.names {
		m.Scale(name, 1)
	}
	m.followAdvice()
	m.WantAllReleased()
	m.checkNewestData("after all advice")
	clear(m.mayBeDoubted)
}

func (m *shareModel) followAdvice() {
	const roundsPerService = 3
	for range roundsPerService*len(m.names) + 1 {
		advice := m.advice()
		if len(advice) == 0 || m.Failed() {
			return
		}
		m.followOne(advice[m.noise.IntN(len(advice))])
	}
	m.Errorf("the advice does not converge: %q", m.advice())
}

// advice returns what the last backup, status and services print.
func (m *shareModel) advice() (texts []string) {
	if m.hint != "" {
		texts = append(texts, m.hint)
		m.hint = ""
	}
	for _, f := range m.allFindings() {
		texts = append(texts, f.Text)
	}
	for _, f := range m.MovesInServices() {
		texts = append(texts, f.Text)
	}
	return texts
}

// followOne runs the commands of one of the alternatives in a text. The operator may accept an emptied inbox, but never a loss.
func (m *shareModel) followOne(text string) {
	m.Logf("advice: %s", text)
	used := m.inUse(m.consumer)
	isAboutInbox := strings.Contains(text, inboxLocation) && strings.Contains(text, m.consumer+" --accept")
	isHarmless := isAboutInbox && len(used) > 0 && !slices.ContainsFunc(used, m.hasLoss)
	var choices []string
	for sentence := range strings.SplitSeq(text, ". ") {
		if quotedCommand.MatchString(sentence) && m.holds(sentence, isHarmless) {
			choices = append(choices, sentence)
		}
	}
	if len(choices) == 0 {
		m.Fatalf("the advice has no command: %s", text)
	}
	for _, match := range quotedCommand.FindAllStringSubmatch(choices[m.noise.IntN(len(choices))], -1) {
		m.Logf("$ %s", match[1])
		switch words := strings.Fields(match[1]); strings.Join(words[:3], " ") {
		case "swarmdr volume restore":
			m.restoreAsTold(match[1])
		case "swarmdr volume backup":
			m.backUpPieces(parseBackup(words[3:]))
		case "swarmdr volume policy":
			m.parseCommand(match[1])()
		case "docker service update":
			m.Edit(words[len(words)-1], func(s *workload.Service) { s.Constraints = []string{words[len(words)-2]} })
		default:
			m.Fatalf("the model does not know the command %s", match[0])
		}
	}
}

func (m *shareModel) checkNewestData(when string) {
	if m.Failed() {
		return
	}
	for _, name := range m.names {
		if len(running(m.world, name)) == 0 {
			m.Errorf("%s, %s does not run", when, name)
		}
	}
	m.eachWritable(func(at location) {
		if m.isOutdated(at) {
			m.Errorf("%s, the data of %s has version %d, although a good backup had %d", when, at.name, versionIn(at.dir), m.saved[at.name])
		}
	})
}

// checkShareRecovery loses all hosts, and perhaps the share. A share that has survived must keep its newer files. Other
// data must equal a good copy, which for the share is a complete one.
func (m *shareModel) checkShareRecovery() {
	if m.excluder != "" {
		m.backUpService(m.excluder)
	}
	share := location{name: shareLocation, dir: m.dir}
	survives := m.oneIn(3)
	if survives {
		m.writeVersion(share)
	} else {
		m.lose(m.dir)
	}
	before := filesIn(m.world, m.dir)
	m.Logf("recovery, with the files %v on the share", brief(before))
	m.MustRecover(m.LoseAll(m.pickHosts(), func(p *recovery.Plan) { p.KeepOld = true }))
	m.checkNewestData("after the recovery")
	m.eachWritable(func(at location) {
		got := filesIn(m.world, at.dir)
		isSource := func(c trueCopy) bool {
			return c.name == at.name && c.isGood && (c.isLocal || c.isComplete()) && c.matches(got)
		}
		switch {
		case at == share && survives:
			if !maps.Equal(before, got) {
				m.Errorf("recovery: the surviving share has changed to %v", brief(got))
			}
		case at != share && !at.isLocal: // an inbox that may have survived
		case !slices.ContainsFunc(m.copies, isSource):
			m.Errorf("recovery: %s has %v, which is no good and complete copy", at.name, brief(got))
		}
	})
}
