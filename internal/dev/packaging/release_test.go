package packaging_test

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

const epoch = "1795316983" // 2026-11-22

// TestRelease builds a release twice, from checkouts in two directories, and checks its contents. In
// make matrix it builds all architectures, and compiles the second release from scratch.
func TestRelease(t *testing.T) {
	tier.Need(t, tier.E2E)
	all := tier.Now() == tier.Matrix
	arches := "amd64"
	if all {
		arches = "amd64,arm64"
	}
	source := checkout(t)
	first := release(t, source, arches)
	t.Run("contents", func(t *testing.T) { testContents(t, first) })
	t.Run("modules", func(t *testing.T) { testModules(t, first) })
	t.Run("container", func(t *testing.T) { testContainer(t, first) })
	t.Run("sums", func(t *testing.T) {
		cmd := exec.Command("sha256sum", "--strict", "--check", "--quiet", "SHA256SUMS")
		cmd.Dir = first
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Errorf("%v: %s", err, out)
		}
	})
	t.Run("reproducible", func(t *testing.T) {
		if all {
			t.Setenv("GOCACHE", t.TempDir())
		}
		elsewhere := filepath.Join(t.TempDir(), "deep/down")
		if err := os.CopyFS(elsewhere, os.DirFS(source)); err != nil {
			t.Fatal(err)
		}
		want, got := read(t, first, "SHA256SUMS"), read(t, release(t, elsewhere, arches), "SHA256SUMS")
		if got != want {
			t.Errorf("the second release differs:\n%s\nthe first:\n%s", got, want)
		}
		if n, perArch := strings.Count(want, "\n"), 5; n != 1+perArch*len(strings.Split(arches, ",")) {
			t.Errorf("%d files:\n%s", n, want)
		}
	})
}

func root(t *testing.T) string {
	t.Helper()
	dir, err := filepath.Abs("../../..")
	if err != nil {
		t.Fatal(err)
	}
	return dir
}

// checkout copies the tracked files, and the untracked files that git does not ignore.
func checkout(t *testing.T) string {
	t.Helper()
	cmd := exec.Command("git", "ls-files", "-z", "--cached", "--others", "--exclude-standard")
	cmd.Dir = root(t)
	out, err := cmd.Output()
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	for name := range strings.SplitSeq(strings.Trim(string(out), "\x00"), "\x00") {
		data, err := os.ReadFile(filepath.Join(cmd.Dir, name))
		if os.IsNotExist(err) {
			continue // removed, and not yet committed
		}
		if err != nil {
			t.Fatal(err)
		}
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, data, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

// release runs the packaging command as make packages does. The command is compiled in this checkout
// instead of in source, to reuse the build cache.
func release(t *testing.T, source, arches string) string {
	t.Helper()
	tier.DisableCache()
	out := filepath.Join(t.TempDir(), "dist")
	cmd := exec.Command("go", "run", "./cmd", "--source", source,
		"--version", "v1.2.3", "--epoch", epoch, "--arch", arches, "--nfpm", nfpm(t), "--out", out)
	if text, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("make release: %v\n%s", err, text)
	}
	return out
}

func nfpm(t *testing.T) string {
	t.Helper()
	found, err := filepath.Glob(filepath.Join(root(t), "bin/nfpm-*"))
	if err != nil || len(found) == 0 {
		tier.Missing(t, "nfpm: make bin/nfpm")
	}
	return slices.Max(found)
}

func read(t *testing.T, elem ...string) string {
	t.Helper()
	data, err := os.ReadFile(filepath.Join(elem...))
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}

// list runs a program and returns the lines of its output.
func list(t *testing.T, name string, args ...string) []string {
	t.Helper()
	cmd := exec.Command(name, args...)
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s %s: %v: %s", name, args[0], err, stderr.Bytes())
	}
	return strings.Split(strings.TrimSpace(string(out)), "\n")
}
