package restore

import (
	"bytes"
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"slices"

	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/sys/nodecert"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// snapshotSource returns a source that fetches the snapshot on first use.
func (t *Target) snapshotSource(ref host.SnapshotRef) *recovery.SnapshotSource {
	source := &recovery.SnapshotSource{Addrs: t.gather.Addrs, Infer: true}
	source.Hostname, _ = os.Hostname()
	source.Open = func(ctx context.Context) (*snapshot.Manifest, recovery.OpenedSnapshot, error) {
		if t.snapshot == nil {
			opened, err := t.fetch(ctx, ref)
			if err != nil {
				return nil, nil, err
			}
			t.snapshot = opened
		}
		source.Notes = slices.Concat(t.snapshot.Choice, t.snapshot.Warnings())
		source.Replayed = t.snapshot.Replayed
		return t.snapshot.Manifest, t.snapshot, nil
	}
	return source
}

// fetch decrypts the snapshot into a directory that contains the shipped entries too.
func (t *Target) fetch(ctx context.Context, ref host.SnapshotRef) (*host.OpenedSnapshot, error) {
	ref.Latest.Dir = t.gather.Dir
	ref.Key = t.gather.Key
	ref.Shipped = true
	ref.Directory = true
	opened, err := t.host.OpenSnapshot(ctx, ref)
	if err != nil {
		return nil, err
	}
	if !ref.AnySigner {
		err = t.host.CheckOrigin(ctx, opened, opened.Key)
	}
	if err == nil {
		err = opened.Apply()
	}
	if err != nil {
		return nil, errors.Join(err, opened.Close())
	}
	for _, text := range opened.Warnings() {
		slog.Warn(text)
	}
	return opened, nil
}

// snapshotFiles returns the snapshot with the certificate of the node that this host becomes. It
// returns nil until the snapshot is decrypted.
func (t *Target) snapshotFiles() fs.FS {
	if t.snapshot == nil {
		return nil
	}
	if cert := t.gather.Snapshot.Certificate; cert != nil {
		return withCertificate{t.snapshot, cert}
	}
	return t.snapshot
}

// withCertificate is a swarm directory with another node certificate.
type withCertificate struct {
	dir  fs.FS
	cert []byte
}

func (w withCertificate) Open(name string) (fs.File, error) {
	file, err := w.dir.Open(name)
	if err != nil || name != nodecert.CertFile {
		return file, err
	}
	return replacedFile{file, bytes.NewReader(w.cert)}, nil
}

type replacedFile struct {
	fs.File
	content *bytes.Reader
}

func (f replacedFile) Read(p []byte) (int, error) { return f.content.Read(p) }
