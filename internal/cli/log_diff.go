package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/swarmdr/swarmdr/internal/report/logview"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// exitDiffers is the exit code for differences, with --exit-code.
const exitDiffers = 8

type logDiffOptions struct {
	logOptions
	all      bool
	exitCode bool
	kinds    []string
	stack    string
}

func newLogDiffCommand(s *terminal.Streams) *cobra.Command {
	o := logDiffOptions{}
	c := &cobra.Command{
		Use:   "diff A [B]",
		Short: "Show what changed between two states of the swarm",
		Long: `Compare two states of the swarm. List the added, removed and changed objects,
with each changed field. A and B each name a state:

  INDEX|TIME           in the log of --dir, --snapshot or this manager
  DIRECTORY            the end of the log in that swarm directory
  NAME, or latest      the end of the log in that snapshot
  SOURCE@INDEX|TIME    a point in time in the log of such a directory or snapshot

B defaults to the end of A's log if A is SOURCE@INDEX|TIME, and otherwise to the end
of the log of --dir, --snapshot or this manager. --timeline applies to each state
that is read from the store.

` + pointInTimeHelp + `

The diff omits what a swarm changes automatically: versions and times; tasks, except
for the number running per service; a node's state, certificate and network
addresses; a service's endpoint, update progress and previous specification; the
cluster's network encryption keys, which change twice a day, and the certificates of
removed nodes; and where a volume is published. --all shows these. --kind task shows
the tasks that were created and removed.

Secrets are redacted without --reveal, but the diff still shows that a secret
changed.
` + exitHelp + `  8    with --exit-code: there are differences
`,
		Example: `  swarmdr log diff "2026-11-21 14:02"
  swarmdr log diff 4711 4720 --dir /var/lib/docker/swarm --all
  swarmdr log diff latest --kit swarmdr-kit.txt
  swarmdr log diff /mnt/old/swarm /mnt/new/swarm --stack shop --exit-code
  swarmdr log diff /mnt/old/swarm@90m -o json`,
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) == 0 || len(args) > 2 {
				return usagef("expected one or two states, got %d arguments", len(args))
			}
			return nil
		},
		RunE: func(c *cobra.Command, args []string) error { return runLogDiff(c.Context(), s, args, &o) },
	}
	o.AddFlags(c)
	return c
}

func (o *logDiffOptions) AddFlags(c *cobra.Command) {
	o.logOptions.AddFlags(c)
	c.PreRunE = nil // an argument can name the snapshot for --timeline
	c.Flags().BoolVar(&o.all, "all", false, "also show the changes that the swarm makes automatically")
	c.Flags().BoolVar(&o.exitCode, "exit-code", false, "exit with code 8 if there are differences")
	c.Flags().StringArrayVar(&o.kinds, "kind", nil, "only objects of this `KIND` (repeatable)")
	c.Flags().StringVar(&o.stack, "stack", "", "only objects of the stack of this `NAME`")
	setChoices(c, "kind", logview.KindNames())
}

func (o *logDiffOptions) compared() ([]raftlog.Kind, error) {
	var kinds []raftlog.Kind
	for _, name := range o.kinds {
		kind := raftlog.Kind(strings.TrimSuffix(name, "s"))
		if !slices.Contains(raftlog.Kinds(), kind) {
			return nil, usagef("unknown kind %q: expected one of %s", name, strings.Join(logview.KindNames(), ", "))
		}
		kinds = append(kinds, kind)
	}
	if len(kinds) == 0 {
		kinds = slices.DeleteFunc(raftlog.Kinds(), func(k raftlog.Kind) bool { return k == raftlog.KindTask && !o.all })
	}
	return kinds, nil
}

func runLogDiff(ctx context.Context, s *terminal.Streams, args []string, o *logDiffOptions) error {
	kinds, err := o.compared()
	if err != nil {
		return err
	}
	if err := o.outputOptions.Validate(); err != nil {
		return err
	}
	points, err := parsePoints(args)
	if err != nil {
		return err
	}
	printPoint(s.Err, "A", points[0].At)
	printPoint(s.Err, "B", points[1].At)
	isSnapshot := func(p logview.Point) bool { return p.Source != "" && !isDir(p.Source) }
	if o.kitFile != "" && o.dir == "" && o.snapshot == "" && points[0].Source == "" {
		o.snapshot = snapshot.Latest
	}
	if o.Timeline != "" && o.snapshot == "" && !slices.ContainsFunc(points[:], isSnapshot) {
		return errTimelineWithoutSnapshot
	}
	o.namesInput = isDir(points[0].Source)
	h, err := o.openHost(ctx, s)
	if err != nil {
		return err
	}
	defer h.Close()
	d := &logview.Diff{Kinds: kinds, Stack: o.stack, All: o.all, Form: o.form()}
	if err := d.Read(ctx, h, o.source(), points[0], points[1]); err != nil {
		return err
	}
	if one, other := d.Before.ClusterID(), d.After.ClusterID(); one != "" && other != "" && one != other {
		s.Notice(fmt.Sprintf("warning: the states belong to different swarms, %s and %s", one, other))
	}
	found, err := d.Write(s.Out)
	if err != nil {
		return err
	}
	if o.exitCode && found {
		return exitStatus{exitDiffers}
	}
	return nil
}

// neverDirectory matches arguments that are an index or a time even if a directory has that name.
var neverDirectory = regexp.MustCompile(`^(\d+d?|(\d+[hms])+|\d{4}-\d\d-\d\d( [\d:.]+|T[\d:.]+Z)?)$`)

// parsePoint treats anything but an index or a time as a source. The name of a snapshot is a source
// too.
func parsePoint(text string, now time.Time) (logview.Point, error) {
	isSource := strings.Contains(text, "/") || (isDir(text) && !neverDirectory.MatchString(text))
	if m, err := parsePointInTime(text, now); !isSource && (err == nil || errors.Is(err, errFuture)) {
		return logview.Point{At: m}, err
	}
	at := strings.LastIndexByte(text, '@')
	if at < 0 || isDir(text) {
		return logview.Point{Source: text}, nil
	}
	var m pointValue
	err := cmp.Or(m.Set(text[at+1:]), m.notTime) // a point is a snapshot, so it stands before the @
	return logview.Point{Source: text[:at], At: m.PointInTime}, err
}

func isDir(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}

func parsePoints(args []string) ([2]logview.Point, error) {
	now := time.Now()
	var points [2]logview.Point
	for i, arg := range args {
		if arg == "" {
			return points, usagef("empty state: expected an index, a time, a directory or a snapshot")
		}
		var err error
		if points[i], err = parsePoint(arg, now); err != nil {
			return points, err
		}
	}
	if len(args) == 1 && !points[0].At.IsZero() {
		points[1].Source = points[0].Source
	}
	return points, nil
}
