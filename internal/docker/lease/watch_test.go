package lease_test

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lease"
)

// deadFor is how long the lease of the dead holder lasts, and attemptTime how long
// each process runs: too short to see the lease unchanged for long enough. The
// file uses the real clock, so this test does too.
const (
	deadFor     = 400 * time.Millisecond
	attemptTime = 100 * time.Millisecond
)

// tryOnce tries to acquire the lease for attemptTime.
func tryOnce(t *testing.T, m *memory, seen string) error {
	t.Helper()
	_, err := lease.Acquire(t.Context(), m, lease.Options{
		Owner: "b", TTL: deadFor, Wait: time.Minute, Seen: seen,
		Sleep: func(context.Context, time.Duration) error {
			time.Sleep(attemptTime)
			return context.DeadlineExceeded
		},
	})
	return err
}

// tryOften runs tryOnce with new processes until it has the lease.
func tryOften(t *testing.T, m *memory, seen string) (taken bool) {
	t.Helper()
	for range 12 {
		err := tryOnce(t, m, seen)
		if err == nil {
			return true
		}
		want(t, "a try", err, lease.ErrHeld)
	}
	return false
}

func abandoned(t *testing.T) *memory {
	t.Helper()
	m := &memory{}
	_, err := lease.Acquire(t.Context(), m, lease.Options{Owner: "a", TTL: deadFor})
	want(t, "acquire", err, nil)
	return m
}

// Processes that are killed before the lease of a dead holder expires still get
// it in the end.
func TestObservationIsKept(t *testing.T) {
	seen := filepath.Join(t.TempDir(), "state", "lease-seen.json")
	begin := time.Now()
	m := abandoned(t)
	if taken, took := tryOften(t, m, seen), time.Since(begin); !taken || took < deadFor {
		t.Errorf("taken %v after %v", taken, took)
	}
	if tryOften(t, abandoned(t), "") {
		t.Error("taken by one that cannot know")
	}
}

// An unusable file never makes a process take the lease too early.
func TestUnusableObservation(t *testing.T) {
	tier.Need(t, tier.Quick)
	for name, corrupt := range map[string]func(string) string{
		"torn":         func(s string) string { return s[:len(s)/2] },
		"another boot": func(s string) string { return strings.Replace(s, `"boot":"`, `"boot":"x`, 1) },
		"the future":   func(s string) string { return strings.Replace(s, `"since":`, `"since":9`, 1) },
		"another id":   func(s string) string { return strings.Replace(s, `"id":"`, `"id":"x`, 1) },
	} {
		t.Run(name, func(t *testing.T) {
			m, seen := abandoned(t), filepath.Join(t.TempDir(), "lease-seen.json")
			want(t, "the first look", tryOnce(t, m, seen), lease.ErrHeld)
			text, err := os.ReadFile(seen)
			want(t, "read", err, nil)
			want(t, "corrupt", os.WriteFile(seen, []byte(corrupt(string(text))), 0o600), nil)
			time.Sleep(deadFor)
			want(t, "the next look", tryOnce(t, m, seen), lease.ErrHeld)
		})
	}
}
