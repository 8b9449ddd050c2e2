package cli

import (
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/swarmdr/swarmdr/internal/sys/terminal"
)

func TestExitOnSIGHUP(t *testing.T) {
	signal.Notify(make(chan os.Signal, 1), syscall.SIGHUP) // the test itself may run under nohup
	exitsOnSIGHUP := func(line string) bool {
		return slices.Contains(exitSignals(newRootCommand(&terminal.Streams{}), strings.Fields(line)), os.Signal(syscall.SIGHUP))
	}
	for line, want := range map[string]bool{
		"backup --mode cold": true, "agent query changes": true, "": true, "nosuch": true,
		"agent": false, "-v agent --log json": false, "agent --config /etc/swarmdr/config.yaml": false,
	} {
		if exitsOnSIGHUP(line) != want {
			t.Errorf("swarmdr %s: %v", line, !want)
		}
	}
	signal.Ignore(syscall.SIGHUP)
	defer signal.Reset(syscall.SIGHUP)
	if exitsOnSIGHUP("backup") {
		t.Error("under nohup")
	}
}
