package node

import (
	"context"
	"path"
	"path/filepath"
	"regexp"
	"time"

	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/durable"
)

// isRandomPassword matches the 260 bits of ownPassword. A password that an operator has chosen needs its slow key.
var isRandomPassword = regexp.MustCompile(`^[A-Z2-7]{52}$`).MatchString

// maxKeys ends the attempts in a store that damages each new key file. Without a hint, restic tries at most 20.
const maxKeys = 4

// keyNote spares each request the listing of the keys, or another attempt that fails.
type keyNote struct {
	FastKey string    `json:"fast_key,omitempty"`
	Failed  time.Time `json:"failed,omitzero"`
}

func (w *worker) readKeyNote(r *repository) keyNote {
	if note, _ := durable.ReadJSON[keyNote](w.noteFile(r, "key"), "key"); note != nil { // without it, the keys are listed
		return *note
	}
	return keyNote{}
}

// chooseKey points restic to a key file that is intact now.
func (w *worker) chooseKey(ctx context.Context, r *repository) {
	if id := w.readKeyNote(r).FastKey; id != "" {
		if key, _ := volumes.ReadKey(ctx, r.store, r.Path, id); key.IsFast { // otherwise there may be another one
			r.KeyHint, r.hasNotedKey = key.ID, true
			return
		}
	}
	r.KeyHint = volumes.KeyHint(ctx, r.store, r.Path)
}

// addFastKeyOnce gives a repository a second key file, which opens in a few milliseconds. A failure costs only that speed.
func (b *backup) addFastKeyOnce(ctx context.Context, r *repository) {
	hasFailedToday := func() bool { return time.Since(b.readKeyNote(r).Failed).Abs() < UpkeepInterval }
	if r.hasNotedKey || !isRandomPassword(r.Password) || hasFailedToday() {
		return
	}
	lock, err := durable.Lock(ctx, statePath(b.Host, initLock))
	if err != nil {
		return
	}
	defer lock.Close()

	key, count, err := volumes.FindKey(ctx, r.store, r.Path) // another backup may have added it meanwhile
	if err != nil || key.ID == "" || hasFailedToday() {
		return
	}
	r.KeyHint = key.ID
	if !key.IsFast && count < maxKeys {
		key, err = b.addFastKey(ctx, r)
	}
	note := keyNote{Failed: time.Now()}
	switch {
	case ctx.Err() != nil:
		return
	case err != nil:
		b.step("the repository in %s stays slow to open, because it cannot get a second key: %v", r.store.URL(), err)
	case key.IsFast:
		r.KeyHint, note = key.ID, keyNote{FastKey: key.ID}
	}
	_ = durable.WriteJSON(b.noteFile(r, "key"), note) // without it, the next backup repeats this
}

func (b *backup) addFastKey(ctx context.Context, r *repository) (volumes.Key, error) {
	scratch := filepath.Join(r.CacheDir, "new-key")
	if err := durable.Remove(scratch); err != nil {
		return volumes.Key{}, err
	}
	defer durable.Remove(scratch) //nolint:errcheck // it has only encrypted files, and the next attempt removes it
	return volumes.AddFastKey(ctx, r.withoutLocks(), r.Repository, scratch)
}

// reportDamagedKeys does not give up the repository, because one intact key is enough.
func (mt *maintainer) reportDamagedKeys(ctx context.Context, r *repository) {
	names, _ := r.objects(ctx, keyDir) // the sample meets that error too
	for _, name := range names {
		if key, err := volumes.ReadKey(ctx, r.store, r.Path, path.Base(name)); err == nil && key.ID == "" && r.KeyHint != "" {
			mt.step("warning: %s in %s is damaged. Another key opens the repository, but plain restic may stop at this one until you remove it", name, r.store.URL())
		}
	}
}
