package s3_test

import (
	"bytes"
	"context"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/swarmdr/swarmdr/internal/dev/test/fixture"
	"github.com/swarmdr/swarmdr/internal/dev/test/s3test"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// fullInTheMiddle is a bucket whose server gets a full disk after the first part
// of an object.
type fullInTheMiddle struct {
	snapshot.Store
	fill func()
}

func (s fullInTheMiddle) Put(ctx context.Context, name string, fill func(io.Writer) error) error {
	return s.Store.Put(ctx, name, func(w io.Writer) error { return fill(&tripwire{w, 6 << 20, s.fill}) })
}

// tripwire calls then after that many bytes.
type tripwire struct {
	io.Writer
	left int
	then func()
}

func (t *tripwire) Write(p []byte) (int, error) {
	n, err := t.Writer.Write(p)
	if t.left > 0 && t.left <= n {
		t.then()
	}
	t.left -= n
	return n, err
}

// The server's disk fills up during a backup. The error reports this, nothing is left, and the next
// backup succeeds when there is space again.
func TestServerFullDuringBackup(t *testing.T) {
	server := s3test.SmallMinIO(t, "64m")
	bucket := server.Bucket(t)
	s := s3test.Open(t, server.Options(bucket))
	filler := filepath.Join(server.Dir, "filler")
	o := backupOptions(t, s)
	o.Store = fullInTheMiddle{s, func() {
		fillDisk(t, filler)
		awaitRefusal(t, server, bucket)
	}}
	_, err := snapshot.Backup(t.Context(), o)
	if err == nil || !strings.Contains(err.Error(), storageFull) {
		t.Errorf("got %v", err)
	}
	if names, err := snapshot.List(t.Context(), s, ""); err != nil || len(names) > 0 {
		t.Errorf("stored: %s, %v", names, err)
	}
	if left, err := filepath.Glob(filepath.Join(server.Dir, ".minio.sys/multipart/*/*/*/part.*")); err != nil || len(left) > 0 {
		t.Errorf("parts are left on the full disk: %s, %v", left, err)
	}
	if err := os.Remove(filler); err != nil {
		t.Fatal(err)
	}
	o.Store = s
	m := backupOnceSeen(t, o)
	if err := snapshot.Check(t.Context(), s, m); err != nil {
		t.Error(err)
	}
}

const (
	storageFull = "XMinioStorageFull"
	minPart     = 5 << 20
)

// awaitRefusal waits until the server has noticed that its disk is full.
func awaitRefusal(t *testing.T, server *s3test.Server, bucket string) {
	for begin := time.Now(); time.Since(begin) < time.Minute; time.Sleep(100 * time.Millisecond) {
		_, err := server.Client(t).PutObject(t.Context(), bucket, "probe", bytes.NewReader(parts[:minPart]), minPart, "", "", minio.PutObjectOptions{})
		if minio.ToErrorResponse(err).Code == storageFull {
			return
		}
	}
	t.Error("the server still accepts writes")
}

// backupOnceSeen takes a backup once the server has detected the free space, which it checks only
// periodically.
func backupOnceSeen(t *testing.T, o snapshot.BackupOptions) *snapshot.Manifest {
	t.Helper()
	for begin := time.Now(); ; time.Sleep(100 * time.Millisecond) {
		m, err := snapshot.Backup(t.Context(), o)
		if err == nil {
			return m
		}
		if !strings.Contains(err.Error(), storageFull) || time.Since(begin) > time.Minute {
			t.Fatal(err)
		}
	}
}

// backupOptions returns the options for a recorded manager with more than two
// parts.
func backupOptions(t *testing.T, s snapshot.Store) snapshot.BackupOptions {
	t.Helper()
	swarm := fixture.Copy(t, fixture.Plain)
	if err := os.WriteFile(filepath.Join(swarm.Dir, "more"), parts, 0o600); err != nil {
		t.Fatal(err)
	}
	_, recipient, err := snapshot.GenerateIdentity()
	if err != nil {
		t.Fatal(err)
	}
	to, err := snapshot.ParseRecipients([]string{recipient})
	if err != nil {
		t.Fatal(err)
	}
	signer, _, err := snapshot.GenerateSigner("test")
	if err != nil {
		t.Fatal(err)
	}
	return snapshot.BackupOptions{Dir: swarm.Dir, ScratchDir: t.TempDir(), Mode: snapshot.Hot, Store: s, Recipients: to, Signer: signer}
}

// fillDisk leaves less space than a part needs.
func fillDisk(t *testing.T, path string) {
	f, err := os.Create(path)
	if err != nil {
		t.Error(err)
		return
	}
	defer f.Close()
	for err == nil {
		_, err = f.Write(make([]byte, 1<<16))
	}
	size, err := f.Seek(0, io.SeekCurrent)
	if err == nil {
		err = f.Truncate(size - minPart + 1<<20)
	}
	if err != nil {
		t.Error(err)
	}
}
