package systemd_test

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
)

var (
	afterFirstProblem = regexp.MustCompile(`\n\n(critical|unknown|warning|advice|Quorum) `)
	// remedyPattern matches the first remedy, without its label.
	remedyPattern = regexp.MustCompile(`(?m)^(?:To do|Fix) +(.*(?:\n +.*)*)`)
	// ownLinePattern matches a command that has a line of its own.
	ownLinePattern = regexp.MustCompile(`(?m)^ {11}(?:\$ |  )(\S.*)$`)
	quotedPattern  = regexp.MustCompile("`([^`]+)`")
	// sentencePattern does not end a sentence within a command.
	sentencePattern    = regexp.MustCompile("(?:`[^`]*`|[^`])+?(?:\\.(?: |$)|$)")
	alternativePattern = regexp.MustCompile(`^(If|Or|Otherwise|Only if)\b`)
	hostsPattern       = regexp.MustCompile(`\b[Oo]n (?:each of )?((?:[mw]\d|ip-[\d-]+)(?:(?:, | and )[mw]\d)*)`)
	readingPattern     = regexp.MustCompile(`^(swarmdr (status|runbook|services|store check)|docker (service (logs|ps)|system df)|journalctl|dmesg|df|du|findmnt|ls)\b`)
	confirmPattern     = regexp.MustCompile(`swarmdr [^\n` + "`" + `]*--confirm [^\n` + "`" + `]*`)
)

// firstProblem cuts a screen of status after its first problem and the remedies for that.
func firstProblem(screen string) string { return afterFirstProblem.Split(screen, 2)[0] }

// firstRemedy returns the commands of a screen on a host, without the alternatives to a repair. It stops at
// the advice for a loss unless the row chooses it, because only a row knows whether something is lost.
func (s *everydaySwarm) firstRemedy(slot int, screen string) (commands []typed) {
	remedy := remedyPattern.FindStringSubmatch(firstProblem(screen))
	if remedy == nil {
		return nil
	}
	sentences := sentencePattern.FindAllString(onOneLine(ownLinePattern.ReplaceAllString(remedy[1], "`$1`.")), -1)
	chosen := slices.IndexFunc(sentences, func(sentence string) bool { return findIn(sentence, s.choice) != "" })
	hasRepair := false
	for _, sentence := range sentences[max(chosen, 0):] {
		if hasRepair && alternativePattern.MatchString(sentence) {
			break
		}
		if chosen < 0 && findIn(sentence, `\b(is|are) lost\b|recover plan`) != "" {
			break
		}
		if strings.Contains(sentence, "not run `") {
			continue
		}
		sentence, _, _ = strings.Cut(strings.Replace(sentence, "`, or ", "`\n", 1), "\n")
		for _, command := range quotedPattern.FindAllStringSubmatch(sentence, -1) {
			for _, place := range s.placesIn(sentence, remedy[1], slot) {
				commands = append(commands, typed{place, command[1]})
			}
			hasRepair = hasRepair || !readingPattern.MatchString(command[1])
		}
	}
	return commands
}

// placesIn returns the hosts on which the commands of a sentence are to be run. "There" is the first host of the remedy.
func (s *everydaySwarm) placesIn(sentence, remedy string, self int) (slots []int) {
	prose := quotedPattern.ReplaceAllString(sentence, "")
	hosts := ""
	if named := hostsPattern.FindAllStringSubmatch(prose, -1); named != nil {
		hosts = named[len(named)-1][1]
	} else if findIn(prose, `\bthere\b`) != "" {
		hosts = nodePattern.FindString(remedy)
	} else if findIn(prose, `\bon each\b`) != "" {
		hosts = strings.Join(nodePattern.FindAllString(remedy, -1), " ")
	}
	for i, name := range s.names {
		if strings.Contains(hosts, name) {
			slots = append(slots, i)
		}
	}
	if slots == nil || findIn(prose, `\bhere\b|this (host|manager)`) != "" && !slices.Contains(slots, self) {
		slots = append(slots, self)
	}
	return slots
}

// followScreen types the first remedy of a screen. If that leads to the status of another host, it follows that screen too.
// It reports whether any of these commands was a repair.
func (s *everydaySwarm) followScreen(t *testing.T, slot int, screen string) (hasRepaired bool) {
	for _, c := range s.firstRemedy(slot, screen) {
		if c.command != "swarmdr status" {
			s.typePrinted(t, c)
			hasRepaired = hasRepaired || !readingPattern.MatchString(c.command)
		} else if slot == m1 && c.slot != m1 {
			hasRepaired = s.followScreen(t, c.slot, s.statusThere(t, c.slot)) || hasRepaired
		}
	}
	return hasRepaired
}

func (s *everydaySwarm) statusThere(t *testing.T, slot int) string {
	screen, _ := s.status(t, slot)
	t.Logf("status on %s:\n%s", s.names[slot], screen)
	return screen
}

// followUntilOK gives each repair time to work before it reads the next screen.
func (s *everydaySwarm) followUntilOK(t *testing.T) bool {
	const maxScreens = 2
	for range maxScreens {
		if s.becomesOK(t, noticeTime) {
			return true
		}
		screen := s.statusThere(t, m1)
		s.advanceSchedules(t, screen)
		if !s.followScreen(t, m1, screen) {
			break
		}
	}
	return s.becomesOK(t, settleTime)
}

var failedSchedulePattern = regexp.MustCompile(`The schedule hot fails(?: on (\w+))?:`)

// advanceSchedules stands for waiting up to 15 minutes. A backup that was due during the trouble is reported until the next one.
func (s *everydaySwarm) advanceSchedules(t *testing.T, screen string) {
	for _, found := range failedSchedulePattern.FindAllStringSubmatch(onOneLine(screen), -1) {
		s.typePrinted(t, typed{slices.Index(s.names, cmp.Or(found[1], s.names[m1])), "swarmdr agent run hot"})
	}
}

// typePrinted runs a command on a terminal, and then the command with --confirm that it prints. It agrees to each question.
func (s *everydaySwarm) typePrinted(t *testing.T, c typed) (screen string) {
	screen = s.typeWith(t, c, func(label, question string) string { return s.answer(label, question) })
	if confirm := confirmPattern.FindString(screen); confirm != "" && !strings.Contains(c.command, "--confirm") {
		screen += s.typePrinted(t, typed{c.slot, confirm})
	}
	return screen
}

// typeWith lets a command fail, but not hang. The operator's editor restores the copy of daemon.json that a row has kept.
func (s *everydaySwarm) typeWith(t *testing.T, c typed, answer func(label, question string) string) string {
	const hasHung = 124
	limit := "60"
	if strings.Contains(c.command, "swarmdr recover") || strings.Contains(c.command, "swarmdr volume") {
		limit = "300"
	}
	h := s.hosts[c.slot]
	command := strings.Replace(c.command, "--credentials-file FILE", "--credentials-file /root/s3-credentials", 1)
	command = regexp.MustCompile(`\b(KIT)?FILE\b`).ReplaceAllString(command, kitPath)
	require.WriteFile(t, h.path("/root/typed"), "export PAGER=cat SYSTEMD_PAGER= EDITOR='cp "+goodDaemonJSON+"'\n"+command+"\n")
	t.Logf("on %s, the operator types: %s", s.names[c.slot], command)
	screen, err := h.converse(t, "sudo timeout --foreground "+limit+" bash /root/typed", answer)
	if exitCode(t, err) == hasHung {
		t.Errorf("%s hangs on %s", command, s.names[c.slot])
	}
	return screen
}

// tryDialogue runs `swarmdr recover plan`, and presses Enter. Where that is no answer, it gives the host up, but it agrees to no plan.
func (s *everydaySwarm) tryDialogue(t *testing.T, slot int) string {
	const interrupt = "\x03"
	asked := map[string]int{}
	return s.typeWith(t, typed{slot, "swarmdr recover plan"}, func(label, question string) string {
		topic := label + lostPattern.FindString(question)
		asked[topic]++
		switch {
		case asked[topic] > 3:
			return interrupt
		case label == "Kit file":
			return kitPath
		case label == "yes or no", label == "Are you sure":
			return "no"
		case label == "Host" && strings.HasSuffix(question, "\nHost: ") && asked[topic] > 1:
			return "none"
		}
		return ""
	})
}
