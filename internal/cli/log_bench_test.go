package cli_test

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/cli"
	"github.com/swarmdr/swarmdr/internal/dev/test/swarmgen"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
)

// BenchmarkShow shows 100,000 task updates, a WAL of about 250 MB. Throughput is in bytes of the WAL.
func BenchmarkShow(b *testing.B) {
	dir := filepath.Join(b.TempDir(), "swarm")
	swarmgen.TaskUpdates(b, dir, 100_000, 2400)
	config := filepath.Join(b.TempDir(), "config.yaml")
	if err := os.WriteFile(config, nil, 0o600); err != nil {
		b.Fatal(err)
	}
	b.Setenv("SWARMDR_CONFIG", config)
	size := walBytes(b, dir)
	for _, form := range []string{"json", "table"} {
		b.Run(form, func(b *testing.B) {
			b.SetBytes(size)
			b.ReportAllocs()
			for b.Loop() {
				streams := &terminal.Streams{In: strings.NewReader(""), Out: io.Discard, Err: io.Discard}
				if code := cli.Main([]string{"log", "show", "--dir", dir, "-o", form}, streams); code != 0 {
					b.Fatalf("exit code %d", code)
				}
			}
		})
	}
}

// walBytes excludes preallocated space.
func walBytes(b *testing.B, dir string) int64 {
	files, err := filepath.Glob(filepath.Join(dir, "raft/wal-v3-encrypted/*.wal"))
	if err != nil || len(files) == 0 {
		b.Fatalf("%d segments, %v", len(files), err)
	}
	size := int64(0)
	for _, file := range files {
		data, err := os.ReadFile(file)
		if err != nil {
			b.Fatal(err)
		}
		size += int64(len(bytes.TrimRight(data, "\x00")))
	}
	return size
}

// benchmarkRun measures command lines on a swarm of 2,384 nodes, 96,287 tasks and 500 services, and on
// a later state of that swarm.
func benchmarkRun(b *testing.B, commands map[string][]string) {
	dir := b.TempDir()
	before, after := filepath.Join(dir, "before"), filepath.Join(dir, "after")
	swarm := swarmgen.DockerSwarm2000(b, before, 1)
	swarm.Later(b, after)
	for name, args := range commands {
		b.Run(name, func(b *testing.B) {
			args := append([]string{"log"}, args...)
			for i, arg := range args {
				switch arg {
				case "BEFORE":
					args[i] = before
				case "AFTER":
					args[i] = after
				}
			}
			b.ReportAllocs()
			for b.Loop() {
				if code := cli.Main(args, &terminal.Streams{Out: io.Discard, Err: io.Discard}); code != 0 {
					b.Fatalf("exit %d", code)
				}
			}
		})
	}
}

func BenchmarkLogState(b *testing.B) {
	benchmarkRun(b, map[string][]string{
		"summary":  {"state", "--dir", "BEFORE"},
		"services": {"state", "services", "--dir", "BEFORE"},
		"tasks":    {"state", "tasks", "--dir", "BEFORE"},
		"json":     {"state", "tasks", "-o", "json", "--dir", "BEFORE"},
	})
}

func BenchmarkLogDiff(b *testing.B) {
	benchmarkRun(b, map[string][]string{
		"table": {"diff", "BEFORE", "AFTER"},
		"all":   {"diff", "BEFORE", "AFTER", "--all"},
		"json":  {"diff", "BEFORE", "AFTER", "--all", "-o", "json"},
	})
}
