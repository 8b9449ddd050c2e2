package labtest

import (
	"fmt"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"
)

// Transcript is the transcript of a test: its commands with their exit codes, and other notes.
type Transcript struct {
	begin time.Time
	mu    sync.Mutex
	lines []string
}

const (
	transcriptLines = 200 // the last ones are shown, because a test may repeat itself for minutes
	maxOutputBytes  = 300 // of the output of a failed command
)

// NewTranscript starts a transcript with times relative to now. It is printed if the test fails.
func NewTranscript(t testing.TB) *Transcript {
	s := &Transcript{begin: time.Now()}
	t.Cleanup(func() { s.show(t) })
	return s
}

// Logf adds a line.
func (s *Transcript) Logf(format string, args ...any) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.lines = append(s.lines, fmt.Sprintf("%6.1f s  ", time.Since(s.begin).Seconds())+fmt.Sprintf(format, args...))
}

// Ran records a command. Repetitions with the same result are recorded once.
func (s *Transcript) Ran(host, command string, code int, output string) {
	line := fmt.Sprintf("[%s] %s: exit %d", host, command, code)
	if code != 0 {
		line += ": " + outputTail(output)
	}
	s.mu.Lock()
	again := len(s.lines) > 0 && strings.HasSuffix(s.lines[len(s.lines)-1], "  "+line)
	s.mu.Unlock()
	if !again {
		s.Logf("%s", line)
	}
}

func outputTail(text string) string {
	text = strings.Join(strings.Fields(text), " ")
	if len(text) > maxOutputBytes {
		text = "... " + text[len(text)-maxOutputBytes:]
	}
	return text
}

// secretText matches the keys and tokens of a swarm and of a recipient.
var secretText = regexp.MustCompile(`SWMKEY-1-\S+|SWMTKN-1-\S+|AGE-SECRET-KEY-\S+`)

func (s *Transcript) show(t testing.TB) {
	if !t.Failed() {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	last := s.lines[max(0, len(s.lines)-transcriptLines):]
	t.Logf("transcript, the last %d of %d lines:\n%s", len(last), len(s.lines), secretText.ReplaceAllString(strings.Join(last, "\n"), "(a secret)"))
}
