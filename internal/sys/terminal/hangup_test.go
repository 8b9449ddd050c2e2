package terminal

import (
	"fmt"
	"os"
	"os/exec"
	"syscall"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
)

// TestSurviveHangup runs itself with a closed pipe as its output. Its child sends SIGHUP to their process group.
func TestSurviveHangup(t *testing.T) {
	if os.Getenv("HANG_UP") != "" {
		s := Standard().Safe()
		s.SurviveHangup()
		require.NoError(t, exec.Command("/bin/sh", "-c", "kill -HUP 0").Run())
		if _, err := fmt.Fprintln(s.Out, "lost"); err != nil || !s.HasHungUp() {
			t.Fail()
		}
		return
	}
	r, w, err := os.Pipe()
	require.NoError(t, err)
	defer w.Close()
	if (&Streams{Err: w}).HasHungUp() {
		t.Error("an open pipe counts as closed")
	}
	r.Close()
	cmd := exec.Command(os.Args[0], "-test.run=^TestSurviveHangup$")
	cmd.Env = append(os.Environ(), "HANG_UP=1")
	cmd.Stdout = w
	cmd.Stderr = w
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	require.NoError(t, cmd.Run())
}
