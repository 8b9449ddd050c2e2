package sim

import (
	"flag"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"os"
	"runtime"
	"runtime/debug"
	"strings"
	"sync"
	"testing"
	"testing/cryptotest"
	"testing/synctest"
	"time"

	"github.com/moby/swarmkit/v2/ca"
	swarmlog "github.com/moby/swarmkit/v2/log"
	"go.etcd.io/etcd/server/v3/storage/wal"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/pkg/snapshot/snapshottest"
)

var (
	firstSeed = flag.Uint64("seed", 1, "the first seed")
	seeds     = flag.Uint64("seeds", 0, "how many seeds run; the default depends on the tier")
	trace     = flag.Bool("events", false, "print the faults, and what shippers and the oracle do")
)

const (
	quickSeeds, e2eSeeds, soakSeeds = 10, 70, 5000
	// maxRefusals is in percent of all restores. The seeds 1 to 200 have 15, because most runs have a copy or a rollback.
	maxRefusals = 20

	// An episode has a period of faults (storm) before and after its incident. The quiet period (calm)
	// that follows is long enough for an audit, a repair and a write that shows a timeline to be live.
	storm, calm = 20 * time.Second, 130 * time.Second
	keep        = 5 * time.Minute
	segmentSize = 4 << 10
)

func TestSimulation(t *testing.T) {
	tier.Need(t, tier.Quick)
	count := *seeds
	if count == 0 {
		count = quickSeeds
		if tier.Now() == tier.Soak {
			count = soakSeeds
		} else if tier.Now() >= tier.E2E {
			count = e2eSeeds
		}
	}
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	defer debug.SetGCPercent(debug.SetGCPercent(800))
	wal.SegmentSizeBytes = segmentSize
	swarmlog.L.Logger.SetOutput(io.Discard)
	slog.SetDefault(slog.New(slog.DiscardHandler))
	var all []uint64
	for i := range count {
		all = append(all, *firstSeed+i)
	}
	if *seeds == 0 && count == quickSeeds {
		all = append(all, 13, 33, 65) // each detects a revert in ../README.md
	}
	if *seeds == 0 && count < soakSeeds {
		all = append(all, 1097, 1516, 1577, 700031, 930166, 930681, 930784, 931196, 931646, 970165, 970481) // each has found a bug
		all = append(all, 50, 930221, 931139, 931536, 931897)                                               // each has a refusal that the oracle must allow
	}
	var total tally
	for _, seed := range all {
		ok := t.Run(fmt.Sprint(seed), func(t *testing.T) {
			cryptotest.SetGlobalRandom(t, seed)
			synctest.Test(t, func(t *testing.T) { newWorld(t, seed, &total).run() })
		})
		if !ok {
			t.Errorf("to repeat it: go test ./internal/dev/sim -seed %d -seeds 1 -events", seed)
		}
	}
	t.Logf("%d of %d restores were refused", total.refusals, total.restores)
	if count >= e2eSeeds && 100*total.refusals > maxRefusals*total.restores {
		t.Errorf("more than %d %% of the restores were refused", maxRefusals)
	}
}

// world is one run. Its goroutine changes it only while the agents' goroutines are blocked.
type world struct {
	*testing.T
	*rand.Rand
	root, cluster string
	ca            ca.RootCA
	store         *snapshottest.Mem
	identities    *snapshot.Identities
	recipients    *snapshot.Recipients
	signer        string
	keys          sync.Map // unlock keys by fingerprint

	swarms []*swarm // in the order of their creation
	real   *swarm
	serial int
	tally  *tally
	// damaged is true if objects were deleted, and the shippers have not had time to detect that.
	damaged bool

	// The seed chooses these.
	skew         time.Duration // the maximum clock error
	compactAfter uint64        // entries
	autolock     bool
}

func newWorld(t *testing.T, seed uint64, total *tally) *world {
	w := &world{T: t, tally: total, Rand: rand.New(rand.NewPCG(seed, 0)), root: t.TempDir(), cluster: "simulated", store: snapshottest.NewMem()}
	w.skew, w.compactAfter, w.autolock = pick(w, 0, 0, 2*time.Second, 10*time.Second), pick[uint64](w, 12, 30, 1000), w.oneIn(8)
	identity, recipient, err := snapshot.GenerateIdentity()
	require.NoError(t, err)
	w.identities, err = snapshot.OpenIdentities(strings.NewReader(identity), nil)
	require.NoError(t, err)
	w.recipients, err = snapshot.ParseRecipients([]string{recipient})
	require.NoError(t, err)
	w.signer, _, err = snapshot.GenerateSigner("sim")
	require.NoError(t, err)
	w.ca, err = ca.CreateRootCA("swarm-ca")
	require.NoError(t, err)
	return w
}

func (w *world) run() {
	defer func() {
		for _, s := range w.swarms {
			s.stop()
		}
	}()
	w.say("skew %s, compaction after %d entries", w.skew, w.compactAfter)
	w.real = w.found(w.newHost(w.name("node"), nil), "initial")
	w.pass(5*time.Second, false)
	for range pick(w, 2, 2, 3) {
		w.pass(storm, true)
		w.incident()
		w.pass(storm, true)
		w.checkShipped()
		w.heal()
		w.pass(calm, false)
		w.damaged = false
		w.observe()
		w.expire()
		w.checkLatest()
		w.checkPoints()
	}
	if w.oneIn(8) {
		w.replaceFollower()
	}
}

// pass advances the time, with writes and faults if stormy is set.
func (w *world) pass(d time.Duration, stormy bool) {
	for end := time.Now().Add(d); time.Now().Before(end); {
		time.Sleep(time.Duration(400+w.IntN(1200)) * time.Millisecond)
		synctest.Wait()
		w.observe()
		for _, s := range w.swarms {
			if s.live() {
				s.step(stormy)
			}
		}
		synctest.Wait()
	}
}

func (w *world) say(format string, args ...any) {
	if *trace {
		fmt.Fprintf(os.Stdout, "%s %s\n", clock(time.Now()), fmt.Sprintf(format, args...))
	}
}

func clock(t time.Time) string { return t.UTC().Format("04:05.000") }

func (w *world) name(prefix string) string {
	w.serial++
	return fmt.Sprint(prefix, w.serial)
}

func (w *world) oneIn(n int) bool { return w.IntN(n) == 0 }

func pick[T any](w *world, from ...T) T { return from[w.IntN(len(from))] }

// clockError returns by how much a new host's clock is wrong.
func (w *world) clockError() time.Duration {
	return time.Duration(w.Int64N(2*int64(w.skew)+1)) - w.skew
}
