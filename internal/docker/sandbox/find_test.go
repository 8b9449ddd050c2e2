package sandbox

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
)

func TestPath(t *testing.T) {
	dirs := filepath.SplitList(Path("/x/usr/sbin/dockerd"))
	if !slices.Equal(dirs[:2], []string{"/x/usr/sbin", "/x/usr/bin"}) || !slices.Contains(dirs, "/usr/sbin") {
		t.Errorf("PATH %q", dirs)
	}
}

func TestFind(t *testing.T) {
	for _, path := range []string{"/no/such/dockerd", "/etc", "/etc/passwd"} {
		if _, err := Find(path); !errors.Is(err, ErrNoEngine) {
			t.Errorf("%s: %v", path, err)
		}
	}
}

func TestLogTail(t *testing.T) {
	stack := "\ngoroutine 9 [running]:\nmain.f()\n\t/x/main.go:7 +0x1e\n"
	for _, c := range []struct{ log, want string }{
		{"level=info msg=one\nlevel=error msg=two\n", "level=error msg=two"},
		{"level=info msg=one\npanic: no leader\n" + stack, "panic: no leader"},
		{"fatal error: out of memory\n" + stack, "fatal error: out of memory"},
		{"panic: of before\n" + stack + strings.Repeat("level=info msg=more\n", 2*panicLines), "level=info msg=more"},
		{"", ""},
	} {
		log := filepath.Join(t.TempDir(), "log")
		require.NoError(t, os.WriteFile(log, []byte(c.log), 0o600))
		if got := LogTail(log); got != c.want {
			t.Errorf("%q: %q", c.log, got)
		}
	}
	if got := LogTail(filepath.Join(t.TempDir(), "none")); got != "it logged nothing" {
		t.Errorf("of no log: %q", got)
	}
}
