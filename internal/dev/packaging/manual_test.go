package packaging_test

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"github.com/swarmdr/swarmdr/internal/cli"
	"github.com/swarmdr/swarmdr/internal/dev/packaging"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

func testManual(t *testing.T) map[string]string {
	t.Helper()
	files, err := packaging.Manual(cli.Command(), "1.2.3", time.Date(2026, 11, 22, 23, 30, 0, 0, time.FixedZone("east", 3600)))
	if err != nil {
		t.Fatal(err)
	}
	return files
}

func tempFile(t *testing.T, name, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// render formats a page as man does, and fails on mandoc's warnings.
func render(t *testing.T, name, page string) string {
	t.Helper()
	path := tempFile(t, name, page)
	if out, err := exec.Command("mandoc", "-Tlint", "-Wwarning", path).CombinedOutput(); err != nil {
		t.Errorf("mandoc -Tlint: %v\n%s", err, out)
	}
	out, err := exec.Command("mandoc", "-Tascii", "-Owidth=200", path).Output()
	if err != nil {
		t.Fatalf("mandoc: %v", err)
	}
	// Bold and underlined letters are struck twice.
	var plain []byte
	for i := 0; i < len(out); i++ {
		if i+1 < len(out) && out[i+1] == '\b' {
			i++
			continue
		}
		plain = append(plain, out[i])
	}
	return string(bytes.TrimSpace(plain))
}

// commands returns the commands that are not hidden.
func commands(c *cobra.Command) []*cobra.Command {
	all := []*cobra.Command{c}
	for _, sub := range c.Commands() {
		if !sub.Hidden {
			all = append(all, commands(sub)...)
		}
	}
	return all
}

// Each command has a man page that contains its whole help text.
func TestManual(t *testing.T) {
	tier.NeedCommands(t, "mandoc")
	files := testManual(t)
	for _, c := range commands(cli.Command()) {
		t.Run(c.CommandPath(), func(t *testing.T) {
			name := strings.ReplaceAll(c.CommandPath(), " ", "-") + ".1"
			page := render(t, name, files["man/man1/"+name])
			words := page + regexp.MustCompile(`-\n *`).ReplaceAllString(page, "-") // a line may end at a hyphen
			for _, word := range strings.Fields(c.Short + " " + c.UseLine() + " " + c.Long + " " + c.Example) {
				if word = strings.NewReplacer("…", "...", "`", "").Replace(word); !strings.Contains(words, word) {
					t.Errorf("%q is not in the page", word)
				}
			}
			for line := range strings.Lines(c.Long + "\n" + c.Example) {
				if strings.HasPrefix(line, "  ") && !strings.Contains(page, strings.TrimSpace(line)) {
					t.Errorf("a table or an example is broken up: %q", line)
				}
			}
			for line := range strings.Lines(c.LocalFlags().FlagUsages()) {
				if flag := strings.TrimSuffix(strings.Fields(line)[0], ","); !strings.Contains(page, flag) {
					t.Errorf("%s is not in the page", flag)
				}
			}
		})
	}
}

func TestManualOfAll(t *testing.T) {
	tier.NeedCommands(t, "mandoc")
	files := testManual(t)
	page := render(t, "swarmdr.1", files["man/man1/swarmdr.1"])
	for _, want := range []string{"swarmdr 1.2.3", "2026-11-22", "swarmdr-backup(1)", "/etc/swarmdr/config.yaml", "--verbose"} {
		if !strings.Contains(page, want) {
			t.Errorf("%q is not in the page:\n%s", want, page)
		}
	}
	for path := range files {
		if strings.Contains(path, "guard") {
			t.Errorf("%s: it is hidden", path)
		}
	}
}

// Each shell must accept its completion file.
func TestCompletions(t *testing.T) {
	files := testManual(t)
	for shell, path := range map[string]string{
		"bash": "bash-completion/completions/swarmdr", "zsh": "zsh/site-functions/_swarmdr", "fish": "fish/vendor_completions.d/swarmdr.fish",
	} {
		t.Run(shell, func(t *testing.T) {
			tier.NeedCommands(t, shell)
			file := tempFile(t, "completion", files[path])
			if out, err := exec.Command(shell, "-n", file).CombinedOutput(); err != nil || files[path] == "" {
				t.Errorf("%s -n: %v\n%s", shell, err, out)
			}
		})
	}
}
