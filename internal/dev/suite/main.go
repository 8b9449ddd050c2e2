// Command suite runs the tests of make e2e and make matrix. It records the result of each top-level test, so that a
// repeated call runs only what has not passed. It needs root.
//
//	SWARMDR_TIER=e2e suite [flags] PACKAGE...
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"sync"
	"syscall"
	"time"
)

type options struct {
	goCommand, results, only, since string
	resticDir, resticPackages       string
	currentResticPackages           string
	again                           bool
	jobs, parallel                  int
	timeout                         time.Duration
	packages                        []string
}

func parseOptions(args []string) options {
	var o options
	flags := flag.NewFlagSet("suite", flag.ExitOnError)
	flags.StringVar(&o.goCommand, "go", "go", "the go command")
	flags.StringVar(&o.results, "results", filepath.Join(os.TempDir(), "swarmdr-results"), "the directory for results and logs")
	flags.StringVar(&o.only, "run", ".", "as for go test")
	flags.StringVar(&o.since, "since", "", "also count the results of this commit and of later ones")
	flags.BoolVar(&o.again, "again", false, "ignore earlier results")
	flags.StringVar(&o.resticDir, "restic-dir", "", "the directory of a current restic")
	flags.StringVar(&o.resticPackages, "restic-packages", "", "the packages whose quick tests also run with the other restic")
	flags.StringVar(&o.currentResticPackages, "current-restic", "", "the packages whose end-to-end tests run with the current restic")
	flags.IntVar(&o.jobs, "p", 1, "how many packages run at a time")
	flags.IntVar(&o.parallel, "parallel", 1, "as for go test")
	flags.DurationVar(&o.timeout, "timeout", 2*time.Hour, "for each package")
	_ = flags.Parse(args) // it exits on an error
	o.packages = flags.Args()
	return o
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx, parseOptions(os.Args[1:]), os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, "suite:", err)
		os.Exit(1)
	}
}

type runner struct {
	options
	out      io.Writer
	scratch  *scratch
	checkout *checkout
	history  *history
}

func run(ctx context.Context, o options, out io.Writer) (err error) {
	began := time.Now()
	jobs, err := listJobs(o)
	if err != nil {
		return err
	}
	r := &runner{options: o, out: out}
	if r.scratch, err = newScratch(ctx); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, r.scratch.remove()) }()
	if r.checkout, err = openCheckout(r.scratch.dir); err != nil {
		return err
	}
	if r.history, err = openHistory(o, r.checkout); err != nil {
		return err
	}
	defer r.history.file.Close()
	fmt.Fprintln(out, "Results:", r.history.file.Name())
	stopped := r.runJobs(ctx, jobs)
	s := summarize(r.history, jobs...)
	s.print(out, time.Since(began))
	return errors.Join(stopped, s.err())
}

// runJobs starts the jobs in order. A failed test is no error.
func (r *runner) runJobs(ctx context.Context, jobs []job) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var running sync.WaitGroup
	slots := make(chan struct{}, max(r.jobs, 1))
	for _, j := range jobs {
		slots <- struct{}{}
		if ctx.Err() != nil {
			break
		}
		running.Go(func() {
			defer func() { <-slots }()
			if err := r.runJob(ctx, j); err != nil {
				cancel(fmt.Errorf("test %s: %w", j.name(""), err))
			}
		})
		if j.runsAlone() {
			running.Wait()
		}
	}
	running.Wait()
	return context.Cause(ctx)
}
