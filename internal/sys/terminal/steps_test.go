package terminal

import (
	"errors"
	"os"
	"slices"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
)

func TestSteps(t *testing.T) {
	r, w, err := os.Pipe()
	require.NoError(t, err)
	fd, err := unix.Dup(int(w.Fd())) // inheritable, as from a parent
	require.NoError(t, errors.Join(err, w.Close()))
	steps, err := OpenSteps(fd)
	require.NoError(t, err)
	if flags, err := unix.FcntlInt(uintptr(fd), unix.F_GETFD, 0); err != nil || flags&unix.FD_CLOEXEC == 0 {
		t.Errorf("children inherit the pipe: %v", err)
	}
	want := []string{"stop the engine", "copy to \"a\"\nb"}
	for _, step := range want {
		(&Streams{Steps: steps}).Progress()(step)
	}
	steps.pipe.Close()
	var got []string
	ReadSteps(r, func(step string) { got = append(got, step) })
	r.Close()
	if !slices.Equal(got, want) {
		t.Errorf("%q, want %q", got, want)
	}
	for _, bad := range []int{-1, 1, 1 << 20} {
		if _, err := OpenSteps(bad); err == nil {
			t.Errorf("descriptor %d is accepted", bad)
		}
	}
}
