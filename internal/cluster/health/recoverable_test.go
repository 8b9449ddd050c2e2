package health

import (
	"cmp"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/dev/test/fixture"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/pkg/delta"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// storeRig is a recorded manager with a store. The snapshots are manifests without a real
// archive, because nothing here decrypts one.
type storeRig struct {
	t    *testing.T
	host *host.Host
	dir  string
	own  snapshot.Manifest // as a backup would write it
}

func newStoreRig(t *testing.T) *storeRig {
	root := fixture.Dir(t, fixture.Autolock)
	cfg := config.Config{StateDir: t.TempDir(), UnlockKeyFile: filepath.Join(root, "unlock.key"), Stores: []config.Store{{URL: "file://" + t.TempDir()}}}
	r := &storeRig{t: t, host: host.New(cfg, host.Options{}), dir: filepath.Join(root, "swarm")}
	t.Cleanup(r.host.Close)
	key, err := r.host.UnlockKey(t.Context())
	require.NoError(t, err)
	dir, err := snapshot.VerifyLiveDir(r.dir, key)
	require.NoError(t, err)
	digest := strings.Repeat("0a", 32)
	r.own = snapshot.Manifest{
		Format: snapshot.FormatVersion, Mode: snapshot.Cold, Contents: dir.Contents,
		Files: []snapshot.File{{Path: "x", SHA256: digest}}, SealedSize: 1, SealedSHA256: digest,
	}
	require.NoError(t, new(delta.History).Identify(t.Context(), dir, &r.own))
	return r
}

// put stores a snapshot of the manager's log, with changes.
func (r *storeRig) put(age time.Duration, change func(*snapshot.Manifest)) string {
	m := r.own
	m.Name, m.Committed = snapshot.NewName(m.Contents.ClusterID, m.Contents.NodeID, time.Now().Add(-age)), new(*m.Committed)
	m.Created = m.Name.Time()
	if change != nil {
		change(&m)
	}
	signer, err := r.host.Signer()
	require.NoError(r.t, err)
	signed, err := snapshot.SignManifest(&m, signer)
	require.NoError(r.t, err)
	store, err := r.host.Store()
	require.NoError(r.t, err)
	for name, data := range map[string][]byte{m.Name.Manifest(): signed, m.Name.Archive(): {0}} {
		require.NoError(r.t, store.Put(r.t.Context(), name, func(w io.Writer) error { _, err := w.Write(data); return err }))
	}
	return string(m.Name)
}

// want checks the findings about the store, each as "CODE STATUS", and which snapshot counts as the
// newest.
func (r *storeRig) want(shipper *Shipping, newest string, findings ...string) (report *Report, text string) {
	r.t.Helper()
	report = &Report{Local: Local{ClusterID: r.own.Contents.ClusterID, Shipping: shipper}}
	require.NoError(r.t, report.AddSnapshots(r.t.Context(), r.host, r.dir))
	var got []string
	for _, f := range quorum.Judge(quorum.View{At: time.Now(), Stores: report.currentStores()}).Findings[1:] { // after quorum-unknown
		got, text = append(got, f.Code+" "+f.Status.String()), text+f.Text+"\n"
	}
	if counts := append(slices.Clone(report.Snapshots), Snapshot{})[0].Name; counts != newest || !slices.Equal(got, findings) {
		r.t.Errorf("%q counts, want %q; found %q, want %q:\n%s", counts, newest, got, findings, text)
	}
	return report, text
}

// otherLog changes a manifest to describe a longer log that was last written at the given time.
func otherLog(written time.Time, timeline *snapshot.Timeline) func(*snapshot.Manifest) {
	return func(m *snapshot.Manifest) {
		m.Contents.Index += 100
		m.Contents.Commit, m.Timeline = m.Contents.Index, timeline
		m.Committed = &snapshot.Committed{Index: m.Contents.Index, Term: m.Contents.Term, SHA256: m.SealedSHA256, Written: written}
	}
}

func TestEmptiedLogNamesTheGoodSnapshot(t *testing.T) {
	r := newStoreRig(t)
	before := r.own.Committed.Written.Add(-24 * time.Hour)
	good := r.put(time.Hour, otherLog(before, nil))
	report, text := r.want(nil, "", "log-backwards critical")
	if !strings.Contains(text, good) || !strings.Contains(text, "empty swarm") || !report.HasOtherTimeline() {
		t.Errorf("want %s in: %s", good, text)
	}
	empty := r.put(0, func(m *snapshot.Manifest) {
		m.Timeline = &snapshot.Timeline{ID: "aaaaaaaa", Parent: "initial", Cause: delta.CauseEmptyLog, Started: before.Add(time.Hour), Follows: time.Time{}.Add(time.Millisecond)}
	})
	if _, text = r.want(nil, empty, "log-backwards critical"); !strings.Contains(text, good) {
		t.Errorf("after the next backup, want %s in: %s", good, text)
	}
}

func TestRehearsalIsNoBackup(t *testing.T) {
	r := newStoreRig(t)
	own := r.put(time.Hour, nil)
	r.want(nil, own)
	now := time.Now()
	r.put(0, otherLog(now, &snapshot.Timeline{ID: "bbbbbbbb", Parent: "initial", Recovery: "bbbbbbbb", Started: now, Follows: now}))
	if _, text := r.want(nil, own, "timeline-conflict critical"); !strings.Contains(text, "as timeline bbbbbbbb") || !strings.Contains(text, "--timeline initial ") {
		t.Errorf("want both timelines in: %s", text)
	}
}

func TestOutdatedSnapshot(t *testing.T) {
	r := newStoreRig(t)
	r.want(nil, r.put(time.Hour, func(m *snapshot.Manifest) { m.Contents.KeyFingerprint = "0123" }), "snapshot-outdated warning")
	newest := r.put(time.Minute, nil)
	r.want(nil, newest)
	r.host.Config.Recipients = []string{"age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p"}
	r.want(nil, newest, "snapshot-outdated warning")
	r.want(nil, r.put(0, func(m *snapshot.Manifest) { m.Recipients = r.host.Config.Recipients }))
}

func TestShippingIsComparedWithTheStore(t *testing.T) {
	r := newStoreRig(t)
	r.host.Config.Shipping.Every = config.Duration(time.Second)
	last := r.own.Contents.Index
	shipper := &Shipping{Every: time.Second, Stores: []ShippingStore{{URL: r.host.Config.Stores[0].URL, Index: last}}}
	wantShipped := func(report *Report, want bool) {
		t.Helper()
		if text := cmp.Or(report.WorstShipping(), &quorum.Shipping{Error: "off"}).Sentence(); (text == "recoverable up to the last write") != want {
			t.Errorf("shipping is described as: %s", text)
		}
	}
	report, _ := r.want(shipper, "", "shipping-unverified warning")
	wantShipped(report, false)

	behind := r.put(time.Hour, func(m *snapshot.Manifest) {
		m.Contents.Index, m.Contents.Commit, m.Committed = last-10, last-10, nil
	})
	r.want(shipper, behind, "shipping-unverified warning")
	report, _ = r.want(nil, behind, "shipping-late critical")
	wantShipped(report, false)

	// An agent's listing is older than the report of its shipper.
	report.Local.Shipping, report.storesAreFresh = shipper, false
	wantShipped(report, true)
	audited := &Shipping{Stores: []ShippingStore{{Unshipped: time.Millisecond, Error: "denied", Unverified: true}}}
	report.Quorum.Managers = []Member{{Local: &Local{Shipping: audited}}}
	wantShipped(report, false)

	report, _ = r.want(nil, r.put(0, nil))
	wantShipped(report, true)
}
