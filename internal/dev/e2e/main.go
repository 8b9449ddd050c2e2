// Package e2e is the harness of the end-to-end tests, which drive the swarmdr command against real
// swarms. The tests are in the folders below it, one for each subject. A helper belongs here only if
// tests of several subjects need it.
//
// Helpers fail the test instead of returning an error, so call them from the test's goroutine.
package e2e

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/labtest"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// Root is the repository's root, relative to the folder of a subject.
const Root = "../../../.."

// Exe is the command under test, built once.
var Exe string

// taskProgram is testdata/task. It is empty in the guest, whose tasks run Exe.
var taskProgram string

// FewerCollections is a variable for the tests' dockerds. dockerd starts its own executable several times for each
// task, and with this setting such a process needs a quarter less processor time.
const FewerCollections = "GOGC=400"

// withPrograms completes the options of a lab.
func withPrograms(o lab.Options) lab.Options {
	o.Swarmdr = Exe
	o.TaskProgram = taskProgram
	o.DaemonEnv = []string{FewerCollections}
	return o
}

// Main builds swarmdr, runs the tests of one subject, and exits.
func Main(m *testing.M) {
	if text := os.Getenv(RollerEnv); text != "" {
		os.Exit(rollerMain(text))
	}
	_ = os.Unsetenv("SUDO_USER") // the printed commands would have that user
	if Exe = os.Getenv(GuestVariable); Exe != "" {
		os.Exit(m.Run())
	}
	dir, err := os.MkdirTemp("", "swarmdr-e2e-")
	if err != nil {
		panic(err)
	}
	Exe = filepath.Join(dir, "swarmdr")
	taskProgram = filepath.Join(dir, "task")
	if err := errors.Join(labtest.BuildTo(Exe, labtest.Command), labtest.BuildTo(taskProgram, "../testdata/task")); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	code := m.Run()
	if err := endAllShared(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		code = 1
	}
	os.RemoveAll(dir)
	os.Exit(code)
}

// GuestVariable is set by testfixtures/guest.sh to the path of swarmdr, because the guest has no Go.
const GuestVariable = "SWARMDR_GUEST"
