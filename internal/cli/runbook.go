package cli

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/swarmdr/swarmdr/docs/runbooks"
	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
)

// runbookLimit limits the search for the names of the swarm: the runbook is needed at
// once.
const runbookLimit = 2 * time.Second

type runbookOptions struct {
	configOptions
	dockerHostOptions
	keyOptions
	outputOptions
}

func newRunbookCommand(s *terminal.Streams) *cobra.Command {
	o := runbookOptions{}
	c := &cobra.Command{
		Use:   "runbook [NAME]",
		Short: "Print what to do when something has failed",
		Long: `Print a runbook, or list them all. Each shows docker's message for a failure, how
to confirm it, what to avoid, what to do, and how to check the result.

swarmdr fills in this swarm's names and addresses from the API or the raft log on
disk, and lists the remaining placeholders at the top. It changes nothing, and
takes 2 s at most even if nothing answers.

The findings of "swarmdr quorum -o json", alerts and notifications name the runbook
that helps.
` + exitHelp,
		Example: `  swarmdr runbook
  swarmdr runbook quorum-lost
  swarmdr runbook disk-full -o json`,
		Args:              cobra.MaximumNArgs(1),
		ValidArgsFunction: completeRunbooks,
		RunE: func(c *cobra.Command, args []string) error {
			if err := o.Validate(); err != nil {
				return err
			}
			if len(args) == 0 {
				return listRunbooks(s, o.json())
			}
			return printRunbook(c.Context(), s, &o, args[0])
		},
	}
	o.configOptions.AddFlags(c)
	o.dockerHostOptions.AddFlags(c)
	o.keyOptions.AddFlags(c)
	o.outputOptions.AddFlags(c)
	return c
}

func completeRunbooks(_ *cobra.Command, args []string, _ string) ([]cobra.Completion, cobra.ShellCompDirective) {
	if len(args) > 0 {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	return runbooks.Names(), cobra.ShellCompDirectiveNoFileComp
}

// jsonRunbook is a runbook as JSON. Only a single runbook has its text and the words.
type jsonRunbook struct {
	Name   string            `json:"name"`
	Title  string            `json:"title"`
	Text   string            `json:"text,omitempty"`
	Filled map[string]string `json:"filled,omitempty"`
	Left   []runbooks.Word   `json:"left,omitempty"`
}

func listRunbooks(s *terminal.Streams, json bool) error {
	var all []jsonRunbook
	for _, name := range runbooks.Names() {
		r, err := runbooks.Read(name)
		if err != nil {
			return err
		}
		all = append(all, jsonRunbook{Name: r.Name, Title: r.Title})
	}
	if json {
		return terminal.WriteJSON(s.Out, all)
	}
	t := terminal.NewTable(s.Out, "NAME", "WHAT HAS HAPPENED")
	for _, r := range all {
		t.Row(r.Name, r.Title)
	}
	return t.Flush()
}

func printRunbook(ctx context.Context, s *terminal.Streams, o *runbookOptions, name string) error {
	r, err := runbooks.Read(name)
	if errors.Is(err, runbooks.ErrUnknown) {
		return usagef("no runbook %q: want one of %s", name, strings.Join(runbooks.Names(), ", "))
	}
	if err != nil {
		return err
	}
	cfg, err := o.Load()
	if err != nil {
		// Print the runbook even if the configuration is wrong: that may be the
		// failure.
		fmt.Fprintf(s.Err, "swarmdr: %v\n", err)
	}
	known := o.collectWords(ctx, cfg)
	known.forRunbook(name)
	text, left := r.Fill(known.values)
	if o.json() {
		return terminal.WriteJSON(s.Out, jsonRunbook{r.Name, r.Title, text, known.values, left})
	}
	_, err = fmt.Fprint(s.Out, runbookHead(known, left), text)
	return err
}

// runbookForPage returns what `swarmdr runbook NAME` prints, from the agent's report.
func runbookForPage(name string, cfg config.Config, report *health.Report) (string, error) {
	r, err := runbooks.Read(name)
	if err != nil {
		return "", err
	}
	known := newRunbookWords(cfg)
	if report != nil {
		known.addQuorum(report.Quorum)
	}
	known.forRunbook(name)
	text, left := r.Fill(known.values)
	title, body, _ := strings.Cut(text, "\n")
	return title + "\n\n" + runbookHead(known, left) + body, nil
}

// runbookHead says where the names come from, and what is left to fill in.
func runbookHead(known runbookWords, left []runbooks.Word) string {
	var b strings.Builder
	fmt.Fprintf(&b, "> %s\n", known.from)
	if len(left) > 0 {
		b.WriteString(">\n> To fill in:\n>\n")
	}
	for _, w := range left {
		fmt.Fprintf(&b, "> - %s: %s\n", w.Name, w.Meaning)
		if w.Name == "LOST" && len(known.silent) > 0 {
			fmt.Fprintf(&b, ">   (no answer from %s: this does not prove that they are dead)\n", strings.Join(known.silent, ","))
		}
	}
	b.WriteString("\n")
	return b.String()
}
