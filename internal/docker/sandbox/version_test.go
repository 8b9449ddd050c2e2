package sandbox

import "testing"

func TestParseVersion(t *testing.T) {
	for _, c := range []struct {
		line, want string
		major      int
	}{
		{"Docker version 20.10.24+dfsg1, build 5d6db84\n", "20.10.24+dfsg1", 20},
		{"Docker version 29.7.2, build abc", "29.7.2", 29},
		{"Docker version dev, build abc", "", 0},
		{"containerd 1.6.20", "", 0},
		{"", "", 0},
	} {
		got, err := parseVersion(c.line)
		if got != c.want || major(got) != c.major || (err == nil) != (c.want != "") {
			t.Errorf("%q gives %q, %d (%v)", c.line, got, major(got), err)
		}
	}
}
