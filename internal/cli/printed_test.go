package cli

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/swarmdr/swarmdr/internal/dev/test/printed"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
)

// TestPrintedCommandsExist checks each swarmdr command that a remedy, a hint or any other text of the product has.
func TestPrintedCommandsExist(t *testing.T) {
	root := testTree(t)
	var lines []string
	check := func(dir string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.IsDir() {
			return err
		}
		if dir == "../dev" || entry.Name() == "testdata" {
			return fs.SkipDir
		}
		for _, c := range printed.In(t, dir) {
			for line := range strings.SplitSeq(c.Line, " && ") {
				if rest, ok := strings.CutPrefix(line, "swarmdr "); ok {
					lines = append(lines, line)
					if err := checkPrinted(root, strings.Fields(rest)); err != nil {
						t.Errorf("%s prints `%s`: %v", c.File, line, err)
					}
				}
			}
		}
		return nil
	}
	require.NoError(t, errors.Join(filepath.WalkDir("..", check), filepath.WalkDir("../../pkg", check)))

	// These are built in the ways that are hardest to follow.
	for _, want := range []string{"swarmdr services release VALUE --force", "swarmdr volume policy --exclude service:VALUE", "swarmdr volume restore VALUE --at"} {
		if !slices.Contains(lines, want) {
			t.Errorf("`%s` is not among the %d commands", want, len(lines))
		}
	}
	for _, wrong := range []string{"volume bakup db", "volume backup db --acept", "runbook lost", "status now"} {
		if checkPrinted(root, strings.Fields(wrong)) == nil {
			t.Errorf("`swarmdr %s` has passed", wrong)
		}
	}
}

func checkPrinted(root *cobra.Command, words []string) error {
	isKnown := func(word string) bool { return !strings.Contains(word, printed.Value) }
	if !isKnown(words[0]) {
		return nil
	}
	c, rest, err := root.Find(words)
	if err != nil {
		return err
	}
	c.InitDefaultHelpFlag()
	var args []string
	for i, word := range rest {
		name, isFlag := strings.CutPrefix(word, "--")
		name, _, _ = strings.Cut(name, "=")
		name, _, _ = strings.Cut(name, printed.Value)
		if isFlag && name != "" && c.Flag(name) == nil {
			return fmt.Errorf("%s has no %s", c.CommandPath(), word)
		}
		if i == len(args) && !strings.HasPrefix(word, "-") && isKnown(word) {
			args = append(args, word)
		}
	}
	switch {
	case len(args) == 0:
		return nil
	case c.Name() == "runbook":
		_, err := os.Stat("../../docs/runbooks/" + args[0] + ".md")
		return err
	}
	return c.ValidateArgs(args)
}
