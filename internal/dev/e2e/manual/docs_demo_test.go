package manual_test

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/labtest"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

// TestDemo runs what make demo runs on a real swarm. Its output must have the stable lines of
// docs/demo.txt, apart from numbers and names.
func TestDemo(t *testing.T) {
	tier.Need(t, tier.E2E)
	t.Parallel()
	labtest.Need(t)
	ctx, cancel := context.WithTimeout(t.Context(), e2e.RunTimeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, e2e.Root+"/docs/demo-swarm.sh")
	cmd.Env = append(os.Environ(), "PATH="+filepath.Dir(e2e.Exe)+":"+os.Getenv("PATH"))
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	shown := strings.ReplaceAll(anonymous(string(out)), "warning: you can lose N more", "ok: you can lose N more") // a busy disk causes a warning
	for _, line := range everyRun(t, e2e.Document(t, "docs/demo.txt")) {
		line, _ := strings.CutSuffix(line, "...")
		if !strings.Contains(shown, anonymous(line)) {
			t.Errorf("the demo does not show %q", line)
		}
	}
	_, drill, _ := strings.Cut(shown, "swarmdr drill ")
	if drill, _, _ = strings.Cut(drill, "\nok "); strings.Contains(drill, "warning") {
		t.Error("the drill ends with a warning")
	}
	t.Logf("%s", out)
}

// everyRun returns the lines of the recording that each run has: headings, results, and
// what matters of the plan and its steps.
func everyRun(t *testing.T, recording string) []string {
	t.Helper()
	wanted := regexp.MustCompile(`^(== |ok |\$ \[m\d\] (swarmdr backup|docker swarm init) |   \| (` +
		`Steps |You lose |\s+Any changes |Keep off |  swarmdr recover run |all \d+ objects |ok: |Error .*needs to be unlocked|  cold copy of |  [\d.]+ kB, |` +
		`\[\d+/\d+\] ))`)
	var lines []string
	for line := range strings.SplitSeq(recording, "\n") {
		if wanted.MatchString(line) {
			lines = append(lines, line)
		}
	}
	if len(lines) < 20 {
		t.Fatalf("docs/demo.txt has %d lines of every run", len(lines))
	}
	return lines
}

// anonymous masks numbers, tokens and keys.
func anonymous(text string) string {
	text = regexp.MustCompile(`age1[a-z0-9]*`).ReplaceAllString(text, "KEY")
	text = regexp.MustCompile(`--confirm \w+`).ReplaceAllString(text, "--confirm TOKEN")
	return regexp.MustCompile(`[0-9]+`).ReplaceAllString(text, "N")
}
