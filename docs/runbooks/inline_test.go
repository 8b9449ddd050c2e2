package runbooks

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

// exemptCommands returns the inline commands that the reader is not meant to run, each with the
// reason. All other commands must be in a code block, which a test runs.
func exemptCommands() map[string]string {
	return map[string]string{
		"accidental-removal: swarmdr recover rollback":         "the text says that it does not work here",
		"agent-down: swarmdr agent":                            "the unit runs it, this is its name",
		"unlock-key-rotated: swarmdr key rotate":               "somebody has done it, that is the failure",
		"unlock-key-rotated: docker swarm unlock-key --rotate": "somebody has done it, that is the failure",
		"unlock-key-rotated: systemctl restart swarmdr":        "it is for a credential, and the runbook's key is a file",
	}
}

// Each inline command must also be in a code block of the same runbook, possibly with more arguments.
func TestCommandsAreInBlocks(t *testing.T) {
	used := map[string]bool{}
	for _, r := range all(t) {
		named, lines := inline(r.Text), blockLines(r.Text)
		for _, command := range named {
			key := r.Name + ": " + command
			used[key] = true
			if exemptCommands()[key] == "" && !containsCommand(command, lines) {
				t.Errorf("%s: `%s` is in no block: no test runs it", r.Name, command)
			}
		}
	}
	for key := range exemptCommands() {
		if !used[key] {
			t.Errorf("%s: no runbook says that any more", key)
		}
	}
}

// TestInline checks which commands the test above finds, and which sections it skips.
func TestInline(t *testing.T) {
	text := "# A `docker ps`\n\n## Symptom\n\n`docker info` says\n\n## Confirm the problem\n\n`log\nverify` and `quorum`:\n\n" +
		"```sh\nx; swarmdr log verify --dir D\n```\n\n## What not to do\n\n- `docker swarm leave`\n\n" +
		"## What to do\n\n`swarmdr backup --mode hot`, `--all`, `log-growth`, `journalctl -u x`\n"
	if got, want := inline(text), []string{"docker ps", "log verify", "swarmdr backup --mode hot", "journalctl -u x"}; !slices.Equal(got, want) {
		t.Errorf("found %q, want %q", got, want)
	}
	for command, want := range map[string]bool{
		"log verify": true, "swarmdr log verify": true, "log verify --dir": true,
		"log ver": false, "og verify": false, "swarmdr backup --mode hot": false,
	} {
		if got := containsCommand(command, blockLines(text)); got != want {
			t.Errorf("`%s` is in a block: %t", command, got)
		}
	}
}

// inline returns the inline commands outside the sections "Symptom" and "What not to do". They may
// omit the word swarmdr.
func inline(text string) []string {
	block := regexp.MustCompile("(?s)\n```.*?\n```")
	quoted := regexp.MustCompile("`([^`]+)`")
	command := regexp.MustCompile(`^(swarmdr|docker|systemctl|journalctl|` +
		`backup|config|drill|key|lab|log|notify|quorum|recover|runbook|snapshot|store) `)
	var found []string
	for section := range strings.SplitSeq(block.ReplaceAllString(text, ""), "\n## ") {
		title, _, _ := strings.Cut(section, "\n")
		if title == "Symptom" || title == "What not to do" {
			continue
		}
		for _, m := range quoted.FindAllStringSubmatch(section, -1) {
			if words := strings.Join(strings.Fields(m[1]), " "); command.MatchString(words) {
				found = append(found, words)
			}
		}
	}
	return found
}

func blockLines(text string) []string {
	var lines []string
	for _, m := range regexp.MustCompile("(?s)\n```sh\n(.*?)```").FindAllStringSubmatch(text, -1) {
		lines = append(lines, strings.Split(m[1], "\n")...)
	}
	return lines
}

// containsCommand reports whether a line contains command as whole words.
func containsCommand(command string, lines []string) bool {
	whole := regexp.MustCompile(`(^|[\s(])` + regexp.QuoteMeta(command) + `($|[\s)])`)
	return slices.ContainsFunc(lines, whole.MatchString)
}
