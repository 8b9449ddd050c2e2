package docs_test

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/scenario"
)

const screenMarker = "<!-- screen: "

// quotedScreen matches a marker with the path of a golden file, and the block below it. The suffix #before:LABEL
// limits the quotation to the lines above that label.
var quotedScreen = regexp.MustCompile("(?ms)^(" + screenMarker + "(\\S+) -->\n```text\n).*?^```$")

// TestScreens checks that the output in the manual is what the tests of the commands have recorded.
func TestScreens(t *testing.T) {
	for _, pattern := range []string{"../README.md", "../schedules/README.md", "*.md", "runbooks/*.md"} {
		pages, err := filepath.Glob(pattern)
		require.NoError(t, err)
		for _, page := range pages {
			scenario.Golden(t, page, withCurrentScreens(t, page))
		}
	}
}

func withCurrentScreens(t *testing.T, page string) string {
	text := read(t, page)
	if strings.Count(text, screenMarker) != len(quotedScreen.FindAllString(text, -1)) {
		t.Errorf("%s has a marker that is indented, or has no block of text directly below it", page)
	}
	return quotedScreen.ReplaceAllStringFunc(text, func(block string) string {
		found := quotedScreen.FindStringSubmatch(block)
		file, label, isExcerpt := strings.Cut(found[2], "#before:")
		screen := read(t, "../"+file)
		if isExcerpt {
			screen, _, _ = strings.Cut(screen, "\n"+label+" ")
		}
		return found[1] + strings.Trim(screen, "\n") + "\n```"
	})
}

func read(t *testing.T, file string) string {
	data, err := os.ReadFile(file)
	require.NoError(t, err)
	return string(data)
}
