package node

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
)

func TestSearchLayer(t *testing.T) {
	const header, large = "SQLite format 3\x00", minLayerDatabase
	root := t.TempDir()
	layer := engine.Layer{Root: root, Changes: root, Mounts: []string{"/volume", "/nested/config"}, Created: time.Now().Add(-time.Hour)}
	write := func(name, text string, size int64) {
		require.NoError(t, os.MkdirAll(filepath.Dir(root+name), 0o755))
		require.NoError(t, os.WriteFile(root+name, []byte(text), 0o600))
		require.NoError(t, os.Truncate(root+name, size))
	}
	ship := func(name, text string, size int64) {
		write(name, text, size)
		require.NoError(t, os.Chtimes(root+name, time.Time{}, layer.Created.Add(-time.Second)))
	}

	for _, name := range []string{"/top.db", "/app/app.db", "/home/node/.n8n/database.sqlite", "/nested/app.db"} {
		write(name, header, large)
	}
	ship("/app/src/main.py", "", 1)
	write("/wal/app.db", header, 4096)
	write("/wal/app.db-wal", "", large+32)
	write("/var/lib/postgresql/data/PG_VERSION", "", 3)
	write("/var/lib/postgresql/data/base/1/PG_VERSION", "", 3)
	write("/var/lib/postgresql/data/base/1/1259", "", large)
	write("/data/dump.rdb", "REDIS0012", large+1)

	// None of these counts.
	for _, name := range []string{
		"/volume/app.db", "/tmp/app.db", "/var/tmp/app.db", "/var/cache/dnf/primary.sqlite", "/root/.cache/trivy/trivy.db", "/src/.mypy_cache/3.12/data.db",
		"/srv/http_cache.sqlite", "/var/lib/rpm/rpmdb.sqlite", "/usr/lib/sysimage/rpm/rpmdb.sqlite", "/var/lib/dnf/history.sqlite",
		"/firefox/cert9.db", "/firefox/places.sqlite", "/chromium/Local State", "/chromium/Default/History",
	} {
		write(name, header, large)
	}
	write("/small/app.db", header, large-4096)
	write("/small/empty.sqlite", "", 0)
	write("/small/redis/appendonly.aof", "", 100)
	write("/small/dump.rdb", "REDIS0012", 100)
	write("/uploads/film", "", large)
	ship("/shipped/dump.rdb", "REDIS0012", large)
	ship("/shipped/cities.db", header, large)
	ship("/shipped/index/segments", "", large)
	write("/shipped/index/write.lock", "", 0)
	require.NoError(t, os.Symlink(root+"/app", root+"/link"))

	w := worker{Node: Node{FindLayer: func(context.Context, string) (engine.Layer, error) { return layer, nil }}}
	want := []volumes.ContainerData{
		{Container: "c", Dir: "/"},
		{Container: "c", Dir: "/app"},
		{Container: "c", Dir: "/data", Mountable: true, SavedRedis: true},
		{Container: "c", Dir: "/home/node/.n8n", Mountable: true},
		{Container: "c", Dir: "/nested"},
		{Container: "c", Dir: "/var/lib/postgresql/data", Mountable: true},
		{Container: "c", Dir: "/wal", Mountable: true},
	}
	if diff := cmp.Diff(want, w.searchLayer(t.Context(), "c")); diff != "" {
		t.Error(diff)
	}
}

func TestSearchOfLayersEndsInTime(t *testing.T) {
	root := t.TempDir()
	require.NoError(t, os.WriteFile(root+"/app.sqlite", make([]byte, minLayerDatabase), 0o600))
	synctest.Test(t, func(t *testing.T) {
		release := make(chan struct{})
		defer close(release)
		w := worker{Node: Node{FindLayer: func(_ context.Context, id string) (engine.Layer, error) {
			switch id {
			case "blocked":
				<-release
			case "gone":
				return engine.Layer{}, errors.New("no such container")
			}
			return engine.Layer{Root: root, Changes: root}, nil
		}}}
		containers := []engine.Container{{ID: "blocked", ServiceID: "s"}, {ID: "gone", ServiceID: "s"}, {ID: "outside"}, {ID: "good", ServiceID: "s"}}
		if got := fmt.Sprint(w.searchLayers(t.Context(), containers)); got != "map[gone:[] good:[{good / false false}]]" {
			t.Errorf("got %s", got)
		}
	})
}
