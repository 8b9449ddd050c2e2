package volumetest

import (
	"errors"
	"flag"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/ops/volume"
	volumerestore "github.com/swarmdr/swarmdr/internal/ops/volume/restore"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

func (w *World) Extract(service, dir string, patterns ...string) (volumerestore.Extracted, error) {
	f, err := volumerestore.ReadFiles(w.Context(), w.Host, service, patterns, w.RestoreOptions(volumerestore.Options{Cluster: w.Cluster}))
	if err != nil {
		return volumerestore.Extracted{}, err
	}
	return f.Extract(w.Context(), dir, w.Progress)
}

func (w *World) WantExtracted(service string, want Files, patterns ...string) {
	w.Helper()
	dir := filepath.Join(w.TempDir(), "new")
	_, err := w.Extract(service, dir, patterns...)
	require.NoError(w, err)
	w.Want(dir, want)
}

func (w *World) Verify() (volumerestore.Verification, error) {
	o := volumerestore.VerifyOptions{Source: w.RestoreOptions(volumerestore.Options{}).Source, Cluster: w.Cluster, Scratch: w.TempDir(), Progress: w.Progress}
	return volumerestore.Verify(w.Context(), w.Host, w.Inventory().Model, o)
}

func (w *World) Drill() error {
	_, err := w.Verify()
	return err
}

func (w *World) TrialOf(state workload.Swarm) *volumerestore.Trial {
	trial, err := volumerestore.NewTrialIn(w.Context(), w.Open(), workload.New(state), volumerestore.Options{Cluster: w.Cluster})
	require.NoError(w, err)
	return trial
}

// RestoreCall is a command line of volume restore.
type RestoreCall struct {
	volumerestore.Options
	Line, Service string
	// Printed is zero if the operator has written the command.
	Printed time.Time
}

func (w *World) ParseRestore(line string) RestoreCall {
	words := strings.Fields(strings.ReplaceAll(line, "'", ""))
	c := RestoreCall{Line: line, Service: words[3]}
	flags := flag.NewFlagSet(line, flag.ContinueOnError)
	flags.StringVar(&c.From, "from", "", "")
	flags.StringVar(&c.On, "on", "", "")
	flags.BoolVar(&c.Suspect, "suspect", false, "")
	flags.BoolVar(&c.KeepOld, "keep-old", false, "")
	flags.TextVar(&c.At, "at", time.Time{}, "")
	flags.Func("mount", "", func(target string) error {
		c.Mounts = append(c.Mounts, target)
		return nil
	})
	kit := flags.String("kit", "", "")
	require.NoError(w, flags.Parse(words[4:]))
	if flags.NArg() > 0 || !c.KeepOld || *kit != "FILE" {
		w.Fatalf("the model does not know the command `%s`", line)
	}
	return c
}

// RunPrinted runs the first restore in a text.
func (w *World) RunPrinted(text string) {
	w.Helper()
	line := regexp.MustCompile("swarmdr volume restore [^`]+").FindString(text)
	if line == "" {
		w.Fatalf("there is no restore in %q", text)
	}
	w.Log(line)
	c := w.ParseRestore(line)
	w.MustRestore(c.Service, c.Options)
}

func (w *World) WantRestored(name string, o volumerestore.Options) {
	w.Helper()
	o.KeepOld = true
	w.MustRestore("app", o)
	w.Want(w.Uploads(), Files{"photo": Photos["photo"], "name": name})
}

func (w *World) RestoreOptions(o volumerestore.Options) volumerestore.Options {
	o.Identities.Files = []string{w.Identity}
	o.Wait = 10 * time.Second
	o.Progress = w.Progress
	return o
}

// Restore confirms the restore if it asks for that.
func (w *World) Restore(service string, o volumerestore.Options) ([]*volumerestore.Step, error) {
	_, steps, err := w.PlanAndRestore(service, o)
	return steps, err
}

// PlanAndRestore also returns the steps that were confirmed. They are the result if no confirmation was needed.
func (w *World) PlanAndRestore(service string, o volumerestore.Options) (plan, steps []*volumerestore.Step, err error) {
	plan, err = volumerestore.RunIn(w.Context(), w.Open(), service, w.RestoreOptions(o))
	if unconfirmed, ok := errors.AsType[volume.UnconfirmedError](err); ok && o.Token == "" {
		o.Token = unconfirmed.Token
		steps, err = w.Restore(service, o)
		return plan, steps, err
	}
	return plan, plan, err
}

func (w *World) MustRestore(service string, o volumerestore.Options) *volumerestore.Step {
	w.Helper()
	steps, err := w.Restore(service, o)
	require.NoError(w, err)
	return steps[0]
}
