package packaging

import (
	"bytes"
	"fmt"
	"regexp"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/cobra/doc"

	"github.com/swarmdr/swarmdr/internal/config"
)

// Manual returns a man page of each command below root, and the completions of
// three shells, by their paths below /usr/share. It changes the help of root: do not
// run it after that.
func Manual(root *cobra.Command, version string, day time.Time) (map[string]string, error) {
	day = day.UTC()
	root.DisableAutoGenTag = true
	root.SetHelpCommand(&cobra.Command{Hidden: true}) // it needs no page
	root.Long += fmt.Sprintf("\n\nFiles:\n  %s  the configuration\n  %s  what swarmdr keeps between two runs\n", config.DefaultPath, config.Default().StateDir)
	files := map[string]string{}
	if err := writePages(root, files, doc.GenManHeader{Date: &day, Source: "swarmdr " + version, Manual: "swarmdr"}); err != nil {
		return nil, err
	}
	var bash, zsh, fish bytes.Buffer
	if err := root.GenBashCompletionV2(&bash, true); err != nil {
		return nil, fmt.Errorf("write bash completion: %v", err)
	}
	if err := root.GenZshCompletion(&zsh); err != nil {
		return nil, fmt.Errorf("write zsh completion: %v", err)
	}
	if err := root.GenFishCompletion(&fish, true); err != nil {
		return nil, fmt.Errorf("write fish completion: %v", err)
	}
	files["bash-completion/completions/swarmdr"] = bash.String()
	files["zsh/site-functions/_swarmdr"] = zsh.String()
	files["fish/vendor_completions.d/swarmdr.fish"] = fish.String()
	return files, nil
}

func writePages(c *cobra.Command, files map[string]string, header doc.GenManHeader) error {
	c.Long = markdown(c.Long)
	var page bytes.Buffer
	own := header // GenMan adds the title
	if err := doc.GenMan(c, &own, &page); err != nil {
		return fmt.Errorf("write man page of %s: %v", c.CommandPath(), err)
	}
	files["man/man1/"+strings.ReplaceAll(c.CommandPath(), " ", "-")+".1"] = fixForMandoc(page.String(), *header.Date)
	for _, sub := range c.Commands() {
		if !sub.IsAvailableCommand() {
			continue
		}
		if err := writePages(sub, files, header); err != nil {
			return err
		}
	}
	return nil
}

// flagText matches a flag and its usage, which the generator indents with a tab.
var flagText = regexp.MustCompile(`(?m)^(?:\.PP\n)?(\\fB-.*)\n\t`)

// fixForMandoc replaces what mandoc warns of or cannot print in ASCII: a date without its day,
// tabs, and ellipses.
func fixForMandoc(page string, day time.Time) string {
	page = strings.Replace(page, day.Format("Jan 2006"), day.Format(time.DateOnly), 1)
	return flagText.ReplaceAllString(strings.ReplaceAll(page, "…", "..."), ".TP\n$1\n")
}

// markdown turns help into what the generator expects: indented lines become code
// blocks, so that tables stay as they are.
func markdown(help string) string {
	var b strings.Builder
	indented := false
	for line := range strings.Lines(help) {
		if is := strings.HasPrefix(line, " "); is != indented && strings.TrimSpace(line) != "" {
			b.WriteString("\n")
			indented = is
		}
		if indented {
			b.WriteString("    " + line)
			continue
		}
		b.WriteString(strings.NewReplacer("*", `\*`, "<", `\<`, "[", `\[`).Replace(line))
	}
	return b.String()
}
