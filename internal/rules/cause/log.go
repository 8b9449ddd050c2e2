package cause

import (
	"regexp"
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
)

// fatalLine matches what dockerd prints last when it cannot start, or crashes.
var fatalLine = regexp.MustCompile(`^(panic:|fatal error:|failed to (start|load)|unable to configure|Error starting|unknown flag|invalid argument)|level=(fatal|panic)|"level":"(fatal|panic)"`)

// lastError returns the error of the swarm node, or the error with which dockerd last exited.
func (e Evidence) lastError() (last string) {
	if e.answers() {
		return e.Error
	}
	for _, line := range slices.Backward(e.Log) {
		switch {
		case containsAny(line, "API listen on", shutdownLine), last != "" && strings.Contains(line, "Starting up"):
			return last // an earlier error is not from the last run
		case !fatalLine.MatchString(line):
		case !strings.HasPrefix(line, "panic:"):
			return line
		case last == "": // it may be a mere consequence of a logged panic, even in another goroutine
			last = line
		}
	}
	return last
}

const shutdownLine = "Daemon shutdown complete"

func containsAny(text string, parts ...string) bool {
	return slices.ContainsFunc(parts, func(part string) bool { return strings.Contains(text, part) })
}

// quote returns the last error as evidence, if it contains one of the parts.
func (e Evidence) quote(parts ...string) []string {
	if err := e.lastError(); err != "" && containsAny(err, parts...) {
		return []string{"dockerd: " + logPrefix.ReplaceAllString(err, "")}
	}
	return nil
}

var logPrefix = regexp.MustCompile(`^time="[^"]*" level=\w+ msg=`)

// logTail returns the last lines of the log as evidence.
func (e Evidence) logTail() (lines []string) {
	const shown = 4
	for _, line := range e.Log[max(len(e.Log)-shown, 0):] {
		lines = append(lines, "log: "+line)
	}
	if e.LogError != "" {
		lines = append(lines, "The log of dockerd is not available: "+e.LogError)
	}
	return lines
}

// secrets matches tokens, keys and passwords. The first group that matches is kept.
var secrets = regexp.MustCompile(`(SWM(?:TKN|KEY)-|AGE-SECRET-KEY-)[\w+/=-]+` +
	`|(://)[^/\s]+@` +
	`|(Keys:)\[\[[\d \[\]]*\]` + // dockerd logs the keys of the gossip protocol
	`|(?i:\b(bearer |basic )[\w+/=.~-]{8,})` +
	`|(?i:((?:token|password|passwd|secret|key|auth)\\?"?(?:=|:\\?"|": ?")\\?"?)[^\s",\\]+)`)

// clean makes a line of untrusted text safe to print and to paste into a report.
func clean(text string) string {
	const maxRunes = 400
	runes := []rune(secrets.ReplaceAllString(text, "$1$2$3$4$5[redacted]"))
	if len(runes) > maxRunes {
		runes = append(runes[:maxRunes], '…')
	}
	return sanitize.Text(string(runes))
}
