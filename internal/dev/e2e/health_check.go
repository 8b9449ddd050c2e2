package e2e

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
)

// MaxUnpause is how long a task may stay frozen after a pause that has hit a held health check. It is not a target for
// speed: Docker 20.10 abandons the check after 30 s, so a longer wait would not show that swarmdr has ended the pause.
const MaxUnpause = 20 * time.Second

// HoldHealthCheck returns once runc has begun to start a health check in the container whose /etc is the directory etc.
// That start cannot complete before release is called, because runc reads the file passwd, which is a FIFO for this one check.
func HoldHealthCheck(t *testing.T, etc string) (release func()) {
	t.Helper()
	path := filepath.Join(etc, "passwd")
	require.NoError(t, syscall.Mkfifo(path, 0o644))
	var fifo *os.File
	require.Eventually(t, "a health check starts", func() (err error) {
		fifo, err = os.OpenFile(path, os.O_WRONLY|syscall.O_NONBLOCK, 0) // this fails without a reader
		return err
	})
	require.NoError(t, os.Remove(path))
	return func() { require.NoError(t, fifo.Close()) }
}
