package backup_test

import (
	"crypto/rand"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/dev/test/nodetest"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/s3test"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/dev/test/volumetest"
	"github.com/swarmdr/swarmdr/internal/ops/volume"
	volumebackup "github.com/swarmdr/swarmdr/internal/ops/volume/backup"
	volumerestore "github.com/swarmdr/swarmdr/internal/ops/volume/restore"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/sys/durable"
)

// TestCostOfHistory counts the requests to a bucket and the bytes of the answers, with warm caches. The services are on three
// nodes, and each run changes one small file of each. The history repeats a backup, so it has no data of its own.
// Every tenth service also writes during its upload.
// MinIO compresses its listings. The fake stands for a server that does not.
func TestCostOfHistory(t *testing.T) {
	tier.Need(t, tier.E2E)
	t.Setenv("TMPDIR", "/var/tmp") // on tmpfs, a backup copies all files during the pause, and uses no parent
	t.Run("MinIO", func(t *testing.T) { checkCosts(t, s3test.MinIO) })
	t.Run("uncompressed", func(t *testing.T) { checkCosts(t, s3test.LargeFake) })
}

func checkCosts(t *testing.T, startServer func(testing.TB) *s3test.Server) {
	costs := map[int]map[string]cost{}
	for services, minimum := range map[int]tier.Tier{30: tier.E2E, 300: tier.Soak} {
		t.Run(fmt.Sprint(services), func(t *testing.T) {
			tier.Need(t, minimum)
			w := newCostWorld(t, startServer(t), services)
			w.makeBusy()
			costs[services] = measureCosts(w)
		})
	}
	if small, large := costs[30][backUpOneDay], costs[300][backUpOneDay]; len(costs) == 2 && large.requests > 12*small.requests {
		t.Errorf("%s: 30 services cost %+v, and 300 cost %+v", backUpOneDay, small, large)
	}
}

// TestRecordIsDownloadedOnce uses VersityGW, which lists whole seconds as Amazon S3 does.
func TestRecordIsDownloadedOnce(t *testing.T) {
	t.Parallel()
	for name, history := range map[string]int{"small store": 0, "large store": longHistory} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newCostWorld(t, s3test.VersityGW(t), 1)
			w.backUpChanged()
			if history > 0 {
				repeatBackups(w.world, history)
				w.takeRecords() // the history was read back without the cache
			}
			const runs = 2
			for range runs {
				checkAsAgent(w.world)
				w.backUpChanged()
			}
			checkAsAgent(w.world)
			_, err := volume.List(t.Context(), w.Host, w.Cluster, nil)
			require.NoError(t, err)
			w.MustRestore("s0", volumerestore.Options{IntoVolume: "copy"})
			_, err = volumerestore.ReadFiles(t.Context(), w.Host, "s0", nil, w.RestoreOptions(volumerestore.Options{Cluster: w.Cluster}))
			require.NoError(t, err)

			downloads := w.takeRecords()
			if records := len(slices.Compact(slices.Clone(downloads))); records != len(downloads) || records < history+runs {
				t.Errorf("%d records needed %d downloads", records, len(downloads))
			}
		})
	}
}

func (w *costWorld) noteRecord(r *http.Request) {
	if r.Method == http.MethodGet && strings.Contains(r.URL.Path, "/volume-index/") {
		w.mutex.Lock()
		defer w.mutex.Unlock()
		w.records = append(w.records, r.URL.Path)
	}
}

// takeRecords returns the sorted paths of the records that were downloaded since the last call.
func (w *costWorld) takeRecords() []string {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	records := w.records
	w.records = nil
	slices.Sort(records)
	return records
}

// cost counts all requests, the writes and listings among them, the reads, and the downloaded bytes.
type cost struct{ requests, writes, reads, bytes int64 }

// dollars uses the prices of Amazon S3 Standard, where deletions are free.
func (c cost) dollars() float64 {
	return 5*float64(c.writes)/1e6 + 0.4*float64(c.reads)/1e6 + 0.09*float64(c.bytes)/1e9
}

const backUpOneDay = "the four runs of a day"

func measureCosts(w *costWorld) map[string]cost {
	const history = 80
	w.backUpChanged()
	repeatBackups(w.world, history-1)
	w.Host.Config.Retention = config.Retention{Last: history}
	w.backUpChanged() // it fills the caches
	w.measure(backUpOneDay, func() {
		for range 3 {
			w.backUpChanged()
		}
		makeDue(w.world)
		w.backUpChanged()
	})
	w.Logf("the runs of 30 days: $%.2f", 30*w.costs[backUpOneDay].dollars())
	w.wantOnlyRecordedSnapshots()
	w.measure("volume list", func() {
		l, err := volume.List(w.Context(), w.Host, w.Cluster, nil)
		if err != nil || len(l.Backups) != history*len(w.dirs) {
			w.Errorf("got %d backups: %v", len(l.Backups), err)
		}
	})
	w.State.Policy.Runs.Ended = time.Now()
	w.measure("the agent's check after a run", func() { checkAsAgent(w.world) })
	w.measure("the agent's next check", func() { checkAsAgent(w.world) })
	w.measure("the agent's checks of a day", func() { watchForADay(w.world) })
	w.measure("volume backup SERVICE", func() { w.BackUpPlainly("s0") })
	return w.costs
}

// wantOnlyRecordedSnapshots shows that the measured runs have done all their work.
func (w *costWorld) wantOnlyRecordedSnapshots() {
	backups := w.Backups("")
	recorded := 0
	for _, b := range backups {
		recorded += len(b.SnapshotIDs())
	}
	if recorded == len(backups) {
		w.Errorf("no backup has both an upload and a paused part: %s must be on ext4 or XFS", os.TempDir())
	}
	stored := 0
	for o, err := range backups[0].Store.List(w.Context(), "volume-data/") {
		require.NoError(w, err)
		if strings.Contains(o.Name, "/snapshots/") {
			stored++
		}
	}
	if stored != recorded {
		w.Errorf("after the retention, the store has %d restic snapshots, and the records name %d", stored, recorded)
	}
}

type costWorld struct {
	*world
	dirs                           []string
	requests, writes, reads, bytes atomic.Int64
	costs                          map[string]cost

	mutex sync.Mutex
	// records has the path of each download of a record.
	records []string
}

func newCostWorld(t *testing.T, server *s3test.Server, services int) *costWorld {
	w := &costWorld{world: newWorld(t, "n0", "n1", "n2"), costs: map[string]cost{}}
	stores := []config.Store{{URL: "s3://" + server.Bucket(t) + "/p", Endpoint: w.count(server.Endpoint), CredentialsFile: server.CredentialsFile}}
	w.Host.Config.Stores = stores
	for _, n := range w.Nodes {
		n.Host.Config.Stores = stores
	}
	w.SetPolicy(workload.AllData, volumebackup.PolicyChange{})
	for i := range services {
		name := fmt.Sprint("s", i)
		w.Preferred = fmt.Sprint("n", i%3)
		w.Deploy(name, nil, volumetest.VolumeAt(name, "/data"))
		w.dirs = append(w.dirs, w.Nodes[w.Preferred].VolumeDir(name))
	}
	return w
}

// makeBusy changes a file of every tenth service between the node's listing and restic's upload.
func (w *costWorld) makeBusy() {
	const write = `for dir; do :; done; case "$*" in *' backup '*) [ -f "$dir/busy" ] && date +%N >"$dir/busy";; esac`
	for _, n := range w.Nodes {
		require.NoError(w, exec.Command("sed", "-i", "2i "+write, n.Host.Config.Volumes.Restic).Run())
	}
	for i := 0; i < len(w.dirs); i += 10 {
		w.Write(w.dirs[i], files{"busy": "at first"})
	}
}

// count returns the URL of a proxy.
func (w *costWorld) count(endpoint string) string {
	target, err := url.Parse(endpoint)
	require.NoError(w, err)
	proxy := httputil.NewSingleHostReverseProxy(target)
	proxy.ModifyResponse = func(r *http.Response) error {
		w.requests.Add(1)
		switch method := r.Request.Method; {
		case method == http.MethodPut, method == http.MethodPost, r.Request.URL.Query().Has("prefix"):
			w.writes.Add(1)
		case method != http.MethodDelete:
			w.reads.Add(1)
		}
		w.noteRecord(r.Request)
		r.Body = countedBody{r.Body, &w.bytes}
		return nil
	}
	server := httptest.NewServer(proxy)
	w.Cleanup(server.Close)
	return server.URL
}

type countedBody struct {
	io.ReadCloser
	bytes *atomic.Int64
}

func (b countedBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	b.bytes.Add(int64(n))
	return n, err
}

func (w *costWorld) measure(name string, work func()) {
	w.requests.Store(0)
	w.writes.Store(0)
	w.reads.Store(0)
	w.bytes.Store(0)
	work()
	c := cost{w.requests.Load(), w.writes.Load(), w.reads.Load(), w.bytes.Load()}
	w.costs[name] = c
	w.Logf("%s: %d requests, %.3f MB, $%.5f", name, c.requests, float64(c.bytes)/1e6, c.dollars())
}

func (w *costWorld) backUpChanged() {
	for _, dir := range w.dirs {
		w.Write(dir, files{"file": rand.Text()})
	}
	w.BackUpPlainly()
}

// checkAsAgent does what each agent does after a run.
func checkAsAgent(w *world) {
	w.Helper()
	d := watch(w)
	if d.Error != "" || len(d.Services) != len(w.State.Services) || d.Services[0].At.IsZero() {
		w.Errorf("the agent finds %d services: %s", len(d.Services), d.Error)
	}
}

func watch(w *world) *health.DataBackups {
	return health.WatchDataBackups(w.Context(), w.Host, w.Cluster, w.Open().Inventory.Model, nil)
}

// watchForADay does what the agent does while other managers make the runs.
func watchForADay(w *world) {
	for hour := range 24 {
		if hour%6 == 0 {
			w.State.Policy.Runs.Ended = time.Now()
		}
		checkAsAgent(w)
		ageListings(w, time.Hour)
	}
}

func ageListings(w *world, by time.Duration) {
	names, _ := filepath.Glob(health.RecordCache(w.Host).Dir + "/*.json")
	for _, name := range names {
		saved, err := durable.ReadJSON[map[string]any](name, "listing")
		require.NoError(w, err)
		for _, field := range []string{"taken", "spot_checked"} {
			if at, err := time.Parse(time.RFC3339, fmt.Sprint((*saved)[field])); err == nil {
				(*saved)[field] = at.Add(-by)
			}
		}
		require.NoError(w, durable.WriteJSON(name, saved))
	}
}

// makeDue lets a day pass for the retention, and for each node's prune and sample.
func makeDue(w *world) {
	w.State.Policy.Runs.Expired = w.State.Policy.Runs.Expired.Add(-24 * time.Hour)
	for _, n := range w.Nodes {
		pruned, _ := filepath.Glob(n.Host.Config.StateDir + "/volume-pruned-*")
		sampled, _ := filepath.Glob(n.Host.Config.StateDir + "/volume-sample-*")
		for _, name := range pruned {
			require.NoError(w, os.Remove(name))
		}
		for _, name := range sampled {
			note, err := durable.ReadJSON[map[string]any](name, "sample")
			require.NoError(w, err)
			(*note)["at"] = time.Now().Add(-24 * time.Hour)
			require.NoError(w, durable.WriteJSON(name, note))
		}
	}
}

func repeatBackups(w *world, times int) {
	key, err := w.Host.Signer()
	require.NoError(w, err)
	histories := map[string]*nodetest.History{}
	for _, b := range w.Backups("") {
		if histories[b.NodeID] == nil {
			histories[b.NodeID] = nodetest.NewHistory(w, b, w.Nodes[b.NodeID].Host.Config.StateDir, key)
		}
		histories[b.NodeID].Repeat(b, times)
	}
}
