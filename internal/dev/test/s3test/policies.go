package s3test

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
)

// Policies are the policies of docs/buckets.md, for the prefix prod of a test bucket.
type Policies struct {
	Default, DefaultWithLock string
	Manager, Expire, Reader  string
	ManagerWithData, Worker  string // Worker has the placeholder CLUSTER
}

// ReadPolicies takes the policies from the text of buckets.md in the directory docs.
func ReadPolicies(t testing.TB, docs, bucket string) Policies {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(docs, "buckets.md"))
	require.NoError(t, err)
	page := strings.ReplaceAll(string(text), "swarm-backups", bucket)
	table := sectionOf(t, page, "What the bucket needs")
	roles := jsonBlocks(t, sectionOf(t, page, "Who may do what in a bucket"), 3)
	data := jsonBlocks(t, sectionOf(t, page, "Keys of managers that back up data"), 1)
	worker := jsonBlocks(t, sectionOf(t, page, "Keys of workers"), 1)
	jsonBlocks(t, page, 6) // with the lifecycle rule; a further policy would be untested
	plain := policyOf(
		statementOf(t, table, `\*\*denied\*\* on all objects`, "Deny", bucket+"/*"),
		statementOf(t, table, "the bucket", "Allow", bucket),
		statementOf(t, table, "the objects below the prefix", "Allow", bucket+"/prod/*"))
	return Policies{
		Default:         plain,
		DefaultWithLock: withStatement(plain, statementOf(t, table, "the same objects, with object lock", "Allow", bucket+"/prod/*")),
		Manager:         roles[0],
		Expire:          withActions(roles[0], roles[1]),
		Reader:          withActions(roles[0], roles[2]),
		ManagerWithData: withStatement(roles[0], data[0]),
		Worker:          worker[0],
	}
}

func sectionOf(t testing.TB, page, title string) string {
	t.Helper()
	_, section, found := strings.Cut(page, "\n## "+title+"\n")
	if !found {
		t.Fatalf("the document has no section %q", title)
	}
	section, _, _ = strings.Cut(section, "\n## ")
	return section
}

func jsonBlocks(t testing.TB, text string, want int) (blocks []string) {
	t.Helper()
	for _, match := range regexp.MustCompile("(?s)```json\n(.*?)```").FindAllStringSubmatch(text, -1) {
		blocks = append(blocks, match[1])
	}
	if len(blocks) != want {
		t.Fatalf("the document has %d blocks of JSON, want %d", len(blocks), want)
	}
	return blocks
}

// statementOf returns a statement with the actions of the table's row that matches a pattern.
func statementOf(t testing.TB, table, row, effect, resource string) string {
	t.Helper()
	line := regexp.MustCompile(`(?m)^\| ` + row + ` \|.*`).FindString(table)
	actions, err := json.Marshal(regexp.MustCompile(`s3:\w+`).FindAllString(line, -1))
	require.NoError(t, err)
	return fmt.Sprintf(`{"Effect": %q, "Resource": ["arn:aws:s3:::%s"], "Action": %s}`, effect, resource, actions)
}

func policyOf(statements ...string) string {
	return `{"Version": "2012-10-17", "Statement": [` + strings.Join(statements, ",") + `]}`
}

func withStatement(policy, statement string) string {
	return strings.Replace(policy, `"Statement": [`, `"Statement": [`+statement+",", 1)
}

// withActions replaces the last lists of actions in a policy with those of an excerpt.
func withActions(policy, excerpt string) string {
	actions := regexp.MustCompile(`(?s)"Action": \[.*?\]`)
	old, lists := actions.FindAllString(policy, -1), actions.FindAllString(excerpt, -1)
	for i, list := range lists {
		policy = strings.Replace(policy, old[len(old)-len(lists)+i], list, 1)
	}
	return policy
}
