package cli

import (
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/scenario"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
	"github.com/swarmdr/swarmdr/internal/ops/backup"
	"github.com/swarmdr/swarmdr/internal/ops/catalog"
	"github.com/swarmdr/swarmdr/internal/ops/keys"
	"github.com/swarmdr/swarmdr/internal/report/notify"
	"github.com/swarmdr/swarmdr/internal/rules/membership"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// TestOpeningScreens prints the reports with which pages of the guide begin. They were recorded in labs with -o json.
// Their paths and the webhook's host are renamed.
func TestOpeningScreens(t *testing.T) {
	for name, show := range map[string]func(*testing.T, *terminal.Streams, string) error{
		"autopilot": func(t *testing.T, s *terminal.Streams, name string) error {
			r := readEverydayReport[membership.Status](t, name)
			sleepPast(r.At)
			return printAutopilot(s.Out, r)
		},
		"backup": func(t *testing.T, s *terminal.Streams, name string) error {
			return printBackup(s, readEverydayReport[backup.Result](t, name), false)
		},
		"kit-check": func(t *testing.T, s *terminal.Streams, name string) error {
			r := readEverydayReport[keys.KitReport](t, name)
			sleepPast(r.Latest.Name.Time())
			return printKitReport(s, r, true)
		},
		"lab": func(t *testing.T, s *terminal.Streams, name string) error {
			return printLab(s, *readEverydayReport[[]lab.Status](t, name), false)
		},
		"notify-test": func(t *testing.T, s *terminal.Streams, name string) error {
			return printNotifyTests(s, *readEverydayReport[[]notify.TestResult](t, name), false)
		},
		"snapshots-shipped":    showRecordedSnapshots,
		"snapshots-timelines":  showRecordedSnapshots,
		"volume-list-caprover": showRecordedVolumes,
	} {
		t.Run(name, func(t *testing.T) {
			var b strings.Builder
			synctest.Test(t, func(t *testing.T) {
				require.NoError(t, show(t, &terminal.Streams{Out: &b, Err: &b, Screen: terminal.Screen{Columns: 100}}, name))
			})
			scenario.Golden(t, "testdata/screens/"+name+".txt", b.String())
		})
	}
}

// sleepPast advances the fake clock to shortly after a recorded time.
func sleepPast(at time.Time) { time.Sleep(time.Until(at.Add(5 * time.Second))) }

// showRecordedSnapshots rebuilds a listing from the JSON of snapshot list --long.
func showRecordedSnapshots(t *testing.T, s *terminal.Streams, name string) error {
	l := &catalog.Listing{Manifests: map[snapshot.Name]*snapshot.Manifest{}}
	for _, m := range *readEverydayReport[[]listedManifest](t, name) {
		l.Manifests[m.Name] = m.Manifest
		l.Entries = append(l.Entries, snapshot.Entry{Name: m.Name, Archive: true, Size: m.SealedSize})
		if slices.ContainsFunc(l.Timelines, func(known *catalog.Timeline) bool { return known.ID == m.ID }) {
			continue
		}
		m.Status.Cluster = m.Name.Cluster()
		if m.NextChain != nil {
			m.Status.Chains = append(m.Status.Chains, *m.NextChain)
		}
		l.Timelines = append(l.Timelines, m.Status)
		sleepPast(m.Status.Until)
	}
	return printEntries(s.Out, l, false)
}

func showRecordedVolumes(t *testing.T, s *terminal.Streams, name string) error {
	p := volumeListPage{listingPage: listingPage{screen: s.Screen}}
	p.list = readEverydayReport[struct{ Backups []*listedBackup }](t, name).Backups
	for _, b := range p.list {
		sleepPast(b.Finished)
	}
	_, err := s.Out.Write([]byte(p.render()))
	return err
}

// TestOpeningScreensWithoutSwarm runs the examples that need only a configuration and a recorded manager.
func TestOpeningScreensWithoutSwarm(t *testing.T) {
	page, err := os.ReadFile("../../schedules/README.md")
	require.NoError(t, err)
	_, example, _ := strings.Cut(string(page), "```yaml\n")
	example, _, _ = strings.Cut(example, "```")
	dir := t.TempDir()
	require.WriteFile(t, dir+"/config.yaml", example+"host: unix://"+dir+"/none.sock\n")
	for name, line := range map[string]string{
		"config-check": "config check",
		"log-since":    "log show --kind secret --since 2026-11-20T21:00+01:00 --dir ../../testfixtures/swarm/28.5.2-plain/swarm",
	} {
		cmd := exec.CommandContext(t.Context(), "swarmdr", strings.Fields(line)...) // TestMain puts it on PATH
		cmd.Env = append(os.Environ(), "TZ=UTC", "SWARMDR_CONFIG="+dir+"/config.yaml")
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("%s: %v\n%s", line, err, out)
		}
		scenario.Golden(t, "testdata/screens/"+name+".txt", strings.ReplaceAll(string(out), dir, "/etc/swarmdr"))
	}
}
