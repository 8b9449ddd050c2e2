// Task replaces swarmdr in the task image of the end-to-end tests. dockerd hashes the image on each node, and copies
// it twice for each task, so its size decides much of the tests' time.
package main

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"strings"
	"syscall"

	"github.com/swarmdr/swarmdr/internal/docker/lab/task"
)

func main() {
	if err := run(strings.Join(os.Args[1:], " ")); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run(command string) error {
	switch command {
	case "version": // health checks call it
		return nil
	case "lab task":
		ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
		defer stop()
		return task.Run(ctx, os.Stdout)
	}
	return fmt.Errorf("unknown command %q", command)
}
