package bench

import (
	"path/filepath"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/swarmgen"
)

// command measures a whole command, including its startup and exit.
func command(b *testing.B, args ...string) {
	b.Helper()
	peakMiB := 0.0
	for b.Loop() {
		peakMiB = max(peakMiB, run(b, args...))
	}
	b.ReportMetric(peakMiB, "MiB-resident")
}

// A log ten times as large should need no more memory.
func BenchmarkVerifyMemory(b *testing.B) {
	for _, size := range []struct {
		name    string
		entries int
	}{{"250MB", 100_000}, {"2500MB", 1_000_000}} {
		b.Run(size.name, func(b *testing.B) {
			dir := updates(b, size.entries)
			command(b, "log", "verify", "--dir", dir)
		})
	}
}

// BenchmarkShowJSON compares `log show -o json` with decryption alone, as BenchmarkVerify does.
func BenchmarkShowJSON(b *testing.B) {
	dir := updates(b, 100_000)
	records, key := readBoxes(b, dir)
	b.SetBytes(250e6)
	var cipher, show cost
	peakMiB := 0.0
	for b.Loop() {
		cipher.add(func() { records.openAll(b, key) })
		show.addChildren(func() { peakMiB = max(peakMiB, run(b, "log", "show", "-o", "json", "--dir", dir)) })
	}
	show.report(b, cipher, "of-cipher")
	b.ReportMetric(250*float64(b.N)/show.wall.Seconds(), "show-MB/s")
	b.ReportMetric(peakMiB, "MiB-resident")
}

// The swarm of the DockerSwarm2000 experiment: 2,384 nodes, 96,287 tasks.
func BenchmarkSwarm2000(b *testing.B) {
	before, after := filepath.Join(b.TempDir(), "before"), filepath.Join(b.TempDir(), "after")
	swarm := swarmgen.DockerSwarm2000(b, before, 1)
	if changes := swarm.Later(b, after); len(changes) < 10 {
		b.Fatal("nothing changed")
	}
	b.Run("state", func(b *testing.B) { command(b, "log", "state", "--dir", before) })
	b.Run("verify", func(b *testing.B) { command(b, "log", "verify", "--dir", before) })
	b.Run("rewind", func(b *testing.B) { // the raft snapshot has 235 MB
		peakMiB := 0.0
		for b.Loop() {
			peakMiB = max(peakMiB, run(b, "log", "rewind", "--dir", before, "--to", "253000", "--out", filepath.Join(b.TempDir(), "out")))
		}
		b.ReportMetric(peakMiB, "MiB-resident")
	})
	b.Run("diff", func(b *testing.B) { command(b, "log", "diff", before, after) })
}
