package kit

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/store/file"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// signers makes a key for each name at its first use.
type signers map[string]Author

func (s signers) verifier(t testing.TB, name string) string {
	if _, ok := s[name]; !ok {
		key, _, err := snapshot.GenerateSigner(name)
		require.NoError(t, err)
		s[name] = Author{Cluster: "c1", Key: key}
	}
	verifier, err := snapshot.VerifierOf(s[name].Key)
	require.NoError(t, err)
	return verifier
}

// record makes "a>b", in which a endorses b, or "a!b", in which a revokes b.
func (s signers) record(t testing.TB, text string) *Record {
	kind, i := Endorsement, strings.IndexAny(text, ">!")
	if text[i] == '!' {
		kind = Revocation
	}
	s.verifier(t, text[:i])
	r, err := s[text[:i]].Sign(kind, s.verifier(t, text[i+1:]), nil)
	require.NoError(t, err)
	return r
}

func names(verifiers []string) string {
	var all []string
	for _, v := range verifiers {
		name, _, _ := strings.Cut(v, "+")
		all = append(all, name)
	}
	return strings.Join(slices.Sorted(slices.Values(all)), " ")
}

func TestChain(t *testing.T) {
	for records, want := range map[string]string{
		"":                      "K",
		"b>c a>b K>a":           "K a b c",
		"K>a x>x x>y y>a x>K":   "K a",
		"K>a a>b b>a b>K":       "K a b",
		"K>a a>b b>c K!b":       "K a",
		"K>a a>b b>c K>c K!a":   "K c",
		"K>a K>b K!b a>b K>b":   "K a",
		"K>a K>b a!b x!a K!K":   "K a b",
		"K>a K>b a>c b>c K!a":   "K b c",
		"K!a K>a a>b b>c c>b":   "K",
		"K>a K!a a>later K>new": "K new",
	} {
		s := signers{}
		l := &Ledger{Cluster: "c1", Anchor: s.verifier(t, "K")}
		for text := range strings.FieldsSeq(records) {
			l.Add(s.record(t, text))
		}
		if got := names(l.Trusted()); got != want {
			t.Errorf("%q: trusted are %q, want %q", records, got, want)
		}
	}
}

func TestForgedObjectsAreIgnored(t *testing.T) {
	s, store := signers{}, file.New(t.TempDir())
	anchor := s.verifier(t, "K")
	good, own := s.record(t, "K>a"), s.record(t, "x>x")
	otherCluster, err := Author{Cluster: "c2", Key: s["K"].Key}.Sign(Endorsement, s.verifier(t, "x"), nil)
	require.NoError(t, err)
	replace := func(r *Record, from, to string) []byte {
		return bytes.Replace(r.signed, []byte(from), []byte(to), 1)
	}
	for name, data := range map[string][]byte{
		"good":          good.signed,
		"empty":         nil,
		"cut":           good.signed[:len(good.signed)-10],
		"own":           own.signed,
		"other-subject": replace(good, s.verifier(t, "a"), s.verifier(t, "x")),
		"other-signer":  replace(own, s.verifier(t, "x"), anchor),
		"other-kind":    replace(good, `"kind":"signer"`, `"kind":"revocation"`),
		"other-cluster": otherCluster.signed,
	} {
		require.NoError(t, store.Put(t.Context(), Prefix+"c1/signer."+name, func(w io.Writer) error { _, err := w.Write(data); return err }))
	}
	l, err := Read(t.Context(), store, "c1", anchor)
	require.NoError(t, err)
	if got := names(l.Trusted()); got != "K a" || len(l.Revoked()) > 0 || len(l.Records) != 2 {
		t.Errorf("trusted are %q, revoked %q, from %d records", got, l.Revoked(), len(l.Records))
	}
	if _, err := s["K"].Sign(Endorsement, s.verifier(t, "x")+"\n", nil); err == nil {
		t.Error("a second spelling of a verifier is accepted")
	}
}

func TestRecordFollowsAFastClock(t *testing.T) {
	s := signers{}
	subject := s.verifier(t, "a")
	author := s["a"]
	author.After = time.Now().Add(time.Hour)
	if r, err := author.Sign(Endorsement, subject, nil); err != nil || !r.Time.After(author.After) {
		t.Errorf("record %+v, error %v", r, err)
	}
}

func FuzzParseRecord(f *testing.F) {
	good := signers{}.record(f, "K>a")
	f.Add(good.signed)
	f.Fuzz(func(t *testing.T, data []byte) {
		if r, err := parseRecord(data); err == nil && r.Signer == good.Signer && r.id != good.id {
			t.Error("a changed record has a valid signature")
		}
	})
}

// TestVector reads files written by the first release that had a kit.
func TestVector(t *testing.T) {
	const dir = "../../../testfixtures/kit/"
	read := func(name string) []byte {
		data, err := os.ReadFile(dir + name)
		require.NoError(t, err)
		return data
	}
	k, err := Parse(read("kit.txt"), nil)
	require.NoError(t, err)
	encrypted, err := Parse(read("encrypted-kit.txt"), passphrase(string(read("passphrase.txt"))))
	require.NoError(t, err)
	if !slices.Equal(encrypted.fields(), k.fields()) || k.Stores[0].SecretKey != "not a real#key" {
		t.Error("the kits differ, or have another secret key")
	}
	l, err := Read(t.Context(), file.New(dir+"store"), k.Cluster, k.Verifier())
	require.NoError(t, err)
	if trusted, revoked := names(l.Trusted()), names(l.Revoked()); trusted != "swarmdr-kit swarmdr/m1 swarmdr/m2" || revoked != "swarmdr/m3" {
		t.Errorf("trusted are %q, revoked %q", trusted, revoked)
	}
	ids, err := snapshot.OpenIdentities(bytes.NewReader(k.Identity), nil)
	require.NoError(t, err)
	if key, err := l.Find(UnlockKey)[0].OpenUnlockKey(ids); err != nil || key.Reveal()+"\n" != string(read("unlock.key")) {
		t.Errorf("another unlock key, or the error %v", err)
	}
	if s, err := l.Find(SettingsOf)[0].OpenSettings(ids); err != nil || s.Hostname != "m1" || s.Managers[0].Addr != "192.0.2.1:2377" {
		t.Errorf("settings %+v, error %v", s, err)
	}
}

// lossyStore acknowledges each write, but stores nothing of its contents. No real store does that on request.
type lossyStore struct{ snapshot.Store }

func (s lossyStore) Put(ctx context.Context, name string, _ func(io.Writer) error) error {
	return s.Store.Put(ctx, name, func(io.Writer) error { return nil })
}

func TestPutReadsBack(t *testing.T) {
	s, store := signers{}, file.New(t.TempDir())
	l, err := Read(t.Context(), store, "c1", s.verifier(t, "K"))
	require.NoError(t, err)
	r := s.record(t, "K>a")
	if err := l.Put(t.Context(), lossyStore{store}, r); !errors.Is(err, snapshot.ErrStore) || len(l.Records) > 0 {
		t.Fatalf("a lost write: %v, and the ledger has %d records", err, len(l.Records))
	}
	require.NoError(t, l.Put(t.Context(), store, r))
	l, err = Read(t.Context(), store, "c1", l.Anchor)
	require.NoError(t, err)
	if got := names(l.Trusted()); got != "K a" {
		t.Errorf("after the second attempt, trusted are %q", got)
	}
}
