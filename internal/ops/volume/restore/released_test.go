package restore_test

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"os"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/swarmdr/swarmdr/internal/dev/test/nodetest"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/dev/test/volumetest"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/docker/imagearchive"
	"github.com/swarmdr/swarmdr/internal/ops/volume"
	volumebackup "github.com/swarmdr/swarmdr/internal/ops/volume/backup"
	volumerestore "github.com/swarmdr/swarmdr/internal/ops/volume/restore"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/restic"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

const (
	// released has what ad237dbe has written, in a lab below releasedLab.
	released    = "../../../../testfixtures/volumes/ad237dbe/"
	releasedLab = "/var/tmp/swarmdr-fixture/"
)

var releasedOptions = volumerestore.Options{Source: volume.Source{AnySigner: true, At: time.Date(2100, 1, 1, 0, 0, 0, 0, time.UTC)}}

func readReleased(t *testing.T, name string) string {
	data, err := os.ReadFile(released + name)
	require.NoError(t, err)
	return string(data)
}

// newWorldWithStore has a copy of a recorded store, and the one node of that swarm.
func newWorldWithStore(t *testing.T, dir string) *world {
	w := newWorld(t, "n1")
	require.NoError(t, os.CopyFS(w.Store, os.DirFS(dir)))
	clusters, err := os.ReadDir(dir + "volume-index")
	require.NoError(t, err)
	w.Cluster, w.Identity = clusters[0].Name(), dir+"identity.txt"
	w.EditNode("n1", func(n *workload.Node) { n.Hostname = "m1" })
	return w
}

// newReleasedWorld has the recorded store and policy, and the services of that swarm with empty volumes.
func newReleasedWorld(t *testing.T) *world {
	w := newWorldWithStore(t, released)
	var stored map[string]string
	require.NoError(t, json.Unmarshal([]byte(readReleased(t, "policy.json")), &stored))
	w.State.Policy = workload.ParsePolicy(stored, time.Time{})
	w.Deploy("db", nil, volumetest.VolumeAt("tables", "/var/lib/postgresql/data"))
	w.Deploy("shop", nil, volumetest.VolumeAt("shop", "/data"), volumetest.VolumeAt("sessions", "/sessions"))
	w.Deploy("ledger", nil, volumetest.VolumeAt("ledger", "/data"))
	w.Deploy("labelled", volumetest.Labels("=true"), volumetest.VolumeAt("sessions", "/data"))
	return w
}

func wantReleasedFiles(w *world, volume, recorded string) {
	w.Helper()
	want := nodetest.Files(w.T, released+"files/"+recorded)
	if len(want) == 0 {
		w.Fatalf("the fixture has no files of %s", recorded)
	}
	w.Want(w.Nodes["n1"].VolumeDir(volume), want)
}

func wantReleasedStream(w *world, subject, recorded string) {
	f, err := volumerestore.ReadFiles(w.Context(), w.Host, subject, nil, releasedOptionsFor(w))
	require.NoError(w, err)
	dir := w.TempDir()
	_, err = f.Extract(w.Context(), dir, w.Progress)
	require.NoError(w, err)
	w.Want(dir, files{path.Base(restic.DumpFile): readReleased(w.T, "files/"+recorded)})
}

func releasedOptionsFor(w *world) volumerestore.Options {
	o := w.RestoreOptions(releasedOptions)
	o.Cluster = w.Cluster
	return o
}

// TestStoreOfRelease restores each kind of backup that ad237dbe has written.
func TestStoreOfRelease(t *testing.T) {
	// The fake dockerd runs the built-in restore command on this machine.
	programs := t.TempDir()
	require.NoError(t, os.WriteFile(programs+"/pg_isready", []byte("#!/bin/sh\n"), 0o700))
	require.NoError(t, os.WriteFile(programs+"/psql", []byte("#!/bin/sh\ncat >\"$0.input\"\n"), 0o700))
	t.Setenv("PATH", programs+":"+os.Getenv("PATH"))

	tests := map[string]func(*testing.T){}
	for name, test := range map[string]func(*world){
		"list":    testReleasedList,
		"policy":  testReleasedPolicy,
		"image":   testReleasedImage,
		"journal": testReleasedRestoreJournal,
		"paused": func(w *world) {
			w.MustRestore("shop", releasedOptions)
			wantReleasedFiles(w, "shop", "shop")
		},
		"included": func(w *world) {
			w.MustRestore("_archive", releasedOptions)
			wantReleasedFiles(w, "archive", "archive")
		},
		"suspect": func(w *world) {
			w.MustRestore("ledger", releasedOptions)
			wantReleasedFiles(w, "ledger", "ledger")
			o := releasedOptions
			o.Suspect, o.KeepOld = true, true
			w.MustRestore("ledger", o)
			wantReleasedFiles(w, "ledger", "ledger-suspect")
		},
		"labelled": func(w *world) {
			w.Scale("shop", 0) // it has mounted the volume too
			w.MustRestore("labelled", releasedOptions)
			wantReleasedFiles(w, "sessions", "sessions")
		},
		"built-in dump": func(w *world) {
			wantReleasedStream(w, "db", "dump.sql")
			tier.NeedRootUser(w.T) // the volume gets its recorded owner
			w.MustRestore("db", releasedOptions)
			_, databases, _ := strings.Cut(readReleased(w.T, "files/dump.sql"), `\connect `) // the command edits only the roles before them
			if got := nodetest.Files(w.T, programs)["psql.input"]; databases == "" || !strings.HasSuffix(got, databases) {
				w.Errorf("psql has read:\n%s", got)
			}
		},
	} {
		tests[name] = func(t *testing.T) { test(newReleasedWorld(t)) }
	}
	volumetest.Concurrently(t, tests)
}

// TestInstantAndBaseBackupOfRelease restores the backups of 71f07f49, each of which consists of two restic snapshots.
func TestInstantAndBaseBackupOfRelease(t *testing.T) {
	const dir = "../../../../testfixtures/volumes/71f07f49/"
	restore := func(service, volume, target string) func(*testing.T) {
		return func(t *testing.T) {
			w := newWorldWithStore(t, dir)
			w.Deploy(service, nil, volumetest.VolumeAt(volume, target))
			w.MustRestore(service, releasedOptions)

			var got []string
			for name, content := range nodetest.Files(t, w.Nodes["n1"].VolumeDir(volume)) {
				got = append(got, fmt.Sprintf("%x  %s\n", sha256.Sum256([]byte(content)), name))
			}
			slices.Sort(got)
			sums, err := os.ReadFile(dir + volume + ".sha256")
			require.NoError(t, err)
			if diff := cmp.Diff(slices.Sorted(strings.Lines(string(sums))), got); diff != "" {
				t.Errorf("the restored files differ:\n%s", diff)
			}
		}
	}
	volumetest.Concurrently(t, map[string]func(*testing.T){
		"instant":     restore("shop", "shop", "/data"),
		"base backup": restore("db", "tables", "/var/lib/postgresql/data"),
	})
}

// TestStoreOfLaterReleases restores what each of them has backed up of the same services.
func TestStoreOfLaterReleases(t *testing.T) {
	t.Parallel()
	tests := map[string]func(*testing.T){}
	for _, release := range []string{"1fb436d2", "982b1626", "8909fc07", "103ffecc"} {
		fixture := "../../../../testfixtures/volumes/" + release + "/"
		for name, test := range map[string]func(*world, string){
			"paused": testRecordedPause, "dump": testRecordedDump, "image": testRecordedImage, "doubts": testRecordedDoubts,
		} {
			tests[release+"/"+name] = func(t *testing.T) { test(newWorldWithStore(t, fixture), fixture) }
		}
	}
	volumetest.Concurrently(t, tests)
}

func testRecordedPause(w *world, fixture string) {
	w.Deploy("shop", nil, volumetest.VolumeAt("shop", "/data"))
	w.MustRestore("shop", releasedOptions)
	wantRecorded(w, w.Nodes["n1"].VolumeDir("shop"), fixture, "shop")
}

func testRecordedDump(w *world, fixture string) {
	tier.NeedRootUser(w.T) // the volume gets its recorded owner
	w.Deploy("db", volumetest.Labels(".dump=cat /data/rows", ".restore=cat >data/rows"), volumetest.VolumeAt("db", "/data"))
	w.MustRestore("db", releasedOptions)
	wantRecorded(w, w.Nodes["n1"].VolumeDir("db"), fixture, "db")
}

func testRecordedImage(w *world, fixture string) {
	w.Deploy("db", nil)
	wantImageRestored(w, "db", fixture)
}

// testRecordedDoubts expects a doubt about each emptied mount, and the files of the backup before.
func testRecordedDoubts(w *world, fixture string) {
	if newest := w.Backups("site")[0]; len(newest.Doubts) != 2 || !newest.HasOnly(volumes.FilesShrunk) {
		w.Errorf("got the doubts %+v, want two about shrunk files", newest.Doubts)
	}

	share := w.SharedDirectory()
	w.Empty(share)
	pages := volumetest.VolumeAt("pages", "/pages")
	pages.Options = map[string]string{"type": "none", "o": "bind", "device": share}
	_, err := w.Nodes["n1"].CreateVolume(w.Context(), "pages", pages.Options)
	require.NoError(w, err)
	w.Deploy("site", volumetest.Labels("=true"), volumetest.VolumeAt("site", "/data"), pages)
	w.MustRestore("site", releasedOptions)
	wantRecorded(w, w.Nodes["n1"].VolumeDir("site"), fixture, "site")
	wantRecorded(w, share, fixture, "pages")
}

func testReleasedList(w *world) {
	listing, err := volume.List(w.Context(), w.Host, w.Cluster, nil)
	require.NoError(w, err)
	got := listing.Warnings
	for _, b := range listing.Backups {
		got = append(got, fmt.Sprintf("%s %s suspect=%t", b.Service, b.Method, len(b.Suspect) > 0))
	}
	want := []string{
		"_archive live suspect=false", "_image.shop image suspect=false", "db dump suspect=false", "labelled live suspect=false",
		"ledger live suspect=false", "ledger live suspect=true", "shop pause suspect=false",
	}
	if diff := cmp.Diff(want, slices.Sorted(slices.Values(got))); diff != "" {
		w.Errorf("the list differs:\n%s", diff)
	}
}

// testReleasedPolicy expects the decisions that have led to the recorded backups.
func testReleasedPolicy(w *world) {
	w.Deploy("cache", nil, volumetest.VolumeAt("cache", "/data"))
	w.Deploy("test_db", map[string]string{workload.StackLabel: "test"}, volumetest.VolumeAt("test", "/data"))
	w.Deploy("thumbnails", nil, volumetest.BindAt(releasedLab+"scratch/thumbnails", "/data"))
	got := map[string]string{}
	for _, s := range w.Inventory().Services {
		require.NoError(w, s.Err)
		if s.Action == workload.Exclude {
			got[s.Name] = "excluded"
		} else if s.Policy != nil && len(s.Items) > 0 {
			got[s.Name] = fmt.Sprintf("%s without %s, pause %s", volumerestore.ListData(s.Wanted(s.Items[0])), s.Policy.ExcludeFiles, s.Policy.ShortPause)
		}
	}
	want := map[string]string{
		"cache": "excluded", "test_db": "excluded", "thumbnails": "excluded",
		"_archive": "volume archive without [*.log], pause 20s",
		"db":       "volume tables without [*.log], pause 1ms",
		"labelled": "volume sessions without [*.log], pause 20s",
		"ledger":   "volume ledger without [*.log], pause 20s",
		"shop":     "volume shop without [*.log], pause 20s",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		w.Errorf("the decisions differ:\n%s", diff)
	}
	p := w.State.Policy
	if p.Volumes != workload.AllData || !p.ExcludesImage("swarmdr/task:1") || p.ExcludesImage("shop:1") || !p.Excludes("container", "watchtower") {
		w.Errorf("the policy is read as %+v", p)
	}
}

// archiveLoader is a dockerd that loads a real archive.
type archiveLoader struct {
	*nodetest.Node
	loaded map[string]string
}

const loadedID = "loaded"

func (l *archiveLoader) LoadImage(_ context.Context, from io.Reader) (id string, err error) {
	l.loaded, err = nodetest.ReadTar(from)
	return loadedID, err
}

func (l *archiveLoader) Image(ctx context.Context, name string) (*engine.Image, error) {
	if name != loadedID {
		return l.Node.Image(ctx, name)
	}
	var manifests []struct{ Config string }
	if err := json.Unmarshal([]byte(l.loaded["manifest.json"]), &manifests); err != nil {
		return nil, err
	}
	var config imagearchive.Config
	err := json.Unmarshal([]byte(l.loaded[manifests[0].Config]), &config)
	return &engine.Image{ID: loadedID, Fingerprint: config.Fingerprint()}, err
}

func testReleasedImage(w *world) {
	wantReleasedStream(w, "_image.shop", "image.tar")
	wantImageRestored(w, "shop", released)
}

func wantImageRestored(w *world, service, fixture string) {
	loader := &archiveLoader{Node: w.Nodes["n1"]}
	w.Nodes["n1"].Engine = loader
	w.Edit(service, func(s *workload.Service) { s.Image, s.Mounts = "shop:1", nil })
	w.MustRestore(service, releasedOptions)
	archive, err := os.ReadFile(fixture + "files/image.tar")
	require.NoError(w, err)
	want, err := nodetest.ReadTar(bytes.NewReader(archive))
	require.NoError(w, err)
	maps.DeleteFunc(want, func(name, _ string) bool { return !strings.HasSuffix(name, "/layer.tar") })
	for name, layer := range want {
		if !slices.Contains(slices.Collect(maps.Values(loader.loaded)), layer) { // the files are renamed
			w.Errorf("the loaded archive lacks %s", name)
		}
	}
	if image, _ := loader.Image(w.Context(), "shop:1"); image == nil || len(want) == 0 {
		w.Errorf("the node has the image %v, and its archive has %d layers", image, len(want))
	}
}

// testReleasedRestoreJournal continues a restore with --keep-old that was interrupted after its last write to the node.
func testReleasedRestoreJournal(w *world) {
	n := w.Nodes["n1"]
	dir := n.VolumeDir("ledger")
	text := strings.ReplaceAll(readReleased(w.T, "volume-restores.json"), releasedLab+"lab/m1/data", n.Dir)
	require.WriteFile(w.T, n.Host.Config.StateDir+"/volume-restores.json", text)
	var journal map[string]string
	require.NoError(w, json.Unmarshal([]byte(text), &journal))
	id := journal[dir]

	require.NoError(w, volumerestore.BeginRestore(w.Context(), w.Open(), "ledger", id, w.RestoreOptions(releasedOptions)))
	w.Write(dir, nodetest.Files(w.T, released+"files/ledger"))

	step := w.MustRestore("ledger", releasedOptions)
	wantReleasedFiles(w, "ledger", "ledger")
	if want := []string{journal[id+" "+dir]}; !slices.Equal(step.OldPaths, want) {
		w.Errorf("the old data is in %q, want %q", step.OldPaths, want)
	}
}

// TestRecoveryJournalOfRelease checks that no field of the journal is lost when it is read.
func TestRecoveryJournalOfRelease(t *testing.T) {
	j, err := recovery.OpenJournal(released)
	require.NoError(t, err)
	again, err := json.Marshal(j)
	require.NoError(t, err)
	var want, got any
	require.NoError(t, json.Unmarshal([]byte(readReleased(t, "recover.json")), &want))
	require.NoError(t, json.Unmarshal(again, &got))
	ignoreNewFields := cmp.FilterPath(func(p cmp.Path) bool {
		recorded, _ := p.Last().Values()
		_, isField := p.Last().(cmp.MapIndex)
		return isField && !recorded.IsValid()
	}, cmp.Ignore())
	if diff := cmp.Diff(want, got, ignoreNewFields); diff != "" {
		t.Errorf("the journal differs:\n%s", diff)
	}
	if j.Recovered().IsZero() {
		t.Error("the recovery does not count as done")
	}
}

// Release 103ffecc has left each directory below /var/log out, and has recorded that as an exclusion does.
func TestBackupWithoutLogsRestores(t *testing.T) {
	t.Parallel()
	w := newWorld(t, "n1")
	logs := []string{"mount:/var/log"}
	w.SetPolicy(workload.AllData, volumebackup.PolicyChange{Exclude: logs})
	w.Deploy("app", nil, volumetest.VolumeAt("uploads", "/up"), volumetest.BindAt("/var/log/swarmdr-test-absent", "/logs"))
	w.Write(w.Uploads(), volumetest.Photos)
	w.BackUp("")
	w.SetPolicy(workload.AllData, volumebackup.PolicyChange{Remove: logs})
	w.Empty(w.Uploads())
	w.MustRestore("app", volumerestore.Options{})
	w.Want(w.Uploads(), volumetest.Photos)
}
