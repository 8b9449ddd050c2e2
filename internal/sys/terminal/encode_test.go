package terminal

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"go.yaml.in/yaml/v3"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
)

// In a round trip, a string that looks like another YAML type stays a string.
func TestYAMLIsTheSameTree(t *testing.T) {
	want := map[string]any{
		"words": []any{
			"", "yes", "no", "null", "~", "017", "1e3", "0x1f", "12:30:00", "2026-11-21", "- a", "a: b", "#", "'", `"`, "\t",
			"two\nlines\n", " space ", "trailing \nspace", "ünïcödé ☃", "<b>&", "\u0000\u0007", "key: |\n  x", "!!int 5", "%", "@",
		},
		"numbers": []any{0.0, -1.0, 1.5, 1e21, 4294967296.0},
		"rest":    map[string]any{"true": true, "none": nil, "map": map[string]any{}, "list": []any{}, "": "empty key", "8": "eight"},
	}
	var out bytes.Buffer
	require.NoError(t, WriteYAML(&out, want))
	var tree any
	if err := yaml.Unmarshal(out.Bytes(), &tree); err != nil {
		t.Fatalf("%v in\n%s", err, &out)
	}
	back, err := json.Marshal(tree)
	require.NoError(t, err)
	got := map[string]any{}
	require.NoError(t, json.Unmarshal(back, &got))
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got)\n%s\n%s", diff, &out)
	}
}

// The order of the fields is preserved.
func TestYAMLKeepsTheOrder(t *testing.T) {
	var out bytes.Buffer
	if err := JSONToYAML(&out, []byte(`{"id":"x","spec":{"name":"web","labels":{"b":"1","a":"2"}},"list":[{"z":1,"y":2}]}`)); err != nil {
		t.Fatal(err)
	}
	want := "id: x\nspec:\n  name: web\n  labels:\n    b: \"1\"\n    a: \"2\"\nlist:\n  - z: 1\n    y: 2\n"
	if out.String() != want {
		t.Errorf("got\n%s", &out)
	}
	if err := JSONToYAML(&out, []byte(`{"id":`)); err == nil {
		t.Error("half a value was accepted")
	}
}

// TestJSONToYAMLBytes pins the exact output. The last four inputs are valid JSON that a YAML
// parser rejects or reads differently. Labels and environment variables can contain them.
func TestJSONToYAMLBytes(t *testing.T) {
	longText, longKey := strings.Repeat("word ", 40)+"end", strings.Repeat("k", 1100)
	for _, c := range []struct{ name, json, yaml string }{
		{"other types", `[1,-0.5,1e21,18446744073709551615,true,null]`, "- 1\n- -0.5\n- 1e21\n- 18446744073709551615\n- true\n- null\n"},
		{"integer above 64 bits", `100000000000000000000`, "!!int 100000000000000000000\n"},
		{"strings like other types", `["1","1e3","true","null","","yes"]`, "- \"1\"\n- \"1e3\"\n- \"true\"\n- \"null\"\n- \"\"\n- yes\n"},
		{"empty collections", `{"a":{},"b":[],"c":[[]]}`, "a: {}\nb: []\nc:\n  - []\n"},
		{"several lines", `{"a":"x\ny\n"}`, "a: |\n  x\n  y\n"},
		{"long line", `{"a":"` + longText + `"}`, "a: " + longText + "\n"},
		{"long key", `{"` + longKey + `":1}`, "? " + longKey + "\n: 1\n"},
		{"DEL and C1 control", "\"a\x7f\u009b\"", `"a\x7F\x9B"` + "\n"},
		{"next line", "\"a\u0085b\"", `"a\Nb"` + "\n"},
		{"surrogate pair", `"\ud83d\ude00"`, `"\U0001F600"` + "\n"},
	} {
		var out bytes.Buffer
		if err := JSONToYAML(&out, []byte(c.json)); err != nil || out.String() != c.yaml {
			t.Errorf("%s: got %q and %v, want %q", c.name, &out, err, c.yaml)
		}
	}
}
