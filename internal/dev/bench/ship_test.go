package bench

import (
	"crypto/rand"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/moby/moby/api/types/swarm"
	"github.com/moby/moby/client"
	"golang.org/x/sys/unix"

	"github.com/swarmdr/swarmdr/internal/dev/test/labtest"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/s3test"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
	"github.com/swarmdr/swarmdr/pkg/delta"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// shipping is one manager, and a MinIO for `swarmdr ship`.
type shipping struct {
	*testing.B
	node   *lab.Node
	api    *client.Client
	store  snapshot.Store
	config string
}

func newShipping(b *testing.B, every string) *shipping {
	s := &shipping{B: b, node: labtest.Up(b, lab.Options{Managers: 1, Autolock: true}).Nodes()[0], config: filepath.Join(b.TempDir(), "config.yaml")}
	server := s3test.MinIO(b)
	bucket := server.Bucket(b)
	s.store = s3test.Open(b, server.Options(bucket))
	_, recipient, err := snapshot.GenerateIdentity()
	require.NoError(b, err)
	config, err := os.ReadFile(s.node.ConfigFile())
	require.NoError(b, err)
	config = fmt.Appendf(config, "recipients: [%s]\nstores:\n- {url: '%s', endpoint: '%s', credentials_file: %s}\n", recipient, s.store.URL(), server.Endpoint, server.CredentialsFile)
	config = fmt.Appendf(config, "shipping: {every: %s}\n", every)
	require.NoError(b, os.WriteFile(s.config, config, 0o600))
	s.api, err = s.node.Client()
	require.NoError(b, err)
	return s
}

func (s *shipping) start() (pid int, stop func()) {
	c := exec.CommandContext(s.Context(), "../../../bin/swarmdr", "ship", "--config", s.config, "--host", s.node.DockerHost())
	require.NoError(s, c.Start())
	time.Sleep(settleTime)
	return c.Process.Pid, func() {
		require.NoError(s, c.Process.Signal(syscall.SIGTERM))
		require.NoError(s, c.Wait())
	}
}

// write creates incompressible secrets, and returns the acknowledgement time and latency of each.
func (s *shipping) write(perSecond, seconds, size int) (acked map[string]time.Time, took []time.Duration) {
	acked, data, begin := map[string]time.Time{}, make([]byte, size), time.Now()
	for i := range perSecond * seconds {
		time.Sleep(time.Until(begin.Add(time.Duration(i) * time.Second / time.Duration(perSecond))))
		rand.Read(data)
		sent := time.Now()
		r, err := s.api.SecretCreate(s.Context(), client.SecretCreateOptions{Spec: swarm.SecretSpec{Annotations: swarm.Annotations{Name: rand.Text()}, Data: data}})
		require.NoError(s, err)
		acked[r.ID], took = time.Now(), append(took, time.Since(sent))
	}
	return acked, took
}

// stored returns when the server first had each entry, and how many deltas are merged.
func (s *shipping) stored() (at map[uint64]time.Time, merged int) {
	at = map[uint64]time.Time{}
	for o, err := range s.store.List(s.Context(), "") {
		require.NoError(s, err)
		name, err := delta.ParseName(o.Name)
		for index := name.First; err == nil && index <= name.Last; index++ {
			if before, ok := at[index]; !ok || o.Modified.Before(before) {
				at[index] = o.Modified
			}
		}
		if name.Merged {
			merged++
		}
	}
	return at, merged
}

func quantileMS(all []time.Duration, q float64) float64 {
	slices.Sort(all)
	return all[int(q*float64(len(all)-1))].Seconds() * 1000
}

// BenchmarkShipLatency measures the delay from the acknowledgement to MinIO's timestamp of the object,
// at 100 writes per second.
func BenchmarkShipLatency(b *testing.B) {
	for _, every := range []string{"1s", "200ms"} {
		b.Run(every, func(b *testing.B) { shipLatency(b, every) })
	}
}

func shipLatency(b *testing.B, every string) {
	s := newShipping(b, every)
	_, stop := s.start()
	defer stop()
	var delays []time.Duration
	var writing cost
	for b.Loop() {
		var acked map[string]time.Time
		writing.add(func() { acked, _ = s.write(100, 10, 1<<10) })
		time.Sleep(settleTime)
		secrets, err := s.api.SecretList(b.Context(), client.SecretListOptions{})
		require.NoError(b, err)
		stored, _ := s.stored()
		for _, secret := range secrets.Items {
			at, ok := stored[secret.Version.Index+1] // a version is the index before the write
			if !ok {
				b.Fatalf("entry %d is not shipped", secret.Version.Index+1)
			}
			if ack, ok := acked[secret.ID]; ok {
				delays = append(delays, at.Sub(ack))
			}
		}
	}
	b.ReportMetric(float64(len(delays))/writing.wall.Seconds(), "writes/s")
	b.ReportMetric(quantileMS(delays, 0.5), "median-ms")
	b.ReportMetric(quantileMS(delays, 0.99), "p99-ms")
}

// BenchmarkShipProcess measures the shipper's resource use at 10 writes per second, and idle. The
// writes are large enough to cause merges, which need the most memory.
func BenchmarkShipProcess(b *testing.B) {
	s := newShipping(b, "1s")
	pid, stop := s.start()
	defer stop()
	var busy, idle cost
	measure := func(c *cost, f func()) {
		begin, used := time.Now(), processTime(b, pid)
		f()
		c.wall, c.cpu = c.wall+time.Since(begin), c.cpu+processTime(b, pid)-used
	}
	for b.Loop() {
		measure(&busy, func() { s.write(10, 15, 12<<10) })
		time.Sleep(settleTime)
		measure(&idle, func() { time.Sleep(6 * time.Second) })
	}
	_, merged := s.stored()
	b.ReportMetric(float64(merged), "merges")
	b.ReportMetric(peak(pid), "MiB-resident")
	b.ReportMetric(100*busy.cpu.Seconds()/busy.wall.Seconds(), "%core-busy")
	b.ReportMetric(100*idle.cpu.Seconds()/idle.wall.Seconds(), "%core-idle")
}

// processTime is the processor time of a running process, to the nanosecond: see
// clock_getcpuclockid(3).
func processTime(b *testing.B, pid int) time.Duration {
	var used unix.Timespec
	require.NoError(b, unix.ClockGettime(int32(^pid<<3|2), &used))
	return time.Duration(used.Nano())
}

// BenchmarkShipWrites compares the manager's write latency with and without a shipper. Two runs
// without a shipper, before and after, show the noise.
func BenchmarkShipWrites(b *testing.B) {
	s := newShipping(b, "1s")
	var before, with, after []time.Duration
	add := func(to *[]time.Duration) {
		_, took := s.write(100, 3, 1<<10)
		*to = append(*to, took...)
	}
	for b.Loop() {
		add(&before)
		_, stop := s.start()
		add(&with)
		stop()
		add(&after)
	}
	without := quantileMS(slices.Concat(before, after), 0.5)
	b.ReportMetric(without, "without-ms")
	b.ReportMetric(quantileMS(with, 0.5)/without, "of-without")
	b.ReportMetric(quantileMS(after, 0.5)/quantileMS(before, 0.5), "noise")
}
