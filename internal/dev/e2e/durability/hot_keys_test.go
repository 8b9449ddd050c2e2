package durability_test

import (
	"context"
	"fmt"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/moby/moby/api/types/swarm"
	"github.com/moby/moby/client"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/sys/durable"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// hotRaft configures frequent raft snapshots and the shortest possible log.
func hotRaft(spec *swarm.Spec) {
	none := uint64(0)
	spec.Raft.SnapshotInterval, spec.Raft.KeepOldSnapshots, spec.Raft.LogEntriesForSlowFollowers = 100, &none, 50
}

// rotator rotates the KEK continuously. It occasionally rotates the DEK by switching autolock off and
// on.
type rotator struct {
	*client.Client
	host, last string // last is a file with the newest key
	stop       func()

	mu         sync.Mutex
	keys       map[string]unlock.Key // by fingerprint
	keks, deks int
}

const rotateEvery = 300 * time.Millisecond

func rotateKeys(f *e2e.Fixture, node string) *rotator {
	f.Helper()
	r := &rotator{Client: f.Client(node), host: f.Node(node).DockerHost(), last: filepath.Join(f.Dir, "last.key"), keys: map[string]unlock.Key{}}
	f.Check(r.note(f.Context()))
	ctx, cancel := context.WithCancel(f.Context())
	var wg sync.WaitGroup
	wg.Go(func() { r.run(ctx) })
	r.stop = sync.OnceFunc(func() { cancel(); wg.Wait(); r.Close() })
	f.Cleanup(r.stop)
	return r
}

// command returns a command that prints the swarm's unlock key. Without autolock there is no key, and
// none is needed.
func (r *rotator) command() string {
	return fmt.Sprintf("docker -H %s swarm unlock-key -q 2>/dev/null || cat %s", r.host, r.last)
}

func (r *rotator) run(ctx context.Context) {
	for i := 1; ctx.Err() == nil; i++ {
		if i%4 == 0 {
			r.rotateDEK(ctx)
		} else {
			err := e2e.UpdateSwarm(ctx, r.Client, true, func(*swarm.Spec) {})
			if r.noted(ctx) && err == nil { // a failed update may still have rotated the key
				r.count(&r.keks)
			}
		}
		time.Sleep(rotateEvery)
	}
}

// rotateDEK retries until autolock is on again, which the next step needs.
func (r *rotator) rotateDEK(ctx context.Context) {
	for _, on := range []bool{false, true} {
		for ctx.Err() == nil && e2e.UpdateSwarm(ctx, r.Client, false, func(s *swarm.Spec) { s.EncryptionConfig.AutoLockManagers = on }) != nil {
			time.Sleep(rotateEvery)
		}
		if !on {
			time.Sleep(rotateEvery)
		}
	}
	if r.noted(ctx) {
		r.count(&r.deks)
	}
}

// noted retries until it has recorded the swarm's key, which a copy may already use.
func (r *rotator) noted(ctx context.Context) bool {
	for ctx.Err() == nil {
		if r.note(ctx) == nil {
			return true
		}
		time.Sleep(rotateEvery)
	}
	return false
}

func (r *rotator) count(n *int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	*n++
}

func (r *rotator) counts() (keks, deks int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.keks, r.deks
}

// note records the current key.
func (r *rotator) note(ctx context.Context) error {
	told, err := r.SwarmGetUnlockKey(ctx)
	if err != nil {
		return err
	}
	key, err := unlock.ParseKey(told.Key)
	if err != nil {
		return err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.keys[key.Fingerprint()] = key
	return durable.WriteFile(r.last, []byte(told.Key+"\n"), 0o600)
}

// find waits for the key of a fingerprint: a capture may read it before note
// does.
func (r *rotator) find(t *testing.T, fingerprint string) unlock.Key {
	t.Helper()
	for begin := time.Now(); fingerprint != ""; time.Sleep(50 * time.Millisecond) {
		r.mu.Lock()
		key, ok := r.keys[fingerprint]
		r.mu.Unlock()
		if ok {
			return key
		}
		if time.Since(begin) > e2e.WaitTimeout {
			t.Fatalf("no key of the fingerprint %s is known", fingerprint)
		}
	}
	return unlock.Key{}
}
