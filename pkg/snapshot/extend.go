package snapshot

import (
	"context"
	"errors"
	"time"
)

// ExtendLocks locks the snapshots that the plan keeps until the given time, so
// that nobody with stolen credentials can delete them. It does not extend the
// locks of snapshots that stay only because they are locked, nor shorten longer
// locks.
//
// It returns the names of the snapshots whose lock it extended. It continues
// after a failure and returns all errors. ErrNoLock means that the store has no
// locks.
func ExtendLocks(ctx context.Context, s Store, plan *Plan, until time.Time) ([]Name, error) {
	locks, ok := s.(Locker)
	if !ok {
		return nil, storeError(s, ErrNoLock)
	}
	extended := make([]bool, len(plan.Keep))
	errs := make([]error, len(plan.Keep))
	inParallel(len(plan.Keep), func(i int) {
		if k := plan.Keep[i]; !k.Future && !k.Leaving {
			extended[i], errs[i] = extend(ctx, locks, k.Name, until)
		}
	})
	names := []Name{}
	for i, k := range plan.Keep {
		if extended[i] {
			names = append(names, k.Name)
		}
	}
	return names, storeError(s, errors.Join(errs...))
}

// extend ignores objects that were removed meanwhile.
func extend(ctx context.Context, locks Locker, name Name, until time.Time) (bool, error) {
	extended := false
	for _, object := range []string{name.Archive(), name.Manifest()} {
		now, err := locks.LockedUntil(ctx, object)
		switch {
		case err != nil:
		case now.Before(until):
			extended = true
			err = locks.Lock(ctx, object, until)
		case now.Equal(LegalHold()): // it hides the object's own lock, and can be lifted at any time
			err = locks.Lock(ctx, object, until)
			extended = extended || err == nil
			if errors.Is(err, ErrLocked) { // that lock is longer
				err = nil
			}
		}
		if err != nil && !errors.Is(err, ErrNotExist) {
			return false, err
		}
	}
	return extended, nil
}
