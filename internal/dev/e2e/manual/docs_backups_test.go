package manual_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// TestBackupsDocument runs the configuration of docs/stores.md and the commands of docs/backups.md on a manager
// with a directory and a real bucket. Site-specific values are replaced.
func TestBackupsDocument(t *testing.T) {
	tier.Need(t, tier.E2E)
	b := e2e.NewBucket(t)
	_, verifier, err := snapshot.GenerateSigner("swarmdr/m1")
	b.Check(err)
	own := strings.NewReplacer(
		"s3://swarm-backups/prod", b.URL, "https://s3.example.com", b.Configured("endpoint"),
		"/etc/swarmdr/s3-credentials", b.Configured("credentials_file"), "swarmdr/m1+VERIFIER", verifier,
		"/mnt/backup", filepath.Join(b.Dir, "mnt"), "age1...", b.Recipient,
	)
	example := e2e.Blocks(e2e.Document(t, "docs/stores.md"), "yaml")
	if len(example) != 1 {
		t.Fatalf("%d configurations in the document", len(example))
	}
	config, err := os.ReadFile(b.Node("m1").ConfigFile())
	b.Check(err)
	b.Write(b.Config, string(config)+own.Replace(example[0]))
	if code := shellOutside(b, "swarmdr kit create -i identity.txt --out swarmdr-kit.txt"); code != 0 {
		t.Fatalf("kit create: exit %d", code)
	}
	for _, c := range e2e.ClaimedBy(t, "TestBackupsDocument") {
		if code := shellOutside(b, own.Replace(c.Line)); code != 0 {
			t.Errorf("%s: exit %d", c.Line, code)
		}
	}
}

// shellOutside runs a line where the bucket can be reached.
func shellOutside(b *e2e.Bucket, line string) int {
	b.Helper()
	cmd := exec.CommandContext(b.Context(), "bash", "-c", line)
	cmd.Dir = b.Dir
	cmd.Env = append(os.Environ(), "SWARMDR_CONFIG="+b.Config, "DOCKER_HOST="+b.Node("m1").DockerHost(), "PATH="+filepath.Dir(e2e.Exe)+":"+os.Getenv("PATH"))
	out, err := cmd.CombinedOutput()
	if err != nil && cmd.ProcessState == nil {
		b.Fatal(err)
	}
	b.Logf("%s: exit %d\n%s", line, cmd.ProcessState.ExitCode(), out)
	return cmd.ProcessState.ExitCode()
}
