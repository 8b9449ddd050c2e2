package packaging

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
)

// The package must contain every file that its documents link to.
func TestPackagedLinks(t *testing.T) {
	files, links := map[string][]byte{}, 0
	require.NoError(t, (&Release{Source: "../../.."}).fromCheckout(files))
	for name, data := range files {
		for _, found := range regexp.MustCompile(`\]\(([^)\s]+)\)`).FindAllSubmatch(data, -1) {
			target, _, _ := strings.Cut(string(found[1]), "#")
			if filepath.Ext(name) != ".md" || target == "" || strings.Contains(target, "://") {
				continue
			}
			links++
			if files[filepath.Join(filepath.Dir(name), target)] == nil {
				t.Errorf("%s links to %s, which is not in the package", name, target)
			}
		}
	}
	if links < 100 || files[docDir+"/README.md"] == nil {
		t.Errorf("only %d links, or no README", links)
	}
}
