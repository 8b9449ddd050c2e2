package node

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"fmt"
	"os"
	"os/exec"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

// A checkpoint sorts the WAL only if all read marks are beyond the frames that the main file has.
func TestReaderLockLeavesCheckpointsNoWork(t *testing.T) {
	tier.NeedCommands(t, "sqlite3")
	dir := t.TempDir()
	writer := exec.CommandContext(t.Context(), "sqlite3", "-bail", dir+"/db")
	in, err := writer.StdinPipe()
	require.NoError(t, err)
	out, err := writer.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, writer.Start())
	t.Cleanup(func() { writer.Wait() })
	lines := bufio.NewScanner(out)
	run := func(sql string) {
		fmt.Fprintln(in, sql+"; SELECT 'done';")
		for lines.Scan() {
			if lines.Text() == "done" {
				return
			}
		}
		t.Fatalf("sqlite3 has exited at %q", sql)
	}
	read := func(name string) []byte {
		data, err := os.ReadFile(dir + "/" + name)
		require.NoError(t, err)
		return data
	}
	const insert = "INSERT INTO t VALUES (zeroblob(5000))"
	run("PRAGMA synchronous=OFF; PRAGMA journal_mode=WAL; PRAGMA wal_autocheckpoint=100; CREATE TABLE t (body); " + insert)
	all, err := list(dir, func(string) bool { return false })
	require.NoError(t, err)

	var lock *os.File
	locked := make(chan error, 1)
	go func() {
		var err error
		lock, err = lockAsReader(t.Context(), dir+"/db-shm", all.entries[dir+"/db-shm"].id, time.Now().Add(time.Minute))
		locked <- err
	}()
	for len(locked) == 0 {
		run(insert)
	}
	require.NoError(t, <-locked)
	defer lock.Close()
	before := read("db")
	for range 100 {
		run(insert)
	}
	if !bytes.Equal(before, read("db")) {
		t.Error("the main file has changed under the lock")
	}
	shm := read("db-shm")
	mark := binary.NativeEndian.Uint32(shm[sqliteReadMarkOffset:])
	if backfilled := binary.NativeEndian.Uint32(shm[sqliteBackfilledOffset:]); mark > backfilled {
		t.Errorf("the read mark is at frame %d, but the main file has only %d frames", mark, backfilled)
	}
}
