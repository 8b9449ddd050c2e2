package systemd_test

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/labtest"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

// TestRPM installs the rpm into a root without systemd, upgrades and erases it.
func TestRPM(t *testing.T) {
	tier.Need(t, tier.E2E)
	t.Parallel()
	tier.NeedRoot(t)
	tier.NeedCommands(t, "rpm")
	package1 := filepath.Join(release(t), "swarmdr-1.2.3-1.x86_64.rpm")
	root := overlay(t, defaultSystem().baseRoot(t), require.TempDir(t))
	rpm := func(args ...string) (string, error) {
		all := append([]string{"--root", root, "--dbpath", "/var/lib/rpm", "--nodeps"}, args...)
		out, err := exec.Command("rpm", all...).CombinedOutput()
		return string(out), err
	}
	for _, args := range [][]string{{"--install", package1}, {"--upgrade", "--force", package1}} {
		if out, err := rpm(args...); err != nil || strings.Contains(out, "scriptlet") {
			t.Fatalf("rpm %s: %v\n%s", args, err, out)
		}
		here(t, "chroot", root, "swarmdr", "version")
	}
	state := filepath.Join(root, "var/lib/swarmdr/state")
	begun := time.Now().UTC().Format(time.RFC3339)
	require.WriteFile(t, filepath.Join(state, "recover.json"), "{\n  \"begun\": \""+begun+"\"\n}")
	if out, err := rpm("--erase", "swarmdr"); err == nil || !strings.Contains(out, "is not finished") {
		t.Errorf("erased while a recovery is not finished: %v\n%s", err, out)
	}
	here(t, "rm", filepath.Join(state, "recover.json"))
	require.WriteFile(t, filepath.Join(state, "held.json"), `{"token":"7c1e9a02","from":"m3"}`)
	if out, err := rpm("--erase", "swarmdr"); err == nil || !strings.Contains(out, "swarmdr recover unfence") {
		t.Errorf("erased while dockerd is held: %v\n%s", err, out)
	}
	here(t, "chroot", root, "swarmdr", "version")
	here(t, "rm", filepath.Join(state, "held.json"))
	require.WriteFile(t, filepath.Join(state, "signing.key"), "")
	if out, err := rpm("--erase", "swarmdr"); err != nil {
		t.Errorf("rpm --erase: %v\n%s", err, out)
	}
	if _, err := os.Stat(filepath.Join(root, "usr/bin/swarmdr")); err == nil {
		t.Error("the program is still there")
	}
	if _, err := os.Stat(filepath.Join(state, "signing.key")); err != nil {
		t.Error("an rpm that is erased takes its state away")
	}
}

// sharedBuild is a directory that the first test builds for all others. TestMain removes it.
type sharedBuild struct {
	once sync.Once
	dir  string
	err  error
}

var sharedRelease, sharedProgram sharedBuild

// get returns the directory that build has filled.
func (b *sharedBuild) get(t *testing.T, build func(dir string) error) string {
	t.Helper()
	b.once.Do(func() {
		if b.dir, b.err = os.MkdirTemp("", "swarmdr-build-"); b.err == nil {
			b.err = build(b.dir)
		}
	})
	require.NoError(t, b.err)
	return b.dir
}

func (b *sharedBuild) remove() error { return os.RemoveAll(b.dir) }

// program returns the path of swarmdr.
func program(t *testing.T) string {
	t.Helper()
	dir := sharedProgram.get(t, func(dir string) error { return labtest.BuildTo(filepath.Join(dir, "swarmdr"), labtest.Command) })
	return filepath.Join(dir, "swarmdr")
}

func TestMain(m *testing.M) {
	tier.DisableCache()
	code := m.Run()
	if err := errors.Join(sharedRelease.remove(), sharedProgram.remove(), shortDelayProgram.remove(), longDelayProgram.remove()); err != nil {
		fmt.Fprintln(os.Stderr, err)
		code = 1
	}
	os.Exit(code)
}

// release builds a release for this machine's architecture, unless another test has built it.
func release(t *testing.T) string {
	t.Helper()
	found, err := filepath.Glob("../../../../bin/nfpm-*")
	if err != nil || len(found) == 0 {
		tier.Missing(t, "nfpm: make bin/nfpm")
	}
	dir := sharedRelease.get(t, func(dir string) error { return makeRelease(dir, slices.Max(found)) })
	return filepath.Join(dir, "dist")
}

func makeRelease(dir, nfpm string) error {
	// Compiled as the tests are, which saves minutes. TestRelease has the real build.
	exe := filepath.Join(dir, "swarmdr")
	build := exec.Command("go", "build", "-pgo=off", "-buildvcs=false", "-ldflags=-s -w -X github.com/swarmdr/swarmdr/internal/cli.version=v1.2.3", "-o", exe, labtest.Command)
	build.Env = append(os.Environ(), "CGO_ENABLED=0")
	if out, err := build.CombinedOutput(); err != nil {
		return fmt.Errorf("build: %v\n%s", err, out)
	}
	out, err := exec.Command("go", "run", "../../packaging/cmd", "--program", exe, "--source", "../../../..", "--out", filepath.Join(dir, "dist"), "--nfpm", nfpm,
		"--version", "v1.2.3", "--epoch", "1795316983", "--arch", "amd64").CombinedOutput()
	if err != nil {
		return fmt.Errorf("make release: %v\n%s", err, out)
	}
	return nil
}

// olderDeb returns the same package with an older version number.
func olderDeb(t *testing.T, dist string) string {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "deb")
	here(t, "dpkg-deb", "--raw-extract", filepath.Join(dist, "swarmdr_1.2.3_amd64.deb"), dir)
	control := filepath.Join(dir, "DEBIAN/control")
	data, err := os.ReadFile(control)
	require.NoError(t, err)
	require.WriteFile(t, control, strings.Replace(string(data), "Version: 1.2.3\n", "Version: 1.2.2\n", 1))
	here(t, "dpkg-deb", "-Znone", "--build", dir, dir+".deb")
	return dir + ".deb"
}
