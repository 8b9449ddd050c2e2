package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/store/restic"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/durable"
)

// sample is the last object of a repository that was read, and when. Snapshots and Packs count the repository's objects
// of these kinds.
type sample struct {
	Object    string    `json:"object"`
	At        time.Time `json:"at"`
	Snapshots int       `json:"snapshots,omitempty"`
	Packs     int       `json:"packs,omitempty"`
}

// A listing of up to fewSnapshots costs less than anything that would avoid it.
const fewSnapshots = 50

func (s sample) isLarge() bool { return s.Snapshots > fewSnapshots }

// isUpkeepDue reports whether this request reads a sample and runs restic's check.
func (w *worker) isUpkeepDue(last sample) bool {
	return w.ReadData || !last.isLarge() || time.Since(last.At).Abs() >= UpkeepInterval
}

// lastSample returns the stored sample of a repository. If that is missing or unreadable, it starts a new period.
func (w *worker) lastSample(r *repository) sample {
	stored, _ := durable.ReadJSON[sample](w.noteFile(r, "sample"), "sample")
	return *cmp.Or(stored, &sample{At: time.Now()})
}

func (w *worker) verify(ctx context.Context) error {
	if err := w.hold(ctx, repositoryLock, durable.LockShared); err != nil {
		return err
	}
	password, err := w.ownPassword()
	if err != nil {
		return err
	}
	w.result.Commands, w.result.Settings = map[string]string{}, volumes.EncryptSettings(w.ownSettings(), password)
	for service, commands := range w.Commands {
		w.result.Commands[service] = volumes.EncryptCommands(commands, password)
	}
	w.addProblems(w.inEachStore(ctx, func(r *repository) error {
		err := w.verifyRepository(ctx, r)
		if errors.Is(err, restic.ErrDamaged) {
			w.result.Damage = append(w.result.Damage, fmt.Sprintf("%s in %s: %v", r.Path, r.store.URL(), err))
			return volumes.MarkDamaged(ctx, r.store, r.Path, err)
		}
		if err == nil {
			w.result.Verified = append(w.result.Verified, r.location())
		}
		return err
	}))
	return nil
}

func (w *worker) verifyRepository(ctx context.Context, r *repository) error {
	if !r.exists {
		return r.checkConfig(ctx)
	}
	w.step("checking the repository in %s", r.store.URL())
	last := w.lastSample(r)
	sampled := make(chan error)
	go func() { sampled <- w.readSample(ctx, r, last) }()
	return errors.Join(w.checkIfNeeded(ctx, r, last), <-sampled)
}

// readSample reads the next objects in the order of their names, and compares them with their hashes.
// Their number depends on the time since the last sample, so the schedule needs no setting.
func (w *worker) readSample(ctx context.Context, r *repository, last sample) error {
	if !w.isUpkeepDue(last) {
		return nil
	}
	now := time.Now()
	names, err := r.objects(ctx, "/")
	if err != nil || len(names) == 0 {
		return err
	}
	count := math.Ceil(float64(len(names)) * float64(now.Sub(last.At)) / float64(w.Host.Config.Volumes.ReadEvery()))
	if w.ReadData {
		count = float64(len(names))
	}
	next, found := slices.BinarySearch(names, last.Object)
	if found {
		next++
	}
	for i := range min(max(int(count), 1), len(names)) {
		last.Object = names[(next+i)%len(names)]
		if err := r.checkHash(ctx, last.Object); err != nil {
			return err
		}
	}
	return durable.WriteJSON(w.noteFile(r, "sample"), sample{
		Object:    last.Object,
		At:        now,
		Snapshots: countWithPrefix(names, r.Path+"/snapshots/"),
		Packs:     countWithPrefix(names, r.Path+packDir),
	})
}

func countWithPrefix(names []string, prefix string) (count int) {
	for _, name := range names {
		if strings.HasPrefix(name, prefix) {
			count++
		}
	}
	return count
}
