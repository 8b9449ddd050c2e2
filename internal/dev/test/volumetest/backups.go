package volumetest

import (
	"path/filepath"
	"slices"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/ops/volume"
	volumebackup "github.com/swarmdr/swarmdr/internal/ops/volume/backup"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
)

// WantCopiesOf makes a backup, and takes SERVICE@NODE for each record that has dir.
func (w *World) WantCopiesOf(dir string, want ...string) {
	w.Helper()
	var got []string
	for _, o := range w.BackUp("") {
		if o.Backup.Covers(workload.Data{Kind: workload.Bind, Source: dir}) {
			got = append(got, o.Service+"@"+o.Hostname)
		}
	}
	if !slices.Equal(got, want) {
		w.Errorf("got the copies %q, want %q", got, want)
	}
}

// BackUpPlainly is backUp without --allow-shrink.
func (w *World) BackUpPlainly(services ...string) {
	w.Helper()
	require.NoError(w, w.TryBackUpPlainly(services...))
}

func (w *World) TryBackUpPlainly(services ...string) error {
	w.Steps = nil
	_, err := volumebackup.RunIn(w.Context(), w.Open(), volumebackup.Options{Services: services, Progress: w.Progress})
	return err
}

func (w *World) SetPolicy(volumes string, c volumebackup.PolicyChange) {
	w.Helper()
	_, err := w.EditPolicy(w.Context(), func(p *workload.Policy) error { p.Volumes = volumes; return c.Apply(p) })
	require.NoError(w, err)
}

// BackUpAs backs up the photos, with a file that identifies this backup.
func (w *World) BackUpAs(name string) {
	w.Helper()
	w.Write(w.Uploads(), Files{"name": name})
	w.BackUp("")
}

// WantRecords counts the records of all timelines.
func (w *World) WantRecords(want int) []string {
	w.Helper()
	names, err := filepath.Glob(filepath.Join(w.Store, "volume-index/*/*/*/*.txt"))
	require.NoError(w, err)
	if len(names) != want {
		w.Fatalf("the store has %d records, want %d", len(names), want)
	}
	return names
}

func (w *World) TryBackUp(o volumebackup.Options) ([]*volumebackup.Outcome, error) {
	w.Steps = nil
	o.Progress = w.Progress
	o.AllowShrink = true
	return volumebackup.RunIn(w.Context(), w.Open(), o)
}

// BackUp wants an error with these words, or none if they are empty.
func (w *World) BackUp(words string, services ...string) []*volumebackup.Outcome {
	w.Helper()
	outcomes, err := w.TryBackUp(volumebackup.Options{Services: services})
	w.WantError(err, words)
	return outcomes
}

func (w *World) Backups(service string) []*volumes.Backup {
	index, err := volume.ReadIndex(w.Context(), w.Host, w.Cluster)
	require.NoError(w, err)
	index.Follow(w.State.Lineage)
	all, err := index.All(w.Context(), service)
	require.NoError(w, err)
	return all
}
