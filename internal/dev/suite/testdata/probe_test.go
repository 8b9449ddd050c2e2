package probe

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"
)

var fault = os.Getenv("FAULT")

func TestMain(m *testing.M) {
	m.Run()
	if fault == "main" {
		fmt.Println("cleanup failed")
		os.Exit(1)
	}
}

func TestOrphanIsReaped(t *testing.T) {
	pid, err := exec.Command("sh", "-c", "sleep 0.05 & echo $!").Output()
	for err == nil {
		_, err = os.Stat("/proc/" + strings.TrimSpace(string(pid)))
	}
}

func TestOtherTier(t *testing.T) { t.Skip("`make soak` runs it") }

func TestFault(t *testing.T) {
	t.Run("good", func(t *testing.T) {})
	t.Run("bad", func(t *testing.T) {
		switch fault {
		case "fail":
			t.Error("wrong bytes")
		case "missing":
			t.Skip("NOT TESTED, missing: a tape")
		case "panic":
			panic("no tape")
		case "edit":
			exec.Command("sh", "-c", "echo new >added").Run()
		case "undone edit":
			exec.Command("sh", "-c", "sleep 1; cp go.mod .git/mod; echo >>go.mod; cat .git/mod >go.mod").Run()
		case "removed file":
			exec.Command("sh", "-c", "echo new >below/added; rm below/added").Run()
		case "restic":
			out, _ := exec.Command("restic").Output()
			t.Errorf("tier %q has %s", os.Getenv("SWARMDR_TIER"), out)
		case "timeout":
			time.Sleep(time.Hour)
		}
	})
}
