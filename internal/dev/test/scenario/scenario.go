// Package scenario tests pure decisions with text files: input, a line of dashes, answer.
package scenario

import (
	"flag"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// Commit a rewritten answer only if you understand why it changed.
var rewrite = flag.Bool("rewrite", false, "rewrite the answers in testdata from what the code says now")

// Run runs the files that match pattern, and fails if there are none. Empty lines separate
// cases and # comments.
func Run(t *testing.T, pattern string, answer func(t *testing.T, input string) string) {
	t.Helper()
	files, err := filepath.Glob(pattern)
	if err != nil || len(files) == 0 {
		t.Fatalf("scenarios: %v, %v", files, err)
	}
	for _, file := range files {
		t.Run(strings.TrimSuffix(filepath.Base(file), ".txt"), func(t *testing.T) { run(t, file, answer) })
	}
}

// Golden compares a text with a file.
func Golden(t *testing.T, file, got string) {
	t.Helper()
	if *rewrite {
		if err := os.WriteFile(file, []byte(got), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(string(want), got); diff != "" {
		t.Errorf("%s differs; if the change is right, run this test with -rewrite:\n%s", file, diff)
	}
}

func run(t *testing.T, file string, answer func(t *testing.T, input string) string) {
	data, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	var out []string
	for _, block := range strings.Split(strings.TrimSpace(string(data)), "\n\n") {
		if strings.HasPrefix(block, "#") {
			out = append(out, block)
			continue
		}
		input, want, found := strings.Cut(block, "\n----")
		if !found && !*rewrite {
			t.Fatalf("case without an answer:\n%s", block)
		}
		got := strings.TrimRight(answer(t, input), "\n")
		if !*rewrite && got != strings.TrimPrefix(want, "\n") {
			t.Errorf("%s\n----\n%s\nwant\n%s", input, got, want)
		}
		out = append(out, input+"\n----\n"+got)
	}
	if *rewrite {
		if err := os.WriteFile(file, []byte(strings.Join(out, "\n\n")+"\n"), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}
