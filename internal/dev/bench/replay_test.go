package bench

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/deltatest"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/s3test"
	"github.com/swarmdr/swarmdr/pkg/delta"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// longestChain is the number of entries after which a shipper takes the next snapshot.
const longestChain = 100_000

// storeChain stores a snapshot of the beginning of a log, and the rest as a shipper would: merged
// deltas, followed by small deltas of ten entries. It returns the last index.
func storeChain(b *testing.B, w *deltatest.Writer) (*snapshot.Manifest, uint64) {
	b.Helper()
	young, segments := *w, w.Log().Segments()
	young.Dir = b.TempDir()
	require.NoError(b, os.CopyFS(young.Dir, os.DirFS(w.Dir)))
	require.NoError(b, os.Truncate(filepath.Join(young.Dir, segments[0]), 64<<10))
	for _, later := range segments[1:] {
		require.NoError(b, os.Remove(filepath.Join(young.Dir, later)))
	}
	m := young.Backup()
	rest, sealer := w.Batch(m.Contents.Index), w.Sealer(m.Name.Cluster())
	for len(rest.Entries) > 0 {
		n := delta.BatchSize / 2400
		if len(rest.Entries) < n {
			n = min(10, len(rest.Entries))
		}
		w.Put(sealer, delta.Batch{Prev: rest.Prev, Entries: rest.Entries[:n], Merged: n > 10})
		rest.Prev, rest.Entries = delta.PointOf(rest.Entries[n-1]), rest.Entries[n:]
	}
	return m, rest.Prev.Index
}

// BenchmarkShippedReplay compares `log state` on a log and on its deltas.
func BenchmarkShippedReplay(b *testing.B) {
	w := deltatest.New(b, updates(b, longestChain))
	_, last := storeChain(b, w)
	state := []string{"log", "state", "--config", "/dev/null", "--at", fmt.Sprint(last)}
	var own, shipped cost
	peakMiB := 0.0
	for b.Loop() {
		own.addChildren(func() { run(b, append(state, "--dir", w.Dir)...) })
		shipped.addChildren(func() {
			peakMiB = max(peakMiB, run(b, append(state, "--snapshot", "latest", "--store", w.Store.URL(), "-i", w.IdentityFile)...))
		})
	}
	shipped.report(b, own, "of-log-state")
	b.ReportMetric(peakMiB, "MiB-resident")
}

// BenchmarkShippedMonth stores a month of 10 writes per second in a local MinIO. One chain of maximum
// length is real. The others are only object names, because they are never read.
func BenchmarkShippedMonth(b *testing.B) {
	server := s3test.MinIO(b)
	bucket := server.Bucket(b)
	w := deltatest.New(b, updates(b, longestChain))
	w.Store = s3test.Open(b, server.Options(bucket))
	m, last := storeChain(b, w)
	var all sync.WaitGroup
	for names := range slices.Chunk(monthOfNames(m, last), 1000) {
		all.Go(func() {
			for _, name := range names {
				if err := w.Store.Put(b.Context(), name, one); err != nil {
					b.Error(err)
				}
			}
		})
	}
	all.Wait()
	measure := func(name string, args ...string) {
		b.Run(name, func(b *testing.B) {
			var took cost
			for b.Loop() {
				c := exec.Command("../../../bin/swarmdr", append(args, "--store", "s3://"+bucket, "--config", "/dev/null")...)
				c.Env = append(os.Environ(), "AWS_ENDPOINT_URL="+server.Endpoint, "AWS_ACCESS_KEY_ID="+server.AccessKey, "AWS_SECRET_ACCESS_KEY="+server.SecretKey)
				took.addChildren(func() { watch(b, c) })
			}
			b.ReportMetric(took.cpu.Seconds()/float64(b.N), "cpu-s")
		})
	}
	measure("list", "snapshot", "list")
	measure("state", "log", "state", "--snapshot", "latest", "-i", w.IdentityFile, "--at", fmt.Sprint(last))
	measure("search", "log", "show", "--snapshot", "latest", "-i", w.IdentityFile, "--to", fmt.Sprint(last), "--name", "db-pass")
}

// monthOfNames has a merged delta for each 5,000 entries, a snapshot for each chain, and
// the small deltas of the last hour.
func monthOfNames(m *snapshot.Manifest, after uint64) (names []string) {
	const month, hour = 30 * 24 * 3600, 3600
	at := func(second uint64) time.Time { return m.Created.Add(time.Duration(second) * time.Second) }
	add := func(second, length uint64) {
		names = append(names, delta.Name{
			Cluster: m.Name.Cluster(), Merged: length > 1, First: after + 10*second + 1, Last: after + 10*(second+length),
			From: at(second), Until: at(second + length), Leadership: m.Contents.Term, Digest: "0123456789abcdef",
		}.String())
	}
	for second := range uint64(month) {
		if second%500 == 0 {
			add(second, 500)
		}
		if second >= month-hour {
			add(second, 1)
		}
		if second%(longestChain/10) == 0 {
			older := snapshot.NewName(m.Name.Cluster(), m.Name.Node(), at(second).AddDate(0, 0, -31))
			names = append(names, older.Archive(), older.Manifest())
		}
	}
	return names
}
