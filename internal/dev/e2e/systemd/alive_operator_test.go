package systemd_test

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

// typed is a command, without sudo, and the slot of its host.
type typed struct {
	slot    int
	command string
}

// aliveRemedy does what a screen asks for in words, and returns the commands to type next.
type aliveRemedy struct {
	pattern string
	follow  func(t *testing.T, s *aliveSwarm, last typed) []typed
}

// contraryAdvice is what the runbooks of these failures forbid.
var contraryAdvice = []string{"(Run|[^t] run|\\$) `?docker swarm (leave|init)"}

var (
	refusalPattern = regexp.MustCompile(`(?m)^swarmdr: .*`)
	// commandPattern matches a command on its own line, or between backquotes.
	commandPattern = regexp.MustCompile("(?m)(?:^ +(?:\\$ )?|`)(?:sudo )?(swarmdr recover (?:plan|run|worker)[^`\n]*)")
	placePattern   = regexp.MustCompile(`\b[Oo]n\s+([mw]\d)\b`)
	nodePattern    = regexp.MustCompile(`\b[mw]\d\b`)
)

func onOneLine(text string) string { return strings.Join(strings.Fields(text), " ") }

// operate types a command, and then all that it leads to.
func (s *aliveSwarm) operate(t *testing.T, first typed) {
	const maxCommands = 8
	queue := []typed{first}
	for i := 0; i < len(queue); i++ {
		if i == maxCommands {
			t.Fatalf("the advice does not end: %v", queue)
		}
		queue = append(queue, s.typeCommand(t, queue[i])...)
	}
}

func (s *aliveSwarm) typeCommand(t *testing.T, c typed) (next []typed) {
	answered := 0
	asked := map[string]bool{}
	screen, err := s.hosts[c.slot].converse(t, "sudo "+c.command, func(label, question string) string {
		if asked[question] {
			t.Fatal("the dialogue repeats itself")
		}
		if s.row.meanwhile != nil && len(asked) == 0 {
			s.row.meanwhile(t, s)
		}
		asked[question] = true
		answered += len(question)
		return s.answer(label, question)
	})
	s.see(t, screen)
	ending := screen[answered:]
	if err != nil {
		refusal := refusalPattern.FindString(ending)
		if s.refusals[refusal] {
			t.Fatalf("the refusal %q is met twice", refusal)
		}
		s.refusals[refusal] = true
	}
	for _, r := range s.row.remedies {
		if regexp.MustCompile(r.pattern).MatchString(onOneLine(ending)) {
			return r.follow(t, s, c)
		}
	}
	next = s.printedCommands(ending, c.slot)
	if err != nil && len(next) == 0 {
		t.Fatalf("%s names no next command: %v", c.command, err)
	}
	return next
}

// answer takes each default, but agrees to a plan. Where there is none, it names the kit and the new addresses.
func (s *aliveSwarm) answer(label, output string) string {
	paragraphs := strings.Split(output, "\n\n")
	question := onOneLine(paragraphs[len(paragraphs)-1])
	for pattern, answer := range s.row.answers {
		if regexp.MustCompile(pattern).MatchString(question) {
			return answer
		}
	}
	slot := slices.Index(s.names, nodePattern.FindString(question))
	switch {
	case label == "Kit file":
		return kitPath
	case label == "Are you sure", strings.Contains(question, "Run this plan now?"):
		return "yes"
	case strings.HasSuffix(question, "Host:") && slot >= 0:
		return s.address(slot)
	}
	return ""
}

// printedCommands leaves a command on the same host, unless its sentence names another one.
func (s *aliveSwarm) printedCommands(screen string, slot int) (commands []typed) {
	for _, sentence := range regexp.MustCompile(`\.\s|\n\n`).Split(screen, -1) {
		place := slot
		if named := placePattern.FindStringSubmatch(sentence); named != nil {
			place = slices.Index(s.names, named[1])
		}
		for _, found := range commandPattern.FindAllStringSubmatch(sentence, -1) {
			for _, c := range s.complete(typed{place, found[1]}) {
				if !slices.Contains(commands, c) {
					commands = append(commands, c)
				}
			}
		}
	}
	return commands
}

// complete fills in the placeholders, and repeats a command for workers on each of them.
func (s *aliveSwarm) complete(c typed) (commands []typed) {
	for i, name := range s.names {
		c.command = strings.ReplaceAll(c.command, "ADDRESS_"+strings.ToUpper(name), s.address(i))
	}
	c.command = strings.NewReplacer("KITFILE", kitPath, "ADDRESS", s.address(c.slot)).Replace(c.command)
	if !strings.Contains(c.command, "recover worker") {
		return []typed{c}
	}
	for i := s.managers; i < len(s.hosts); i++ {
		commands = append(commands, typed{i, c.command})
	}
	return commands
}

// see records a screen, and checks its advice.
func (s *aliveSwarm) see(t *testing.T, screen string) {
	screen = onOneLine(screen)
	s.screens += screen + " "
	for _, pattern := range slices.Concat(contraryAdvice, s.row.forbids) {
		if found := regexp.MustCompile(pattern).FindString(screen); found != "" {
			t.Errorf("the screen says %q", found)
		}
	}
}

// seeStatus waits until status on a host matches an extended regular expression, and returns that screen.
func (s *aliveSwarm) seeStatus(t *testing.T, slot int, pattern string) string {
	h := s.hosts[slot]
	h.await(t, "status says "+pattern, "swarmdr status >/root/status 2>&1; cat /root/status; tr -s ' \\n' ' ' </root/status | grep -qE '"+pattern+"'")
	screen := h.follow(t, "cat status")
	s.see(t, screen)
	return screen
}

func (s *aliveSwarm) wantScreens(t *testing.T) {
	for _, pattern := range s.row.wants {
		if !regexp.MustCompile(pattern).MatchString(s.screens) {
			t.Errorf("no screen says %q", pattern)
		}
	}
}
