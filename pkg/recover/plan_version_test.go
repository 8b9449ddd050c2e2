package recover

import (
	"fmt"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/scenario"
)

// TestDowngrade runs cases of the form
//
//	snapshot VERSION here VERSION
//
// in which - stands for none.
func TestDowngrade(t *testing.T) {
	scenario.Run(t, "testdata/downgrade/*.txt", func(t *testing.T, input string) string {
		var from, to string
		if _, err := fmt.Sscanf(input, "snapshot %s here %s", &from, &to); err != nil {
			t.Fatal(err)
		}
		warnings := describeDowngrade("m3", known(from), known(to))
		if len(warnings) == 0 {
			return "no warning"
		}
		return strings.Join(warnings, "\n")
	})
}

func known(version string) string {
	if version == "-" {
		return ""
	}
	return version
}
