package raftlog_test

import (
	"fmt"
	"os"
	"runtime"
	"strconv"
	"strings"
	"testing"

	"github.com/moby/swarmkit/v2/api"

	"github.com/swarmdr/swarmdr/internal/dev/test/fixture"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// A rewind encodes the state once, encrypts it and wraps it: three copies.
func TestRebuildAllocatesFewCopies(t *testing.T) {
	const objects, each = 1000, 8 << 10
	s := fixture.Copy(t, fixture.Plain)
	p, err := snapshot.VerifyDir(os.DirFS(s.Dir), s.Key)
	require.NoError(t, err)
	for i := range objects {
		spec := api.ConfigSpec{Annotations: api.Annotations{Name: strconv.Itoa(i)}, Data: make([]byte, each)}
		require.NoError(t, p.State.Put(object(t, &api.Config{ID: strconv.Itoa(i), Spec: spec})))
	}
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	require.NoError(t, raftlog.WriteRebuilt(t.TempDir(), p.State, p.Log.Self(), p.NodeKey.DEKs()))
	runtime.ReadMemStats(&after)
	if copies := float64(after.TotalAlloc-before.TotalAlloc) / (objects * each); copies > 5 {
		t.Errorf("allocated %.1f times the state", copies)
	}
}

// The time for each changed field does not grow with their number.
func BenchmarkDescribeManyFields(b *testing.B) {
	for _, fields := range []int{10_000, 100_000} {
		s := webService()
		before, err := raftlog.NewObject(s)
		require.NoError(b, err)
		for i := range fields {
			container(s).Env = append(container(s).Env, fmt.Sprintf("V%d=x", i))
		}
		after, err := raftlog.NewObject(s)
		require.NoError(b, err)
		b.Run(strconv.Itoa(fields), func(b *testing.B) {
			for b.Loop() {
				if text := raftlog.Describe(before, raftlog.Action{Op: raftlog.Update, Object: after}); !strings.HasSuffix(text, "more fields") {
					b.Fatal(text)
				}
			}
			b.ReportMetric(float64(b.Elapsed())/float64(b.N*fields), "ns/field")
		})
	}
}
