package node

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/durable"
)

// fallback is a way to fit a copy into the pause. The constants are in the order of preference.
type fallback int

const (
	allFiles fallback = iota
	// changedFiles leaves the logs live, and trusts the times of the files outside of databases on any file system.
	changedFiles
	// allDatabases copies only the recognized databases and the busy files.
	allDatabases
	// readerLock repeats the upload while SQLite leaves its main files unchanged. The order then begins again.
	readerLock
	// recognizedDatabases leaves the busy files live, so the service is not protected.
	recognizedDatabases
	// nothingFits leaves a recognized database to the manager, which may request a base backup or a dump.
	nothingFits
)

const (
	// maxOptionalPause limits the pause of a service without a database or a busy file.
	maxOptionalPause = time.Second
	// secondPassAfter is the duration of an upload after which another one is likely to leave fewer changes.
	secondPassAfter = 10 * time.Second
	// timeoutMemory is how long a timeout affects later backups.
	timeoutMemory = 7 * 24 * time.Hour
)

// failedPause describes a local copy that has failed, although its estimate was within the limit.
type failedPause struct {
	At       time.Time     `json:"at"`
	Limit    time.Duration `json:"limit_ns"`
	Estimate time.Duration `json:"estimate_ns"`
}

// allows reports whether a copy is worth a pause. It must fit, and have more time or clearly less work than the failed one.
func (f failedPause) allows(estimate, limit time.Duration) bool {
	isSmaller := estimate+time.Millisecond < f.Estimate*3/4
	return estimate <= limit && (limit > f.Limit || isSmaller)
}

// chooseFallback returns the first fallback that is likely to fit. estimates lacks the fallbacks that do not apply.
// The timeout of an earlier backup may have been an accident, so it never costs the service its protection.
func chooseFallback(estimates map[fallback]time.Duration, limit time.Duration, failed, earlier failedPause) fallback {
	chosen := nothingFits
	for f := range nothingFits {
		estimate, applies := estimates[f]
		if !applies || !failed.allows(estimate, limit) {
			continue
		}
		if f != recognizedDatabases && earlier.allows(estimate, limit) {
			return f
		}
		chosen = min(chosen, f)
	}
	return chosen
}

// choose sets the limit of the pause, and the scope of each root.
func (in *instant) choose(failed failedPause) fallback {
	estimates := map[fallback]time.Duration{}
	for f, applies := range map[fallback]bool{
		allFiles:            true,
		changedFiles:        true,
		allDatabases:        in.hasDatabase(),
		readerLock:          !in.MayStayLive && in.unlockSQLite == nil,
		recognizedDatabases: !in.MayStayLive,
	} {
		if applies {
			in.setScope(f)
			estimates[f] = estimate(in.roots)
		}
	}
	in.Timeout = in.limit()
	chosen := chooseFallback(estimates, in.Timeout, failed, in.earlierTimeout())
	in.setScope(chosen)
	return chosen
}

func (in *instant) hasDatabase() bool {
	return !in.MayStayLive || slices.ContainsFunc(in.roots, func(c *liveCopy) bool { return len(c.busy) > 0 })
}

func (in *instant) limit() time.Duration {
	if in.hasDatabase() {
		return in.maxPause
	}
	return min(in.maxPause, maxOptionalPause)
}

// pauseWithFallbacks completes the uploads with the first fallback that succeeds.
func (in *instant) pauseWithFallbacks(ctx context.Context) error {
	defer in.releaseSQLite()
	var failed failedPause
	var cause error
	mayRepeat := time.Since(in.begin) > secondPassAfter
	for len(in.repositories) > 0 {
		chosen := in.choose(failed)
		switch {
		case chosen > allFiles && slices.ContainsFunc(in.roots, func(c *liveCopy) bool { return len(c.uploads) == 0 }):
			// Every fallback needs a live copy.
		case chosen == readerLock:
			in.lockSQLite(ctx)
		case chosen > changedFiles && mayRepeat:
			// A second upload is shorter, and so leaves fewer changes. It also finds what has moved during the first one.
		case chosen > readerLock && errors.Is(cause, errCannotStage) && in.hasDatabase():
			return in.pauseForUpload(ctx, cause)
		case chosen == nothingFits && cause != nil:
			return cause
		case chosen == nothingFits:
			return in.tooMuch()
		case estimate(in.roots) == 0:
			return in.recordUploads(in.consistency(), time.Time{})
		default:
			cause = in.pauseForLocalCopy(ctx)
			if !doesNotFit(cause) {
				return cause
			}
			failed = failedPause{time.Now(), in.Timeout, estimate(in.roots)}
			if errors.Is(cause, ErrPauseTooLong) && durable.MkdirAll(filepath.Dir(in.timeoutFile())) == nil {
				_ = durable.WriteJSON(in.timeoutFile(), failed) // without it, the next backup only repeats this pause
			}
			continue
		}
		mayRepeat = false
		if err := in.uploadAll(ctx, skipNone); err != nil {
			return err
		}
	}
	return nil
}

func doesNotFit(err error) bool {
	return errors.Is(err, ErrPauseTooLong) || errors.Is(err, errCannotStage)
}

func (in *instant) timeoutFile() string {
	return statePath(in.Host, parentsDir+"/"+digest(fmt.Sprint(in.Mounts))+"-timeout.json")
}

func (in *instant) earlierTimeout() failedPause {
	last, err := durable.ReadJSON[failedPause](in.timeoutFile(), "the last timeout of a pause")
	if last == nil || err != nil || time.Since(last.At).Abs() > timeoutMemory {
		return failedPause{}
	}
	return *last
}

// consistency returns the fields Instant and NotInstant for the chosen fallback.
func (in *instant) consistency() volumes.Contents {
	switch chosen := in.roots[0].fallback; {
	case chosen > changedFiles:
		return volumes.Contents{NotInstant: "only its databases could be copied within the pause"}
	case chosen == changedFiles && in.hasDoubtful():
		return volumes.Contents{NotInstant: "its file system does not show every change, and a copy of all files would not fit into the pause"}
	}
	return volumes.Contents{Instant: true}
}
