// Package e2e drives the swarmdr command against real swarms: backup, loss,
// recovery, and what may go wrong in between.
package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/labtest"
)

// exe is the command under test, built once.
var exe string

func TestMain(m *testing.M) {
	if text := os.Getenv(rollerEnv); text != "" {
		os.Exit(rollerMain(text))
	}
	if exe = os.Getenv(guestVariable); exe != "" {
		os.Exit(m.Run())
	}
	dir, err := os.MkdirTemp("", "swarmdr-e2e-")
	if err != nil {
		panic(err)
	}
	exe = filepath.Join(dir, "swarmdr")
	build := exec.Command("go", "build", "-pgo=off", "-buildvcs=false", "-ldflags=-s -w", "-o", exe, labtest.Command) // the same flags as the tests, to share the build cache
	build.Env = append(os.Environ(), "CGO_ENABLED=0")
	if out, err := build.CombinedOutput(); err != nil {
		fmt.Fprintf(os.Stderr, "build: %v\n%s", err, out)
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
