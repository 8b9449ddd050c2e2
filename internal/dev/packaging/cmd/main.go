// Cmd makes a release: see package packaging.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/swarmdr/swarmdr/internal/cli"
	"github.com/swarmdr/swarmdr/internal/dev/packaging"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	err := run(ctx)
	stop()
	if err != nil {
		fmt.Fprintf(os.Stderr, "packaging: %v\n", err)
		os.Exit(1)
	}
}

func run(ctx context.Context) error {
	r := packaging.Release{}
	var epoch int64
	var arches string
	flag.StringVar(&r.Source, "source", ".", "the checkout")
	flag.StringVar(&r.Out, "out", "dist", "an empty directory")
	flag.StringVar(&r.Version, "version", "", "the output of git describe")
	flag.Int64Var(&epoch, "epoch", 0, "the time of the commit, in seconds")
	flag.StringVar(&arches, "arch", "amd64,arm64", "which to make")
	flag.StringVar(&r.NFPM, "nfpm", "", "the program that writes deb and rpm")
	flag.StringVar(&r.Program, "program", "", "a swarmdr to package instead of a new build, for one --arch")
	flag.Parse()
	if flag.NArg() > 0 || epoch <= 0 || r.NFPM == "" {
		return errors.New("--version, --epoch and --nfpm are needed, and no arguments")
	}
	r.Date, r.Arches = time.Unix(epoch, 0).UTC(), strings.Split(arches, ",")
	for _, path := range []*string{&r.Source, &r.Out, &r.NFPM} {
		absolute, err := filepath.Abs(*path)
		if err != nil {
			return err
		}
		*path = absolute
	}
	share, err := packaging.Manual(cli.Command(), r.Version, r.Date)
	if err != nil {
		return err
	}
	r.Share = share
	return r.Make(ctx)
}
