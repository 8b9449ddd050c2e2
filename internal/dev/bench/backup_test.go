package bench

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/store/file"
	"github.com/swarmdr/swarmdr/pkg/delta"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// BenchmarkBackup compares a whole backup to a local store, including verification and read-back, with
// `tar | zstd -1 | age` on the same directory.
func BenchmarkBackup(b *testing.B) {
	dir := updates(b, 200_000)
	_, recipient, err := snapshot.GenerateIdentity()
	require.NoError(b, err)
	var backup, pipe cost
	for b.Loop() {
		pipe.addChildren(func() { pipeline(b, dir, recipient) })
		backup.add(func() { require.NoError(b, backUp(b.Context(), dir, b.TempDir(), recipient)) })
	}
	backup.report(b, pipe, "of-pipe")
	b.ReportMetric(backup.wall.Seconds()/float64(b.N), "backup-s")
	b.ReportMetric(backup.cpu.Seconds()/float64(b.N), "backup-cpu-s")
}

// pipeline syncs its output to disk, as a backup does.
func pipeline(b *testing.B, dir, recipient string) {
	out := filepath.Join(b.TempDir(), "swarm.tar.zst.age")
	script := `tar -C "$0" -c . | zstd -1 -q | age -r "$1" > "$2" && sync "$2"`
	c := exec.Command("bash", "-o", "pipefail", "-c", script, dir, recipient, out)
	c.Stderr = os.Stderr
	require.NoError(b, c.Run())
	require.NoError(b, os.Remove(out))
}

// backUp takes a hot backup of dir to a store at the path place, and removes the backup.
func backUp(ctx context.Context, dir, place, recipient string) error {
	to, err := snapshot.ParseRecipients([]string{recipient})
	if err != nil {
		return err
	}
	signer, _, err := snapshot.GenerateSigner("bench")
	if err != nil {
		return err
	}
	store := filepath.Join(place, "store")
	_, err = snapshot.Backup(ctx, snapshot.BackupOptions{
		Dir: dir, ScratchDir: place, Mode: snapshot.Hot, Store: file.New(store), Recipients: to, Signer: signer, Tool: "bench",
		Identify: new(delta.History).Identify,
	})
	if err != nil {
		return err
	}
	return os.RemoveAll(store)
}

// BenchmarkBackupMemory shows that a log ten times as large needs no more memory. The 2,000 tasks in
// both logs take about 5 MiB.
func BenchmarkBackupMemory(b *testing.B) {
	_, recipient, err := snapshot.GenerateIdentity()
	require.NoError(b, err)
	for _, size := range []struct {
		name    string
		entries int
	}{{"500MB", 200_000}, {"5GB", 2_000_000}} {
		b.Run(size.name, func(b *testing.B) {
			dir, peakMiB := updates(b, size.entries), 0.0
			for b.Loop() {
				c := exec.Command(os.Args[0])
				c.Env = append(os.Environ(), backupDirEnv+"="+dir, "RECIPIENT="+recipient)
				peakMiB = max(peakMiB, watch(b, c))
			}
			b.ReportMetric(peakMiB, "MiB-resident")
		})
	}
}

// If this variable is set, the test binary only backs up the directory that it names.
const backupDirEnv = "SWARMDR_BENCH_BACKUP"

func TestMain(m *testing.M) {
	dir := os.Getenv(backupDirEnv)
	if dir == "" {
		os.Exit(m.Run())
	}
	if err := backUp(context.Background(), dir, filepath.Dir(dir), os.Getenv("RECIPIENT")); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}
