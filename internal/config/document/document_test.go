package document_test

import (
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/config/document"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
)

const withAnchor = `x-keep: &keep
  last: 3
retention: *keep
volumes:
  retention: *keep
`

func TestEdit(t *testing.T) {
	set := func(path, text string) func(document.Document) document.Document {
		return func(d document.Document) document.Document {
			document.Set(d.Root(), path, document.Scalar(text))
			return d
		}
	}
	for name, c := range map[string]struct {
		before, after string
		edit          func(document.Document) document.Document
	}{
		"an empty file":       {"", "agent:\n  http: :9000\n", set("agent.http", ":9000")},
		"an empty section":    {"agent:\n", "agent:\n  http: :9000\n", set("agent.http", ":9000")},
		"a comment stays":     {"host: a # ours\n", "host: b # ours\n", set("host", "b")},
		"text stays text":     {"", "host: \"true\"\n", set("host", "true")},
		"other anchors stay":  {withAnchor, withAnchor + "host: a\n", set("host", "a")},
		"one use of an alias": {withAnchor, strings.Replace(withAnchor, "\nretention: *keep", "\nretention:\n  last: 3\n  within: 1d", 1), set("retention.within", "1d")},
		"flattened":           {withAnchor, "retention:\n  last: 3\nvolumes:\n  retention:\n    last: 3\n", document.Document.Flatten},
		"a removed field": {"agent:\n  http: a\n  listen: b\n", "agent:\n  listen: b\n", func(d document.Document) document.Document {
			document.Remove(d.Root(), "agent.http")
			document.Remove(d.Root(), "not.there")
			return d
		}},
	} {
		t.Run(name, func(t *testing.T) {
			d, err := document.Parse([]byte(c.before))
			require.NoError(t, err)
			text, err := c.edit(d).Text()
			if err != nil || string(text) != c.after {
				t.Errorf("got the error %v and:\n%s\nwant:\n%s", err, text, c.after)
			}
		})
	}
}

func TestAddMissingKeepsOwnValues(t *testing.T) {
	own, err := document.Parse([]byte("agent: {http: own}\nretention: {last: 1}\nstores:\n"))
	require.NoError(t, err)
	other, err := document.Parse([]byte("agent: {http: other, listen: other}\nretention: {daily: 7}\nstores: [other]\n"))
	require.NoError(t, err)
	document.AddMissing(own.Root(), other.Root())
	if !own.HasValuesOf([]byte("agent: {http: own, listen: other}\nretention: {last: 1}\nstores: [other]\n")) {
		text, _ := own.Text()
		t.Errorf("got:\n%s", text)
	}
}
