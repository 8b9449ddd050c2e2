package volumes

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"iter"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/file"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

const password = "the-password"

var (
	pg  = workload.Data{Kind: workload.Volume, Source: "pg"}
	day = time.Date(2025, 11, 21, 0, 0, 0, 0, time.UTC)
)

// manager has a store, a signer and the recipient of an identity.
type manager struct {
	*testing.T
	dir, signer, verifier, identity, key string
}

func newManager(t *testing.T, dir string) *manager {
	m := &manager{T: t, dir: dir}
	identity, recipient, err := snapshot.GenerateIdentity()
	require.NoError(t, err)
	to, err := snapshot.ParseRecipients([]string{recipient})
	require.NoError(t, err)
	m.identity = identity
	m.key, err = EncryptKey(password, to)
	require.NoError(t, err)
	m.signer, m.verifier, err = snapshot.GenerateSigner("m1")
	require.NoError(t, err)
	return m
}

// backup describes a backup of service db on w1 that takes ten minutes.
func (m *manager) backup(started time.Time, method workload.Method, c Contents) *Backup {
	return &Backup{
		Cluster: "c", Service: "db", NodeID: "n1", Hostname: "w1", Started: started, Finished: started.Add(10 * time.Minute),
		Method: method, Repository: RepositoryPath("c", "w1", password), Contents: c, Key: m.key,
	}
}

// put records a backup. Any file with the right hash serves as its restic snapshot.
func (m *manager) put(started time.Time) *Backup {
	id := fmt.Sprintf("%x", sha256.Sum256([]byte(started.String())))
	b := m.backup(started, workload.Live, Contents{Parts: []Part{{Data: pg, Snapshot: id[:8], Path: "/data"}}})
	require.WriteFile(m.T, filepath.Join(m.dir, b.Repository, "snapshots", id), started.String())
	require.NoError(m, Put(m.Context(), file.New(m.dir), b, m.signer))
	return b
}

func (m *manager) index(trusted ...string) *Index {
	x, err := Read(m.Context(), []snapshot.Store{file.New(m.dir)}, "c", trusted)
	require.NoError(m, err)
	return x
}

func wantNewest(t *testing.T, x *Index, by time.Time, want *Backup, warning string) {
	t.Helper()
	got, err := x.Newest(t.Context(), "db", by)
	require.NoError(t, err)
	if want == nil && len(got) > 0 || want != nil && (len(got) != 1 || got[0].Name() != want.Name()) {
		t.Errorf("by %v: got %v, want %v", by, got, want)
	}
	if text := strings.Join(x.Warnings, "\n"); !strings.Contains(text, warning) || warning == "" && text != "" {
		t.Errorf("got the warnings %q, want %q", text, warning)
	}
}

func TestNewestHadFinished(t *testing.T) {
	m := newManager(t, t.TempDir())
	first, second := m.put(day), m.put(day.Add(time.Hour))
	m.put(time.Now().Add(time.Hour)) // by a manager with a wrong clock
	for by, want := range map[time.Time]*Backup{{}: second, second.Finished: second, second.Finished.Add(-time.Second): first, first.Started: nil} {
		wantNewest(t, m.index(), by, want, "")
	}
	for service, want := range map[string]int{"": 3, "db": 3, "d": 0} {
		if all, err := m.index().All(t.Context(), service); err != nil || len(all) != want {
			t.Errorf("service %q has %d backups: %v", service, len(all), err)
		}
	}
	x := m.index()
	require.NoError(t, Delete(t.Context(), second))
	wantNewest(t, x, time.Time{}, first, "")
}

func TestBadRecordHidesNoGoodOne(t *testing.T) {
	m := newManager(t, t.TempDir())
	forger := newManager(t, m.dir)
	good, bad := m.put(day), m.put(day.Add(time.Hour))
	read := func(b *Backup) string {
		data, err := os.ReadFile(filepath.Join(m.dir, b.object()))
		require.NoError(t, err)
		return string(data)
	}
	text := read(bad)
	forged, err := bad.sign(forger.signer)
	require.NoError(t, err)
	for name, c := range map[string][2]string{
		"empty":             {"", errMalformed.Error()},
		"cut in the JSON":   {text[:100], errMalformed.Error()},
		"without signature": {text[:strings.LastIndex(text, "\n\n")+1], errBadSignature.Error()},
		"newer format":      {strings.Replace(text, "backup 1", "backup 4", 1), errMalformed.Error()},
		"other path":        {strings.Replace(text, "/data", "/etc", 1), errBadSignature.Error()},
		"other key":         {strings.Replace(text, m.key, forger.key, 1), errBadSignature.Error()},
		"moved":             {read(good), errOtherBackup.Error()},
		"untrusted":         {string(forged), errUntrusted.Error()},
		"claims our signer": {strings.Replace(string(forged), forger.verifier, m.verifier, 1), errBadSignature.Error()},
	} {
		t.Run(name, func(t *testing.T) {
			require.WriteFile(t, filepath.Join(m.dir, bad.object()), c[0])
			wantNewest(t, m.index(m.verifier), time.Time{}, good, c[1])
		})
	}
}

// faulty is a store whose listing or whose downloads fail.
type faulty struct {
	snapshot.Store
	lists bool
}

func (faulty) Get(context.Context, string) (io.ReadCloser, error) { return nil, io.ErrUnexpectedEOF }

func (f faulty) List(ctx context.Context, prefix string) iter.Seq2[snapshot.Object, error] {
	if f.lists {
		return f.Store.List(ctx, prefix)
	}
	return func(yield func(snapshot.Object, error) bool) { yield(snapshot.Object{}, io.ErrUnexpectedEOF) }
}

func TestFailingStore(t *testing.T) {
	m := newManager(t, t.TempDir())
	b := m.put(day)
	for _, lists := range []bool{false, true} {
		stores := []snapshot.Store{faulty{b.Store, lists}, b.Store}
		x, err := Read(t.Context(), stores, "c", nil)
		require.NoError(t, err)
		wantNewest(t, x, time.Time{}, b, "unexpected EOF")
		if x, err = Read(t.Context(), stores[:1], "c", nil); err == nil {
			_, err = x.Newest(t.Context(), "", time.Time{})
		}
		if !errors.Is(err, snapshot.ErrStore) {
			t.Errorf("the only store fails: %v", err)
		}
	}
}

func TestPutNeedsTheResticSnapshot(t *testing.T) {
	m := newManager(t, t.TempDir())
	b := m.put(day)
	id := b.SnapshotIDs()[0]
	if len(id) != 64 {
		t.Errorf("the record has the short ID %s", id)
	}
	refused := func(id string) {
		other := m.backup(day.Add(time.Hour), workload.Live, Contents{Parts: []Part{{Data: pg, Snapshot: id}}})
		if err := Put(t.Context(), b.Store, other, m.signer); !errors.Is(err, ErrNotStored) {
			t.Errorf("snapshot %q: %v", id, err)
		}
	}
	refused("")
	refused("00000000")
	require.WriteFile(t, filepath.Join(m.dir, b.Repository, "snapshots", id), "replaced")
	refused(id)
	wantNewest(t, m.index(), time.Time{}, b, "")
}

func identities(t *testing.T, text string) *snapshot.Identities {
	with, err := snapshot.OpenIdentities(strings.NewReader(text), nil)
	require.NoError(t, err)
	return with
}

func TestPasswordAfterAChangeOfRecipients(t *testing.T) {
	before := newManager(t, t.TempDir())
	after, old := newManager(t, before.dir), before.put(day)
	if _, err := after.index().Password(t.Context(), old, identities(t, after.identity)); !errors.Is(err, snapshot.ErrNoIdentity) {
		t.Errorf("before the next backup: %v", err)
	}
	after.put(day.Add(time.Hour))
	for _, m := range []*manager{before, after} {
		if got, err := m.index().Password(t.Context(), old, identities(t, m.identity)); got != password {
			t.Errorf("the password is wrong: %v", err)
		}
	}
}

// Stores keep such records, so the fixture must never change.
func TestStoredRecordStaysReadable(t *testing.T) {
	const dir = "../../../testfixtures/volumes/"
	text, err := os.ReadFile(dir + "record.txt")
	require.NoError(t, err)
	identity, err := os.ReadFile(dir + "identity.txt")
	require.NoError(t, err)
	m := &manager{T: t, dir: t.TempDir()}
	require.WriteFile(t, filepath.Join(m.dir, "volume-index/c/db/n1/20251121T000000.000Z.txt"), string(text))
	all, err := m.index().All(t.Context(), "db")
	if err != nil || len(all) != 1 {
		t.Fatalf("got %v, %v", all, err)
	}
	b := all[0]
	got, err := m.index().Password(t.Context(), b, identities(t, string(identity)))
	require.NoError(t, err)
	if b.Repository != RepositoryPath("c", "w1", got) || b.Method != workload.Live || !b.Covers(pg) || b.Parts[0].Path != "/data" ||
		len(b.SnapshotIDs()[0]) != 64 || b.Finished.Sub(b.Started) != 10*time.Minute || bytes.Contains(text, []byte(got)) {
		t.Errorf("read as %+v", *b)
	}
}

func TestIsRepositoryOf(t *testing.T) {
	for _, host := range []string{"w1", "..", "w1/../w2"} {
		own := RepositoryPath("c", host, password)
		if parts := strings.Split(own, "/"); !IsRepositoryOf(own, "c", host) || len(parts) != 4 || slices.Contains(parts, "..") {
			t.Errorf("host %s has the repository %s", host, own)
		}
		for _, other := range []string{RepositoryPath("c", host+"0", password), RepositoryPath("d", host, password), own + "/../../w2/ab", HostPrefix("c", host)} {
			if IsRepositoryOf(other, "c", host) {
				t.Errorf("host %s may use %s", host, other)
			}
		}
	}
}
