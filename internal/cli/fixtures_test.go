package cli_test

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/cli"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
)

// managers returns the recorded directories that contain a log, and the flags to read them. make test
// uses only the newest Docker Engine version.
func managers(t *testing.T) map[string][]string {
	t.Helper()
	dirs, err := filepath.Glob(filepath.Join(fixtures, "*/swarm/raft"))
	if err != nil || len(dirs) < 7 {
		t.Fatalf("%d recorded managers, want 7 or more, %v", len(dirs), err)
	}
	all := map[string][]string{}
	for _, raft := range dirs {
		dir := filepath.Dir(filepath.Dir(raft))
		if tier.Now() < tier.E2E && !strings.HasPrefix(filepath.Base(dir), "28.5.2-") {
			continue
		}
		all[filepath.Base(dir)] = []string{"--dir", dir + "/swarm"}
		if _, err := os.Stat(dir + "/unlock.key"); !errors.Is(err, fs.ErrNotExist) {
			all[filepath.Base(dir)] = append(all[filepath.Base(dir)], "--unlock-key-file", dir+"/unlock.key")
		}
	}
	return all
}

// run runs a command line in this process, and returns stdout and stderr.
func run(t *testing.T, args ...string) (out, errs string) {
	t.Helper()
	var stdout, stderr bytes.Buffer
	code := cli.Main(args, &terminal.Streams{In: strings.NewReader(""), Out: &stdout, Err: &stderr})
	if code != 0 {
		t.Fatalf("swarmdr %s: exit %d: %s", strings.Join(args, " "), code, &stderr)
	}
	return stdout.String(), stderr.String()
}

func emptyConfig(t *testing.T) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "config.yaml")
	require.NoError(t, os.WriteFile(path, nil, 0o600))
	t.Setenv("SWARMDR_CONFIG", path)
}

// TestFixturesAgree compares the log of each recorded manager with the objects that its dockerd
// reported at the time.
func TestFixturesAgree(t *testing.T) {
	emptyConfig(t)
	for name, flags := range managers(t) {
		t.Run(name, func(t *testing.T) {
			printed := recordedObjects(t, name)
			for kind, want := range printed {
				got := objectsOf(t, kind, flags)
				if !slices.EqualFunc(got, want, sameObject) {
					t.Errorf("%s: the log contains %v, dockerd reported %v", kind, got, want)
				}
			}
			if len(printed) != 5 || len(printed["secret"]) != 2 {
				t.Errorf("dockerd reported only %v", printed)
			}
		})
	}
}

type object struct{ ID, Name string }

// sameObject also accepts the short IDs that Docker prints.
func sameObject(got, want object) bool {
	return strings.HasPrefix(got.ID, want.ID) && got.Name == want.Name
}

func byName(a, b object) int { return strings.Compare(a.Name, b.Name) }

func recordedObjects(t *testing.T, name string) map[string][]object {
	t.Helper()
	data, err := os.ReadFile(filepath.Join(fixtures, name, "objects.txt"))
	require.NoError(t, err)
	printed := map[string][]object{}
	for line := range strings.Lines(string(data)) {
		f := strings.Fields(line)
		printed[f[0]] = append(printed[f[0]], object{f[1], f[2]})
	}
	for _, objects := range printed {
		slices.SortFunc(objects, byName)
	}
	return printed
}

func objectsOf(t *testing.T, kind string, flags []string) []object {
	t.Helper()
	out, _ := run(t, append([]string{"log", "state", kind, "-o", "json"}, flags...)...)
	var all []object
	require.NoError(t, json.Unmarshal([]byte(out), &all))
	// Docker's predefined networks are in the log since 17.12.
	all = slices.DeleteFunc(all, func(o object) bool {
		return kind == "network" && (o.Name == "host" || o.Name == "bridge")
	})
	slices.SortFunc(all, byName)
	return all
}

// TestFixturesRedacted checks for every recorded manager that the output contains secrets if and only
// if they are requested.
func TestFixturesRedacted(t *testing.T) {
	tier.Need(t, tier.Quick)
	emptyConfig(t)
	commands := [][]string{{"log", "show"}, {"log", "state"}}
	for _, kind := range []string{"node", "service", "network", "task", "cluster", "secret", "config"} {
		commands = append(commands, []string{"log", "state", kind})
	}
	for name, flags := range managers(t) {
		t.Run(name, func(t *testing.T) {
			for _, command := range commands {
				for _, form := range []string{"table", "json"} {
					args := slices.Concat(command, flags, []string{"-o", form, "-v"})
					out, errs := run(t, args...)
					if found := secretsIn(t, name, out+errs); len(found) > 0 {
						t.Errorf("swarmdr %s shows %q", strings.Join(args, " "), found)
					}
				}
			}
			out, _ := run(t, slices.Concat([]string{"log", "show", "-o", "json", "--reveal"}, flags)...)
			if found, want := secretsIn(t, name, out), wantSecrets(flags); len(found) != want {
				t.Errorf("--reveal shows %q, want %d of them", found, want)
			}
		})
	}
}

// wantSecrets returns how many secrets secretsIn should find in a log. Only the log of an autolocked
// swarm contains an unlock key.
func wantSecrets(flags []string) int {
	if slices.Contains(flags, "--unlock-key-file") {
		return 8
	}
	return 7
}

// secretsIn names the secrets that occur in a text, as plaintext or in base64.
func secretsIn(t *testing.T, fixture, text string) []string {
	t.Helper()
	secrets := []string{
		"swarmdr-canary-password", "swarmdr-canary-removed", "swarmdr-canary-last", "swarmdr-canary-config",
		"swarmdr-canary-env", "SWMTKN-1-", "-----BEGIN EC PRIVATE KEY-----\n",
	}
	var found []string
	for _, s := range secrets {
		encoded := base64.RawStdEncoding.EncodeToString([]byte(s))
		if strings.Contains(text, s) || strings.Contains(text, encoded[:len(encoded)-1]) {
			found = append(found, s)
		}
	}
	key, err := os.ReadFile(filepath.Join(fixtures, fixture, "unlock.key"))
	if errors.Is(err, fs.ErrNotExist) {
		return found
	}
	require.NoError(t, err)
	bare := strings.TrimPrefix(strings.TrimSpace(string(key)), "SWMKEY-1-")
	if strings.Contains(text, bare) {
		found = append(found, "the unlock key")
	}
	return found
}

// firstIndex returns the first index, starting at 5, whose state can still be replayed.
func firstIndex(t *testing.T, flags []string) string {
	t.Helper()
	for index := 5; index < 100; index++ {
		args := append([]string{"log", "state", "--at", fmt.Sprint(index)}, flags...)
		if cli.Main(args, &terminal.Streams{Out: io.Discard, Err: io.Discard}) == 0 {
			return fmt.Sprint(index)
		}
	}
	t.Fatal("the log has no earlier state")
	return ""
}

// TestFixturesRedactedInStates checks that states and diffs contain secrets if and only if they are
// requested.
func TestFixturesRedactedInStates(t *testing.T) {
	tier.Need(t, tier.Quick)
	emptyConfig(t)
	for name, flags := range managers(t) {
		t.Run(name, func(t *testing.T) {
			first := firstIndex(t, flags)
			diff := []string{"log", "diff", first}
			for _, command := range [][]string{
				{"log", "state", "all", "-o", "json"}, {"log", "state", "all", "-o", "yaml"}, {"log", "state", "-o", "yaml"},
				diff, slices.Concat(diff, []string{"--all"}), slices.Concat(diff, []string{"--all", "-o", "json"}),
				{"log", "rewind", "--to", first, "--out", filepath.Join(t.TempDir(), "table")},
				{"log", "rewind", "--to", first, "--out", filepath.Join(t.TempDir(), "json"), "-o", "json"},
			} {
				out, errs := run(t, slices.Concat(command, flags, []string{"-v"})...)
				if found := secretsIn(t, name, out+errs); len(found) > 0 {
					t.Errorf("swarmdr %s shows %q", strings.Join(command, " "), found)
				}
			}
			out, _ := run(t, slices.Concat([]string{"log", "state", "all", "-o", "yaml", "--reveal"}, flags)...)
			if found, want := secretsIn(t, name, out), wantSecrets(flags)-1; len(found) != want { // one was removed
				t.Errorf("--reveal shows %q, want %d of them", found, want)
			}
		})
	}
}
