package cli_test

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"
	"github.com/swarmdr/swarmdr/internal/cli"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

const fixtures = "../../testfixtures/swarm"

func TestMain(m *testing.M) {
	testscript.Main(m, map[string]func(){
		"swarmdr":  func() { os.Exit(cli.Main(os.Args[1:], terminal.Standard())) },
		"exits":    exits,
		"isolated": isolated,
	})
}

// TestScripts runs the command line as a user would. No script accesses dockerd, a network, or a file
// outside its own directory.
func TestScripts(t *testing.T) {
	tier.Need(t, tier.Quick)
	testscript.Run(t, testscript.Params{
		Dir: "testdata/script",
		Setup: func(env *testscript.Env) error {
			needPrograms(env.T().(testing.TB))
			return setup(env)
		},
		Condition: func(cond string) (bool, error) {
			if cond != "root" {
				return false, fmt.Errorf("unknown condition %q", cond)
			}
			return os.Geteuid() == 0, nil
		},
		Cmds: map[string]func(*testscript.TestScript, bool, []string){
			"fixture":   fixture,
			"configure": configure,
			"backup":    backup,
			"report":    report,
			"listing":   listing,
			"flip":      flip,
			"tear":      tear,
			"segments":  segments,
			"await":     await,
			"webhook":   webhook,
		},
	})
}

// needPrograms stops a script that uses a program which this machine lacks or cannot run.
func needPrograms(t testing.TB) {
	script, err := os.ReadFile("testdata/script/" + filepath.Base(t.Name()) + ".txtar")
	if err != nil {
		t.Fatal(err)
	}
	if bytes.Contains(script, []byte("isolated ")) {
		tier.NeedOwnNetwork(t)
	}
	for _, call := range regexp.MustCompile(`(?m)(?:^exec|\|) (age|bash|flock|iconv|script) `).FindAllSubmatch(script, -1) {
		tier.NeedCommands(t, string(call[1]))
	}
}

// scriptKeys are the keys that encrypt and sign a script's snapshots.
type scriptKeys struct{ recipient, signer string }

// setup gives a script a home directory, a configuration whose Docker host does not exist, and the
// identity and the verifier for its snapshots.
func setup(env *testscript.Env) error {
	identity, recipient, err := snapshot.GenerateIdentity()
	if err != nil {
		return err
	}
	signer, verifier, err := snapshot.GenerateSigner("swarmdr/script")
	if err != nil {
		return err
	}
	env.Values["keys"] = scriptKeys{recipient, signer}
	for name, value := range map[string]string{
		"HOME":           filepath.Join(env.WorkDir, "home"),
		"SWARMDR_CONFIG": filepath.Join(env.WorkDir, "config.yaml"),
		"RECIPIENT":      recipient,
		"VERIFIER":       verifier,
		"GORACE":         "atexit_sleep_ms=0",
		"GOGC":           "off", // the processes are short-lived
	} {
		env.Setenv(name, value)
	}
	env.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	env.Setenv("AWS_ENDPOINT_URL", "http://127.0.0.1:1")
	config := "host: unix://" + env.WorkDir + "/none.sock\n" +
		"state_dir: " + env.WorkDir + "/state\n" +
		"stores: [file://" + env.WorkDir + "/store]\n"
	return writeFiles(env.WorkDir, map[string]string{"config.yaml": config, "identity.txt": identity + "\n"})
}

func writeFiles(dir string, files map[string]string) error {
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			return err
		}
	}
	return nil
}
