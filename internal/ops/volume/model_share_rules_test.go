package volume

import (
	"maps"
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/dev/test/nodetest"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// checkLastGoodCopies has the first rule: the last good copy of wanted data stays in the store, and a restore finds it.
func (m *shareModel) checkLastGoodCopies() {
	for _, s := range m.inventory().Services {
		d := dataOf(s.Mounts[0], 1)
		if !s.Requested() {
			continue
		}
		want := max(m.savedAs[d], 1)
		if len(s.Constraints) > 0 { // it may not take the newer copy of a node on which it may not run
			want = max(m.savedBy[s.Name], 1)
		}
		if b := s.SharedBackup(d); b == nil || b.Damaged || m.shareIn[b.Name()] < want {
			m.Errorf("the last good copy of %s is gone for %s, which would get %v", d, s.Name, b)
		}
	}
}

// restoreAsTold has the second rule: a remedy does not change intact data that its service only reads.
func (m *shareModel) restoreAsTold(service string) {
	before := versionIn(m.dir)
	if _, err := m.restore(service, RestoreOptions{KeepOld: true}); err != nil {
		m.Errorf("the advised restore of %s has failed: %v", service, err)
	}
	if after := versionIn(m.dir); m.spec(service).Mounts[0].ReadOnly && before > 0 && after != before {
		m.Errorf("%s only reads the share, but its restore has changed that from version %d to %d", service, before, after)
	}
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
	m.backUpPieces()
	m.writeToIntact()
	m.followAdvice()
	for _, name := range m.names {
		m.scale(name, 1)
	}
	m.followAdvice()
	m.wantAllReleased()
	m.checkNewestData("after all advice")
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

// advice returns what the last backup, status and services print. It leaves out the offer of a longer pause, which only a busy
// machine causes here. No files of this model must match each other, and its rules assume one method for all services.
func (m *shareModel) advice() (texts []string) {
	if m.hint != "" {
		texts = append(texts, m.hint)
		m.hint = ""
	}
	for _, f := range m.allFindings() {
		if !strings.Contains(f.text, "If its files must match each other") {
			texts = append(texts, f.text)
		}
	}
	for _, f := range m.movesInServices() {
		texts = append(texts, f.text)
	}
	return texts
}

// movesInServices returns the advice of the command services for the data that was left behind.
func (w *world) movesInServices() (all []finding) {
	for _, n := range w.open().inventory.Model.WithLeftData(w.report().Data.LeftData()).Needs() {
		for _, risk := range n.Risks {
			if risk.Code == workload.DataLeftBehind {
				all = append(all, finding{n.Name, risk.Text + " " + risk.Remedy})
			}
		}
	}
	return all
}

// followOne runs the commands of one of the alternatives in a text. The operator never accepts a loss.
func (m *shareModel) followOne(text string) {
	m.Logf("advice: %s", text)
	var choices []string
	for sentence := range strings.SplitSeq(text, ". ") {
		if quotedCommand.MatchString(sentence) && m.holds(sentence, false) {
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
			m.restoreAsTold(words[3])
		case "swarmdr volume backup":
			m.backUpPieces(words[3:]...)
		case "docker service update":
			m.edit(words[len(words)-1], func(s *workload.Service) { s.Constraints = []string{words[len(words)-2]} })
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
		if len(m.running(name)) == 0 {
			m.Errorf("%s, %s does not run", when, name)
		}
	}
	m.eachWritable(func(piece, dir string) {
		if got := versionIn(dir); got < m.saved[piece] {
			m.Errorf("%s, the data of %s has version %d, although a good backup had %d", when, piece, got, m.saved[piece])
		}
	})
}

// checkShareRecovery loses all hosts, and perhaps the share. A share that has survived must keep its newer files.
func (m *shareModel) checkShareRecovery() {
	if m.oneIn(3) {
		m.writeVersion(sharePiece, m.dir)
		m.saved[sharePiece] = m.version
	} else {
		m.lose(m.dir)
	}
	m.Logf("recovery, with the files %v on the share", slices.Collect(maps.Keys(nodetest.Files(m.T, m.dir))))
	m.mustRecover(m.loseAll(m.pickHosts(), func(p *recovery.Plan) { p.KeepOld = true }))
	m.checkNewestData("after the recovery")
}
