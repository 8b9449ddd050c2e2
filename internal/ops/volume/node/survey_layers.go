package node

import (
	"context"
	"maps"
	"os"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
)

// Each status and each backup searches the containers, so the search is small, and never fails. It rather misses
// a database than reports a cache.
const (
	// layersTimeout is for all containers of a host together.
	layersTimeout    = time.Second
	layerSearches    = 4
	maxLayerEntries  = 5000
	maxDirEntries    = 1000
	maxLayerReported = 20
	// Many programs keep their settings in a smaller database.
	minLayerDatabase = 1 << 20
)

// The search skips these paths, these names at any depth, and the directories that contain one of the markers.
var (
	systemDirs = []string{
		"/bin", "/lib", "/lib64", "/run", "/sbin", "/usr/bin", "/usr/include", "/usr/lib", "/usr/lib64", "/usr/local/lib", "/usr/sbin",
		"/var/lib/command-not-found", "/var/lib/dnf", "/var/lib/PackageKit", "/var/lib/rpm", "/var/lib/yum", "/var/log", "/var/run",
	}
	scratchNames   = []string{"tmp", "temp", ".git", ".svn", ".gradle", ".m2", ".npm", "node_modules", "site-packages"}
	scratchMarkers = []string{
		"CACHEDIR.TAG",
		"cert9.db",    // the certificates of NSS, and a profile of Firefox
		"Local State", // the profiles of Chromium
	}
)

// searchLayers returns the databases that tasks have written into their containers, by container ID.
func (w *worker) searchLayers(ctx context.Context, containers []engine.Container) map[string][]volumes.ContainerData {
	if w.FindLayer == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, layersTimeout)
	defer cancel()
	type result struct {
		id    string
		found []volumes.ContainerData
	}
	tasks := slices.DeleteFunc(slices.Clone(containers), func(c engine.Container) bool { return c.ServiceID == "" })
	results := make(chan result, len(tasks))
	turns := make(chan struct{}, layerSearches)
	for _, c := range tasks {
		go func() {
			turns <- struct{}{}
			defer func() { <-turns }()
			results <- result{c.ID, w.searchLayer(ctx, c.ID)}
		}()
	}

	all := map[string][]volumes.ContainerData{}
	for range tasks {
		select {
		case r := <-results:
			all[r.id] = r.found
		case <-ctx.Done():
			return all
		}
	}
	return all
}

func (w *worker) searchLayer(ctx context.Context, id string) (all []volumes.ContainerData) {
	layer, err := w.FindLayer(ctx, id)
	if err != nil {
		return nil
	}
	written := writtenDatabases(ctx, layer)
	for _, dir := range slices.Sorted(maps.Keys(written)) {
		if written[dir] >= minLayerDatabase && len(all) < maxLayerReported {
			isSaved := pathExists(path.Join(layer.Changes, dir, redisSave))
			all = append(all, volumes.ContainerData{Container: id, Dir: dir, Mountable: isMountable(layer, dir), SavedRedis: isSaved})
		}
	}
	return all
}

// writtenDatabases returns the size of the database files that a container has written, by directory. It takes the top
// levels first.
func writtenDatabases(ctx context.Context, layer engine.Layer) map[string]int64 {
	type searched struct{ path, database string }
	written := map[string]int64{}
	for queue, left := []searched{{path: "/"}}, maxLayerEntries; len(queue) > 0 && left > 0 && ctx.Err() == nil; queue = queue[1:] {
		dir := queue[0]
		if written[dir.database] >= minLayerDatabase {
			continue
		}
		entries, _ := readDir(layer.Changes+dir.path, min(left, maxDirEntries)) // it may have been removed
		left -= len(entries)
		if dir.path != "/" && slices.ContainsFunc(entries, isScratchMarker) {
			continue
		}
		if _, isDatabase := recognizeDir(entries); isDatabase && dir.database == "" {
			dir.database = dir.path
		}

		for _, e := range entries {
			name := path.Join(dir.path, e.Name())
			if isScratch(name) || slices.Contains(layer.Mounts, name) {
				continue
			}
			if e.IsDir() {
				queue = append(queue, searched{name, dir.database})
				continue
			}
			info, err := e.Info()
			switch {
			case err != nil, info.ModTime().Before(layer.Created):
			case dir.database != "":
				written[dir.database] += info.Size()
			case info.Size() >= minLayerDatabase && (e.Name() == redisSave || isDatabaseFile(layer.Changes+name)):
				written[dir.path] += info.Size()
			}
		}
	}
	return written
}

func isScratchMarker(e os.DirEntry) bool { return slices.Contains(scratchMarkers, e.Name()) }

func isScratch(file string) bool {
	name := strings.ToLower(path.Base(file))
	return strings.Contains(name, "cache") || slices.Contains(scratchNames, name) || slices.Contains(systemDirs, file)
}

// isDatabaseFile includes the write-ahead log of SQLite, which has all new rows until a checkpoint.
func isDatabaseFile(file string) bool {
	file = strings.TrimSuffix(file, "-wal")
	info, err := os.Lstat(file)
	if err != nil {
		return false
	}
	kind, _ := recognizeFile(file, info) // the kind is empty after an error
	return kind != ""
}

// isMountable reports whether a volume at a directory would hide no mount and no file of the image. It is false if it
// cannot tell.
func isMountable(layer engine.Layer, dir string) bool {
	if dir == "/" || containsAny(dir, layer.Mounts) {
		return false
	}
	for queue, left := []string{layer.Root + dir}, maxLayerEntries; len(queue) > 0; queue = queue[1:] {
		entries, _ := readDir(queue[0], left) // an empty directory gives an error too
		if left -= len(entries); left == 0 {
			return false
		}
		for _, e := range entries {
			if e.IsDir() {
				queue = append(queue, path.Join(queue[0], e.Name()))
			} else if info, err := e.Info(); err == nil && info.ModTime().Before(layer.Created) {
				return false
			}
		}
	}
	return true
}
