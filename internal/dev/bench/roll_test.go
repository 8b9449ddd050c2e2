package bench

import (
	"context"
	"fmt"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/labtest"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/rolltest"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
	"github.com/swarmdr/swarmdr/internal/docker/lease"
	"github.com/swarmdr/swarmdr/internal/ops/backup"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// BenchmarkRoll compares a rolling cold backup of autolocked managers with a bare stop, start, unlock
// and wait for Reachable, in the same order: followers first, the leader last. SWARMDR_BENCH_MANAGERS
// sets the number of managers, 7 by default.
func BenchmarkRoll(b *testing.B) {
	managers := 7
	if text := os.Getenv("SWARMDR_BENCH_MANAGERS"); text != "" {
		var err error
		managers, err = strconv.Atoi(text)
		require.NoError(b, err)
	}
	r := newRound(b, managers)
	var bare, ours time.Duration
	for b.Loop() {
		time.Sleep(settleTime)
		begin := time.Now()
		r.bare()
		bare += time.Since(begin)
		time.Sleep(settleTime)
		begin = time.Now()
		r.roll()
		ours += time.Since(begin)
	}
	b.ReportMetric(bare.Seconds()/float64(b.N), "bare-s")
	b.ReportMetric(ours.Seconds()/float64(b.N), "roll-s")
	b.ReportMetric(ours.Seconds()/bare.Seconds(), "of-bare")
}

// round is a swarm whose managers are stopped in turn.
type round struct {
	*testing.B
	lab     *lab.Lab
	engines map[string]*engine.Client // by host name
	key     string
	args    []string
}

func newRound(b *testing.B, managers int) *round {
	r := &round{B: b, lab: labtest.Up(b, lab.Options{Managers: managers, Autolock: true}), engines: map[string]*engine.Client{}}
	for _, n := range r.lab.Nodes() {
		c, err := engine.Connect(n.DockerHost(), engine.Options{})
		require.NoError(b, err)
		r.engines[n.Name] = c
	}
	key, err := os.ReadFile(r.lab.UnlockKeyFile())
	require.NoError(b, err)
	r.key = strings.TrimSpace(string(key))
	_, recipient, err := snapshot.GenerateIdentity()
	require.NoError(b, err)
	r.args = []string{"--store", "file://" + b.TempDir(), "--recipient", recipient}
	return r
}

// bare restarts each manager without a backup, and logs the durations.
func (r *round) bare() {
	view, err := r.engines["m1"].Quorum(r.Context())
	require.NoError(r.B, err)
	var parts []string
	for _, id := range quorum.Judge(view).StopOrder() {
		begin := time.Now()
		r.restart(r.named(view, id), id)
		parts = append(parts, fmt.Sprintf("%.1f", time.Since(begin).Seconds()))
	}
	r.Logf("bare: %s s", strings.Join(parts, ", "))
}

func (r *round) named(view quorum.View, id string) string {
	for _, v := range view.Voters {
		if v.ID == id {
			return v.Hostname
		}
	}
	r.Fatalf("no manager %s", id)
	return ""
}

// restart stops and starts dockerd as a backup does.
func (r *round) restart(name, id string) {
	ctx, cancel := context.WithTimeout(r.Context(), 3*time.Minute)
	defer cancel()
	n, err := r.lab.Node(name)
	require.NoError(r.B, err)
	for _, verb := range []string{"stop", "start"} {
		require.NoError(r.B, n.Command(ctx, "swarmdr", "lab", verb, "--dir", r.lab.Dir(), name).Run())
	}
	c := r.engines[name]
	require.NoError(r.B, c.Unlock(ctx, r.key))
	require.NoError(r.B, c.WaitReachable(ctx, id))
}

func (r *round) roll() {
	through := r.engines["m1"]
	managers, err := through.Managers(r.Context())
	require.NoError(r.B, err)
	agent, err := rolltest.New(r.lab, managers, r.args...)
	require.NoError(r.B, err)
	st, err := through.Status(r.Context())
	require.NoError(r.B, err)
	result, err := backup.Roll(r.Context(), backup.RollOptions{
		Swarm: through, Agent: agent, Mode: snapshot.Cold,
		Lease: lease.Options{Owner: st.NodeID, Host: st.Hostname, Purpose: "a benchmark"},
	})
	require.NoError(r.B, err)
	var parts []string
	for _, m := range result.Managers {
		parts = append(parts, fmt.Sprintf("%.1f (down %.1f)", m.Took.Seconds(), m.Down.Seconds()))
	}
	r.Logf("roll: %s s", strings.Join(parts, ", "))
}
