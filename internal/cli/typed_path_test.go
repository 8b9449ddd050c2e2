package cli

import (
	"os/user"
	"slices"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
)

func TestTypedPath(t *testing.T) {
	caller, root := t.TempDir(), t.TempDir()
	for _, path := range []string{caller + "/kit.txt", root + "/kit.txt", root + "/other.txt", caller + "/Ann's kit"} {
		require.WriteFile(t, path, "")
	}
	for answer, want := range map[string]string{
		`~/kit.txt`:       caller + "/kit.txt",
		`"$HOME/kit.txt"`: caller + "/kit.txt",
		`~/other.txt`:     root + "/other.txt",
		`~/missing`:       caller + "/missing",
		`~/Ann's kit`:     caller + "/Ann's kit",
		`~/"Ann's kit"`:   caller + "/Ann's kit",
		`~/Ann\'s\ kit`:   caller + "/Ann's kit",
		`'/my kit'`:       "/my kit",
		`~no-such-user/a`: "~no-such-user/a",
	} {
		if got := typedPath(answer, []string{caller, root}); got != want {
			t.Errorf("%s gives %s, want %s", answer, got, want)
		}
	}
}

func TestHomeUnderSudo(t *testing.T) {
	caller, err := user.LookupId("0")
	require.NoError(t, err)
	t.Setenv("SUDO_USER", caller.Username)
	t.Setenv("HOME", "/other")
	if got := operatorsHomes(); !slices.Equal(got, []string{caller.HomeDir, "/other"}) {
		t.Errorf("the homes are %v", got)
	}
}
