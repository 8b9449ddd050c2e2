package cli

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/sys/await"
	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/internal/sys/units"
)

// watchQuorum redraws the screen until ctx is done. Without a terminal it prints each change.
func watchQuorum(ctx context.Context, s *terminal.Streams, every time.Duration, check func(context.Context) (health.Result, error)) error {
	if s.CanWatch() {
		return s.Watch(ctx, every, func(ctx context.Context) string {
			text := quorumScreen(check(ctx))
			return fmt.Sprintf("swarmdr quorum  %s  every %s, q to quit\n\n%s", units.ZonedTime(time.Now()), every, text)
		})
	}
	for last := ""; ctx.Err() == nil; _ = await.Sleep(ctx, every) {
		if line := quorumLine(check(ctx)); ctx.Err() == nil && line != last {
			last = line
			if _, err := fmt.Fprintf(s.Out, "%s %s\n", units.Timestamp(time.Now()), line); err != nil {
				return err
			}
		}
	}
	return nil
}

func quorumLine(seen health.Result, err error) string {
	if err != nil {
		return "unknown: " + sanitize.Text(err.Error())
	}
	parts := append([]string{fmt.Sprintf("%s: %s", seen.Verdict.Status, seen.Verdict.Sentence())}, seen.Verdict.Warnings...)
	for _, c := range seen.Quorum.Causes {
		parts = append(parts, c.Text)
	}
	return strings.Join(parts, "; ")
}

func quorumScreen(seen health.Result, err error) string {
	if err == nil {
		return quorumText(seen) + causesText(terminal.Screen{}, seen)
	}
	text := quorumLine(seen, err) + "\n"
	if h := hint(err); h != "" {
		text += "hint: " + h + "\n"
	}
	return text
}
