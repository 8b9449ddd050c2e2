package packaging_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"golang.org/x/mod/module"
	"golang.org/x/mod/zip"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

// TestGoInstall runs the README's go install in this checkout, and again against a proxy in a
// directory that has this checkout as a release. That build must report the release's version.
func TestGoInstall(t *testing.T) {
	tier.Need(t, tier.E2E)
	release := module.Version{Path: "github.com/swarmdr/swarmdr", Version: "v0.0.1-test"}
	proxy, bin, cache := t.TempDir(), t.TempDir(), list(t, "go", "env", "GOMODCACHE")[0]
	publish(t, proxy, release)
	// The shared cache saves compiling every dependency again. This release must not stay there.
	forget := func() {
		files, _ := filepath.Glob(filepath.Join(cache, "cache/download", release.Path, "@v", release.Version+".*"))
		for _, path := range append(files, filepath.Join(cache, release.String())) {
			require.NoError(t, os.RemoveAll(path))
		}
	}
	forget()
	t.Cleanup(forget)

	line := regexp.MustCompile(`(?m)^.* go install .*$`).FindString(read(t, "../../../README.md"))
	local := t.TempDir()
	clone := checkout(t) // Go does not find the commit of a linked work tree
	list(t, "git", "-C", clone, "init")
	list(t, "git", "-C", clone, "add", "--all")
	list(t, "git", "-C", clone, "-c", "user.name=test", "-c", "user.email=test@example.com", "commit", "--no-gpg-sign", "--message", "test")
	cmd := exec.Command("sh", "-c", strings.Replace(line, "/usr/local/bin", local, 1))
	cmd.Dir, cmd.Env = clone, append(os.Environ(), "GOFLAGS=-pgo=off")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", line, err, out)
	}
	commit := list(t, "git", "-C", clone, "rev-parse", "HEAD")[0][:12]
	if got := list(t, filepath.Join(local, "swarmdr"), "version")[0]; !strings.Contains(got, commit) {
		t.Errorf("the program identifies itself as %q, without the commit %s", got, commit)
	}

	cmd = exec.Command("sh", "-c", strings.NewReplacer("/usr/local/bin", bin, "./cmd/swarmdr", release.Path+"/cmd/swarmdr@"+release.Version).Replace(line))
	cmd.Dir = bin
	cmd.Env = append(os.Environ(), "GOPROXY=file://"+proxy+",file://"+cache+"/cache/download", "GONOPROXY=none", "GOSUMDB=off", "GOFLAGS=-pgo=off -modcacherw")
	cmd.Env = append(cmd.Env, "GODEBUG=goindex=0") // the index remembers the imports of an earlier checkout
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", line, err, out)
	}
	if got := list(t, filepath.Join(bin, "swarmdr"), "version")[0]; !strings.HasPrefix(got, "swarmdr "+release.Version+" ") {
		t.Errorf("the program identifies itself as %q", got)
	}
}

func publish(t *testing.T, proxy string, release module.Version) {
	t.Helper()
	var archive strings.Builder
	require.NoError(t, zip.CreateFromDir(&archive, release, checkout(t)))
	dir := filepath.Join(proxy, release.Path, "@v")
	require.NoError(t, os.MkdirAll(dir, 0o700))
	for name, text := range map[string]string{
		"list":                    release.Version + "\n",
		release.Version + ".info": `{"Version":"` + release.Version + `"}`,
		release.Version + ".mod":  read(t, "../../../go.mod"),
		release.Version + ".zip":  archive.String(),
	} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
}
