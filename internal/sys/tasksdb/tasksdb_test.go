package tasksdb

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"go.etcd.io/bbolt"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
)

// openDB returns an open, and therefore locked, database with nested buckets like dockerd's.
func openDB(t *testing.T) *bbolt.DB {
	t.Helper()
	db, err := bbolt.Open(filepath.Join(t.TempDir(), "tasks.db"), 0o600, &bbolt.Options{NoSync: true})
	require.NoError(t, err)
	t.Cleanup(func() { _ = db.Close() })
	for i := range 100 {
		require.NoError(t, putTask(db, i))
	}
	return db
}

func putTask(db *bbolt.DB, i int) error {
	return db.Update(func(tx *bbolt.Tx) error {
		tasks, err := tx.CreateBucketIfNotExists([]byte("tasks"))
		if err != nil {
			return err
		}
		task, err := tasks.CreateBucketIfNotExists(fmt.Append(nil, i%100))
		if err != nil {
			return err
		}
		return task.Put([]byte("data"), bytes.Repeat([]byte("x"), i%100*100))
	})
}

func TestCheck(t *testing.T) {
	whole, err := os.ReadFile(openDB(t).Path())
	require.NoError(t, err)
	page := os.Getpagesize()
	zeroed := func(from, to int) []byte {
		data := bytes.Clone(whole)
		clear(data[from:to])
		return data
	}
	path := filepath.Join(t.TempDir(), "tasks.db")
	if s, err := Check(path); err != nil || s != (State{}) {
		t.Errorf("missing: %+v, %v", s, err)
	}
	for name, c := range map[string]struct {
		data    []byte
		damaged bool
	}{
		"whole":             {whole, false},
		"empty":             {nil, false},
		"one header lost":   {zeroed(0, page), false},
		"both headers lost": {zeroed(0, 2*page), true},
		"only headers":      {zeroed(2*page, len(whole)), true},
		"some pages lost":   {zeroed(20*page, 40*page), true},
		"truncated":         {whole[:4*page], true},
		"text":              {[]byte("text"), true},
	} {
		require.NoError(t, os.WriteFile(path, c.data, 0o600))
		if s, err := Check(path); err != nil || s.Damage != "" != c.damaged || s.Oversized() {
			t.Errorf("%s: %+v, %v", name, s, err)
		}
	}
	random := rand.New(rand.NewPCG(1, 2))
	for range 200 { // must not panic or loop
		data := bytes.Clone(whole)
		for range 20 {
			data[random.IntN(len(data)/page)*page+random.IntN(64)] = byte(random.Uint32())
		}
		require.NoError(t, os.WriteFile(path, data, 0o600))
		_, err := Check(path)
		require.NoError(t, err)
	}
	require.NoError(t, os.WriteFile(path, whole, 0o600))
	require.NoError(t, os.Truncate(path, 1<<40))
	if s, err := Check(path); err != nil || s.Damage != "" || !s.Oversized() {
		t.Errorf("huge: %+v, %v", s, err)
	}
}

func TestCheckDuringWrites(t *testing.T) {
	db, done := openDB(t), make(chan error)
	go func() {
		var err error
		for i := 0; i < 3000 && err == nil; i++ {
			err = putTask(db, i*7)
		}
		done <- err
	}()
	for {
		if s, err := Check(db.Path()); err != nil || s.Damage != "" {
			t.Errorf("%+v, %v", s, err)
		}
		select {
		case err := <-done:
			require.NoError(t, err)
			return
		default:
		}
	}
}
