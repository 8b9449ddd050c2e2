package packaging_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// testContainer checks, without building the image, that the Containerfile copies only files of a
// release and runs only programs in the image.
func testContainer(t *testing.T, dist string) {
	text := read(t, "Containerfile")
	copied := 0
	entry := ""
	for line := range strings.Lines(text) {
		words := strings.Fields(line)
		switch {
		case len(words) == 3 && words[0] == "COPY":
			source := strings.ReplaceAll(words[1], "${TARGETPLATFORM}", "linux/amd64")
			if _, err := os.Stat(filepath.Join(dist, source)); err != nil {
				t.Errorf("%s: %v", strings.TrimSpace(line), err)
			}
			copied++
			entry += " " + words[2]
		case len(words) == 2 && words[0] == "ENTRYPOINT":
			if program := strings.Trim(words[1], `[]"`); !strings.Contains(entry, " "+program) {
				t.Errorf("%s was not copied", program)
			}
		}
	}
	if copied != 2 || !strings.Contains(text, "\nFROM scratch\n") || !strings.Contains(text, "\nENTRYPOINT ") {
		t.Errorf("%d files are copied:\n%s", copied, text)
	}
}
