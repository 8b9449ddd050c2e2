package tier

import (
	"os"
	"os/exec"
	"strings"
	"testing"
)

func TestMissingIsSummedUp(t *testing.T) {
	Need(t, Quick)
	DisableCache()
	cmd := exec.Command("../../../../testfixtures/test.sh", "go", "test", "-vet=off", "./testdata/probe")
	cmd.Env = append(os.Environ(), "CI=", "PROBE=missing")
	out, err := cmd.CombinedOutput()
	if err != nil || !strings.Contains(string(out), "    1  the command no-such-program\n") {
		t.Errorf("%v: %s", err, out)
	}
}

func TestMissingFailsInCI(t *testing.T) {
	Need(t, Quick)
	out, err := runProbe("CI=true", "PROBE=missing")
	if err == nil || !strings.Contains(out, "missing: the command no-such-program") {
		t.Errorf("%v: %s", err, out)
	}
}
