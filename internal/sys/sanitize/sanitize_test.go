package sanitize

import (
	"bytes"
	"testing"
)

func TestText(t *testing.T) {
	for text, want := range map[string]string{
		"m1": "m1", "größe 日本": "größe 日本", "": "",
		"m1\nswarmdr recover run --confirm x": `m1\u000aswarmdr recover run --confirm x`,
		"\x1b[2Jall is well":                  `\u001b[2Jall is well`,
		"a\u202eb":                            `a\u202eb`,
		"a\xffb":                              "a\ufffdb",
	} {
		if got := Text(text); got != want {
			t.Errorf("%q became %q, want %q", text, got, want)
		}
	}
}

func TestWriter(t *testing.T) {
	const in = "a\tü\x1b[31mred\x1b[m\x1b[8mhidden\r\n\x07日"
	const want = "a\tü\x1b[31mred\x1b[m\\u001b[8mhidden\\u000d\n\\u0007日"
	for size := 1; size <= len(in); size++ {
		var out bytes.Buffer
		w := NewWriter(&out, "\x1b[31m", "\x1b[m")
		for rest := []byte(in); len(rest) > 0; {
			n := min(size, len(rest))
			if wrote, err := w.Write(rest[:n]); wrote != n || err != nil {
				t.Fatal(wrote, err)
			}
			rest = rest[n:]
		}
		if got := out.String(); got != want {
			t.Errorf("in parts of %d: %q, want %q", size, got, want)
		}
	}
}
