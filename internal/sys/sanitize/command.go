package sanitize

import (
	"encoding/json"
	"regexp"
)

// commandOutput matches the rest of a line in a JSON string.
var commandOutput = regexp.MustCompile(`(the command exited with code \d+): ((?:[^"\\]|\\[^n])*)`)

// CutCommandOutput removes the error output of dump and restore commands from a JSON document, and returns the first.
// Releases up to ad237dbe have appended it to their errors, although it may contain passwords or data.
func CutCommandOutput(document []byte) (rest []byte, output string) {
	match := commandOutput.FindSubmatch(document)
	if match == nil {
		return document, ""
	}
	_ = json.Unmarshal([]byte(`"`+string(match[2])+`"`), &output) // the caller notices invalid JSON
	return commandOutput.ReplaceAll(document, []byte("$1")), output
}
