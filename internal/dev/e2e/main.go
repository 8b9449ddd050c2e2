// Package e2e is the harness of the end-to-end tests, which drive the swarmdr command against real
// swarms. The tests are in the folders below it, one for each subject. A helper belongs here only if
// tests of several subjects need it.
//
// Helpers fail the test instead of returning an error, so call them from the test's goroutine.
package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/labtest"
)

// Root is the repository's root, relative to the folder of a subject.
const Root = "../../../.."

// Exe is the command under test, built once.
var Exe string

// Main builds swarmdr, runs the tests of one subject, and exits.
func Main(m *testing.M) {
	if text := os.Getenv(RollerEnv); text != "" {
		os.Exit(rollerMain(text))
	}
	if Exe = os.Getenv(GuestVariable); Exe != "" {
		os.Exit(m.Run())
	}
	dir, err := os.MkdirTemp("", "swarmdr-e2e-")
	if err != nil {
		panic(err)
	}
	Exe = filepath.Join(dir, "swarmdr")
	if err := labtest.BuildTo(Exe, labtest.Command); err != nil {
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
