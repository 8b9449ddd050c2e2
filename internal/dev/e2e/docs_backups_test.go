package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// TestBackupsDocument runs the configuration and the commands of docs/backups.md on a manager with a
// directory and a real bucket. Site-specific values are replaced.
func TestBackupsDocument(t *testing.T) {
	tier.Need(t, tier.E2E)
	b := newBucket(t)
	_, verifier, err := snapshot.GenerateSigner("swarmdr/m1")
	b.check(err)
	own := strings.NewReplacer(
		"s3://swarm-backups/prod", b.url, "https://s3.example.com", b.configured("endpoint"),
		"/etc/swarmdr/s3-credentials", b.configured("credentials_file"), "swarmdr/m1+VERIFIER", verifier,
		"/mnt/backup", filepath.Join(b.dir, "mnt"), "age1...", b.recipient,
		"file unlock.key", "file "+b.lab.UnlockKeyFile(),
	)
	example := blocks(document(t, "docs/backups.md"), "yaml")
	if len(example) != 1 {
		t.Fatalf("%d configurations in the document", len(example))
	}
	config, err := os.ReadFile(b.node("m1").ConfigFile())
	b.check(err)
	b.write(b.config, string(config)+own.Replace(example[0]))
	for _, c := range claimedBy(t, "TestBackupsDocument") {
		if code := b.shellOutside(own.Replace(c.line)); code != 0 {
			t.Errorf("%s: exit %d", c.line, code)
		}
	}
}

// shellOutside runs a line where the bucket can be reached.
func (b *bucket) shellOutside(line string) int {
	b.Helper()
	cmd := exec.CommandContext(b.Context(), "bash", "-c", line)
	cmd.Dir = b.dir
	cmd.Env = append(os.Environ(), "SWARMDR_CONFIG="+b.config, "DOCKER_HOST="+b.node("m1").DockerHost(), "PATH="+filepath.Dir(exe)+":"+os.Getenv("PATH"))
	out, err := cmd.CombinedOutput()
	if err != nil && cmd.ProcessState == nil {
		b.Fatal(err)
	}
	b.Logf("%s: exit %d\n%s", line, cmd.ProcessState.ExitCode(), out)
	return cmd.ProcessState.ExitCode()
}

// configured is a field of the bucket in the configuration.
func (b *bucket) configured(field string) string {
	b.Helper()
	text, err := os.ReadFile(b.config)
	b.check(err)
	found := regexp.MustCompile(`(?m)^  ` + field + `: (.*)$`).FindStringSubmatch(string(text))
	if found == nil {
		b.Fatalf("no %s in the configuration", field)
	}
	return found[1]
}
