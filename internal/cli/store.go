package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/store/s3"
	"github.com/swarmdr/swarmdr/internal/sys/errkind"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

func newStoreCommand(s *terminal.Streams) *cobra.Command {
	return group("store", "Test the backup stores", newStoreCheckCommand(s))
}

func newStoreCheckCommand(s *terminal.Streams) *cobra.Command {
	o := snapshotOptions{}
	c := &cobra.Command{
		Use:   "check",
		Short: "Test every store feature that backups rely on",
		Long: `Test everything that backups and restores rely on. For each store, check that an
object is written once, listed at once, read back whole and in part, and locked if
it should be, that listings are complete across pages, and that clocks agree. The
test objects are removed afterwards.

Endpoint, credentials, locks and limits of a bucket come from the configuration.
Otherwise the variables of the AWS tools are used: AWS_ENDPOINT_URL,
AWS_ACCESS_KEY_ID and so on.
` + storeCheckExits,
		Example: `  swarmdr store check
  swarmdr store check --store s3://swarm-backups/prod -o json`,
		Args: cobra.NoArgs,
		RunE: o.hostRun(s, o.Validate, func(ctx context.Context, h *host.Host, _ []string) error { return runStoreCheck(ctx, s, h, o.json()) }),
	}
	o.AddFlags(c)
	return c
}

const storeCheckExits = `
Exit codes:
  0    every store passed; warnings are printed
  1    failed
  2    invalid usage or configuration
  6    a store must not be trusted with a backup
  130  interrupted
`

type storeReport struct {
	URL     string          `json:"url"`
	Good    bool            `json:"good"`
	Answers snapshot.Report `json:"answers"`
}

func runStoreCheck(ctx context.Context, s *terminal.Streams, h *host.Host, asJSON bool) error {
	stores, err := h.Stores()
	if err != nil {
		return err
	}
	reports := []storeReport{}
	bad, isDenied, rejectsKeys := false, false, false
	for _, store := range stores {
		answers := store.(snapshot.Checker).Check(ctx)
		if err := ctx.Err(); err != nil {
			return err
		}
		reports = append(reports, storeReport{store.URL(), !answers.Failed(), answers})
		bad = bad || answers.Failed()
		isDenied = isDenied || slices.ContainsFunc(answers, s3.IsDenied)
		rejectsKeys = rejectsKeys || slices.ContainsFunc(answers, func(a snapshot.Answer) bool { return errors.Is(a.Err, errkind.KeysRejected) })
	}
	if err := printStoreReports(s, reports, asJSON); err != nil {
		return err
	}
	if rejectsKeys {
		h.Noticef("hint: %s", s3.NewKeysAdvice)
	}
	if isDenied {
		h.Noticef("hint: this check is for the keys of a manager. Keys that only read, or that are limited to a worker's prefix, " +
			"fail it and need no more permissions. Test those with `swarmdr snapshot verify latest`, or with `swarmdr volume backup` on a manager")
	}
	if bad {
		return exitStatus{exitStore}
	}
	return nil
}

func printStoreReports(s *terminal.Streams, reports []storeReport, asJSON bool) error {
	if asJSON {
		return terminal.WriteJSON(s.Out, reports)
	}
	for _, r := range reports {
		fmt.Fprintln(s.Out, r.URL)
		t := terminal.NewTable(s.Out, "CHECK", "RESULT", "DETAIL", "TO DO")
		for _, a := range r.Answers {
			t.Row(a.Name, a.Verdict, a.Seen, a.Do)
		}
		if err := t.Flush(); err != nil {
			return err
		}
	}
	return nil
}
