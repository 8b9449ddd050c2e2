package cli

import (
	"fmt"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/swarmdr/swarmdr/internal/cluster/rpc"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/drill"
	"github.com/swarmdr/swarmdr/internal/store/restic"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

func TestOnlyOtherUsersAreToldToBecomeRoot(t *testing.T) {
	becomeRoot := regexp.MustCompile(`as root|sudo`)
	for _, err := range []error{
		syscall.EPERM,
		host.UsageError{Err: syscall.EACCES},
		host.KeyError{Err: syscall.EACCES},
		fmt.Errorf("%w: %w", snapshot.ErrStore, syscall.EACCES),
		fmt.Errorf("%w: %w", rpc.ErrNoIdentity, syscall.EACCES),
		drill.ErrNotAllowed,
	} {
		for _, isRoot := range []bool{true, false} {
			if got := hintFor(isRoot, err); becomeRoot.MatchString(got) == isRoot {
				t.Errorf("%v, root %t: %q", err, isRoot, got)
			}
		}
	}
}

func TestReadingCommandsExist(t *testing.T) {
	for _, name := range readingCommands {
		if _, rest, err := testTree(t).Find(strings.Fields(name)); err != nil || len(rest) > 0 {
			t.Errorf("no command %q", name)
		}
	}
}

// The package of Ubuntu 22.04 is too old.
func TestHintLeadsToANewerRestic(t *testing.T) {
	if got := hint(restic.ErrUnusable); strings.Contains(got, "apt-get") || !strings.Contains(got, "/usr/local/bin") {
		t.Errorf("hint %q", got)
	}
}
