// Package labtest provides real swarms for tests. A test calls Up and gets a
// lab, which is removed when the test ends. If a lab is impossible here, the
// test is skipped with a message, or fails if CI is set in the environment.
package labtest

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// Command is the default package for the lab's executable.
const Command = "github.com/swarmdr/swarmdr/cmd/swarmdr"

// Need skips or fails the test unless this process may create namespaces, and Docker is installed.
func Need(t testing.TB) {
	t.Helper()
	tier.NeedRoot(t)
	tier.NeedCommands(t, "docker")
	installed(t)
}

// building allows one Build at a time: two would compile the same packages,
// while the second one can use the cache of the first.
var building sync.Mutex

// Build builds the command in pkg as a static executable named swarmdr. Unlike
// go build, go run caches the linked executable. Without the profile, packages
// are compiled as for the tests.
func Build(t testing.TB, pkg string) string {
	t.Helper()
	exe := filepath.Join(t.TempDir(), "swarmdr")
	if err := BuildTo(exe, pkg); err != nil {
		t.Fatal(err)
	}
	return exe
}

// BuildTo is like Build, but writes the file exe.
func BuildTo(exe, pkg string) error {
	tier.DisableCache()
	cmd := exec.Command("go", "run", "-pgo=off", "-buildvcs=false", "-exec", "cp -T", pkg, exe)
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0")
	building.Lock()
	defer building.Unlock()
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("build %s: %v\n%s", pkg, err, out)
	}
	return nil
}

// BuildRelease returns the path of the swarmdr of a commit. All tests share that file.
func BuildRelease(t testing.TB, commit string) string {
	if exec.Command("git", "cat-file", "-e", commit).Run() != nil {
		tier.Missing(t, "the history of the repository, up to commit "+commit)
	}
	build := exec.Command("sh", "-c", `"$(git rev-parse --show-toplevel)/testfixtures/release.sh" "$0"`, commit)
	build.Stderr = t.Output()
	path, err := build.Output()
	if err != nil {
		t.Fatalf("build %s: %v", commit, err)
	}
	return strings.TrimSpace(string(path))
}

// Dir returns a new directory for a lab with a short path, because sockets need
// that. It is removed after the test.
func Dir(t testing.TB) string {
	t.Helper()
	dir, err := os.MkdirTemp("", "lab-")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := os.RemoveAll(dir); err != nil {
			t.Errorf("remove lab directory: %v", err)
		}
	})
	return filepath.Join(dir, "lab")
}

// Up creates a lab for the duration of the test. By default it has its own
// directory and an executable built from Command.
func Up(t testing.TB, o lab.Options) *lab.Lab {
	t.Helper()
	Need(t)
	if o.Dir == "" {
		o.Dir = Dir(t)
	}
	if o.Swarmdr == "" {
		o.Swarmdr = Build(t, Command)
	}
	if o.Report == nil {
		o.Report = func(line string) { t.Logf("lab: %s", line) }
	}
	l, err := lab.Up(t.Context(), o)
	if err != nil {
		t.Fatalf("lab up: %v", err)
	}
	t.Cleanup(func() { down(t, l) })
	return l
}

// Engines returns the dockerds on this machine, the installed one last. The
// others were unpacked by testfixtures/engines.sh to $SWARMDR_ENGINES or its
// default. The quick tests do not use them.
func Engines(t testing.TB) []string {
	t.Helper()
	Need(t)
	if tier.Now() == tier.Quick {
		return []string{installed(t)}
	}
	found, err := filepath.Glob(filepath.Join(enginesDir(), "[0-9]*/usr/sbin/dockerd"))
	if err != nil {
		t.Fatal(err)
	}
	if len(found) == 0 {
		tier.Missing(t, "no further engines: run testfixtures/engines.sh")
	}
	return append(found, installed(t))
}

// Engine returns the dockerd with a major version, such as "29".
func Engine(t testing.TB, major string) string {
	t.Helper()
	found, _ := filepath.Glob(filepath.Join(enginesDir(), major+".*/usr/sbin/dockerd")) // the pattern is valid
	if len(found) == 0 {
		tier.Missing(t, "Docker "+major+": run testfixtures/engines.sh")
	}
	return found[0]
}

func installed(t testing.TB) string {
	t.Helper()
	for _, name := range []string{"dockerd", "/usr/sbin/dockerd"} {
		if dockerd, err := exec.LookPath(name); err == nil {
			return dockerd
		}
	}
	tier.Missing(t, "the command dockerd")
	return ""
}

func enginesDir() string {
	if dir := os.Getenv("SWARMDR_ENGINES"); dir != "" {
		return dir
	}
	if cache := os.Getenv("XDG_CACHE_HOME"); cache != "" {
		return filepath.Join(cache, "swarmdr/engines")
	}
	return "/var/cache/swarmdr/engines"
}
