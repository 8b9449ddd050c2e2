package textfile

import (
	"errors"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/textforms"
)

func TestDecode(t *testing.T) {
	for _, want := range []string{"", "a\n", "# Zürich 🐳\n\n  key: value \nlast"} {
		for name, data := range textforms.Encodings(want) {
			if got, err := Decode(data); err != nil || string(got) != want {
				t.Errorf("%s: got %q, %v; want %q", name, got, err, want)
			}
		}
	}
}

func TestNormalize(t *testing.T) {
	for _, c := range []struct{ name, data, want string }{
		{"joined files", "\uFEFFa\r\n\uFEFFb\r\n", "a\nb\n"},
		{"a newline added to UTF-16", "\xff\xfea\x00\n", "a\n"},
		{"Latin-1", "# Z\xfcrich\r\n", "# Z\xfcrich\n"},
		{"Latin-1 after a mark", "\uFEFFZ\xfc", "Z\xfc"},
		{"only a mark", "\uFEFF", ""},
		{"zeros", "\x00\x00\x00\x00", "\x00\x00\x00\x00"},
	} {
		if got := Normalize([]byte(c.data)); string(got) != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

func TestLatin1NamesTheLine(t *testing.T) {
	_, err := Decode([]byte("a\r\n\r\nZ\xfcrich\r\n\xe4"))
	if bad := (*EncodingError)(nil); !errors.As(err, &bad) || bad.Line != 3 {
		t.Errorf("got %v, want line 3", err)
	}
}
