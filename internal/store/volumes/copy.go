package volumes

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"path"
	"slices"
	"sync"
	"time"

	"github.com/swarmdr/swarmdr/internal/store/restic"
	"github.com/swarmdr/swarmdr/internal/store/storeio"
	"github.com/swarmdr/swarmdr/internal/sys/errlist"
	"github.com/swarmdr/swarmdr/internal/sys/units"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// CopyOptions define a run of Copy.
type CopyOptions struct {
	From, To snapshot.Store
	Cluster  string
	// At, if set, limits the records to those that a restore at this time uses. Their repositories are copied whole.
	At time.Time
	// Trusted are the signers whose records are copied. If it is empty, all are.
	Trusted []string
	// Signer returns the key that signs a record if it must change.
	Signer func() (string, error)
	// Recipients, if set, get the passwords of the repositories, which With decrypts. The passwords
	// themselves stay the same.
	With       *snapshot.Identities
	Recipients *snapshot.Recipients
	// Progress, if set, receives a step for each repository that lacks objects, and then that step with the amounts.
	Progress func(step string)
}

// Copy copies the backups of a cluster to another store, and returns how many of them that store has
// now. It verifies each object when it reads it, and again after it has written it. The records come
// last, and an interrupted copy can be repeated. It continues after the failure of a repository.
// snapshot.ErrNotExist means that a listed object has vanished, as during a prune. Repeat the call then.
func Copy(ctx context.Context, o CopyOptions) (copied int, err error) {
	source, err := Read(ctx, []snapshot.Store{o.From}, o.Cluster, o.Trusted)
	if err != nil {
		return 0, err
	}
	all, err := source.All(ctx, "")
	if err != nil || len(all)+len(source.Warnings) == 0 {
		return 0, err
	}
	if !o.At.IsZero() {
		all = UsedAt(all, o.At)
	}
	present, err := list(ctx, o.To, indexPrefix+o.Cluster+"/")
	if err != nil {
		return 0, err
	}
	byRepository := map[string][]*Backup{}
	failed := errlist.List(nil)
	for _, text := range source.Warnings {
		failed.Add(errors.New(text))
	}
	hasNewer := map[[2]string]bool{} // a good backup, by service and repository
	for _, b := range all {
		series := [2]string{b.Service, b.Repository}
		hasNewer[series] = hasNewer[series] || !b.Damaged
		switch {
		case present[b.object()] > 0 && o.Recipients == nil:
			copied++
		case b.Damaged && hasNewer[series]: // the retention deletes the record only after the prune
			slog.Warn("an older backup is not copied, because it is expiring or has lost its restic snapshot", "backup", b.Name())
		case b.Damaged:
			failed.Add(fmt.Errorf("backup %s is not copied: %w", b.Name(), restic.ErrDamaged))
		default:
			byRepository[b.Repository] = append(byRepository[b.Repository], b)
		}
	}
	for _, repository := range slices.Sorted(maps.Keys(byRepository)) {
		n, err := o.copyBackups(ctx, source, byRepository[repository])
		copied += n
		if err != nil {
			failed.Add(fmt.Errorf("copy the backups in %s: %w", repository, err))
		}
	}
	return copied, failed.Err()
}

// copyBackups copies backups that are all in the same repository.
func (o CopyOptions) copyBackups(ctx context.Context, source *Index, all []*Backup) (copied int, err error) {
	key, err := o.reencrypt(ctx, source, all[0])
	if err != nil {
		return 0, err
	}
	repository, err := o.copyRepository(ctx, all[0].Repository)
	if err != nil {
		return 0, err
	}
	state, err := inspectRepository(ctx, o.To, repository)
	if err != nil {
		return 0, err
	}
	for _, original := range all {
		b := *original
		b.Repository = repository
		b.Key = cmp.Or(key, b.Key)
		if !state.has(&b) {
			return copied, fmt.Errorf("restic snapshot of backup %s: %w", b.Name(), snapshot.ErrNotExist)
		}
		if err := o.copyRecord(ctx, &b, key != "" || repository != original.Repository); err != nil {
			return copied, err
		}
		copied++
	}
	return copied, nil
}

// reencrypt returns the password of the repository, encrypted for the new recipients, or "" if the key stays.
func (o CopyOptions) reencrypt(ctx context.Context, source *Index, b *Backup) (string, error) {
	if o.Recipients == nil {
		return "", nil
	}
	password, err := source.Password(ctx, b, o.With)
	if err != nil {
		return "", err
	}
	return EncryptKey(password, o.Recipients)
}

func (o CopyOptions) copyRecord(ctx context.Context, b *Backup, changed bool) error {
	if changed {
		signer, err := o.Signer()
		if err == nil {
			b.signed, err = b.sign(signer)
		}
		if err != nil {
			return err
		}
	}
	err := storeio.PutVerified(ctx, o.To, b.object(), b.signed, maxObject)
	if !errors.Is(err, snapshot.ErrExist) {
		return err
	}
	// An interrupted run has re-encrypted it, unless it is the record of a plain copy.
	data, getErr := storeio.Get(ctx, o.To, b.object(), maxObject)
	if there, parseErr := parse(data); getErr == nil && parseErr == nil && (o.Recipients == nil || !o.isOriginal(ctx, there)) {
		return nil
	}
	return err
}

func (o CopyOptions) isOriginal(ctx context.Context, b *Backup) bool {
	original, err := storeio.Get(ctx, o.From, b.object(), maxObject)
	return err != nil || bytes.Equal(original, b.signed)
}

// copyRepository returns the path of the copy. That is another one if the node has created a repository of its own in the destination.
func (o CopyOptions) copyRepository(ctx context.Context, from string) (string, error) {
	config, err := storeio.Get(ctx, o.From, from+configObject, maxObject)
	if err != nil {
		return "", storeio.Error(o.From, err)
	}
	to, present, err := o.claimPath(ctx, from, config)
	if err != nil {
		return "", err
	}
	// A backup writes packs, then their index, and then its snapshot. Listing in the reverse order and
	// copying in that order gives a consistent repository even while backups run. A prune deletes an index file before
	// its packs. One listing can miss both that file and its replacement, so the index is listed twice.
	// A new key is copied again, because a node that has lost the claim may have removed it.
	var batches []map[string]int64
	for _, prefix := range []string{"/snapshots/", "/index/", "/index/", "/data/", keysDir} {
		names, err := o.listMissing(ctx, from, to, prefix, present)
		if err != nil {
			return "", err
		}
		batches = append(batches, names)
	}
	count := o.startProgress(from, batches)
	for _, names := range slices.Backward(batches) {
		if err := o.copyObjects(ctx, names, from, to, count); err != nil {
			return "", err
		}
	}
	err = o.checkConfig(ctx, to, config)
	if errors.Is(err, errTaken) { // possible in a store without conditional writes
		return "", fmt.Errorf("%w, because a node has replaced it during the copy. Run the command again", err)
	}
	return to, err
}

// listMissing returns the objects in one directory of a repository that its copy lacks.
func (o CopyOptions) listMissing(ctx context.Context, from, to, dir string, present map[string]int64) (map[string]int64, error) {
	names, err := list(ctx, o.From, from+dir)
	if err != nil {
		return nil, err
	}
	maps.DeleteFunc(names, func(name string, size int64) bool {
		return present[to+name[len(from):]] == size || !IsNamedByHash(name)
	})
	if dir == keysDir && KeyHint(ctx, o.From, from) != "" { // one intact key is enough
		maps.DeleteFunc(names, func(name string, _ int64) bool {
			key, err := ReadKey(ctx, o.From, from, path.Base(name))
			return err == nil && key.ID == ""
		})
	}
	return names, nil
}

const progressInterval = 2 * time.Second

// startProgress returns a function that counts the bytes of a finished object. It may be called concurrently.
func (o CopyOptions) startProgress(repository string, batches []map[string]int64) (count func(size int64)) {
	var done, total int64
	for _, names := range batches {
		for _, size := range names {
			total += size
		}
	}
	if o.Progress == nil || total == 0 {
		return func(int64) {}
	}
	step := "copy the backups in " + repository
	o.Progress(step)
	var mutex sync.Mutex
	reported := time.Now()
	return func(size int64) {
		mutex.Lock()
		defer mutex.Unlock()
		done += size
		if time.Since(reported) >= progressInterval {
			reported = time.Now()
			o.Progress(fmt.Sprintf("%s: %s of %s", step, units.Size(done), units.Size(total)))
		}
	}
}

// copyObjects continues after an object has vanished, so that a long prune does not fail the next call too.
func (o CopyOptions) copyObjects(ctx context.Context, names map[string]int64, from, to string, count func(size int64)) error {
	var vanished error
	var once sync.Once
	err := forEachObject(ctx, names, func(ctx context.Context, name string) error {
		defer count(names[name])
		target := to + name[len(from):]
		err := o.To.Put(ctx, target, func(w io.Writer) error { return CopyObject(ctx, w, o.From, name) })
		switch {
		case errors.Is(err, snapshot.ErrNotExist):
			once.Do(func() { vanished = err })
			return nil
		case err != nil && !errors.Is(err, snapshot.ErrExist):
			return storeio.Error(o.To, err)
		}
		return CopyObject(ctx, io.Discard, o.To, target)
	})
	return cmp.Or(err, vanished)
}
