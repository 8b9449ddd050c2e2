package node

import (
	"encoding/json"
	"errors"
	"fmt"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/sys/errkind"
)

func TestKindSurvivesTheProtocol(t *testing.T) {
	const words = "restic backup: client.PutObject: Bucket quota exceeded"
	for _, want := range []errkind.Kind{"", errkind.KeysRejected} {
		data, err := json.Marshal(Result{HasKinds: true, Failure: newFailure(fmt.Errorf("%w: %w", ErrUnreadable, want.New(words)))})
		require.NoError(t, err)
		if _, err := ParseResult(data); errkind.Of(err) != want || !errors.Is(err, ErrUnreadable) {
			t.Errorf("%s has the kind %q, want %q and its code", data, errkind.Of(err), want)
		}
	}
}

func TestKindsOfAnEarlierNode(t *testing.T) {
	const (
		data   = "store s: copy volume uploads: restic backup: "
		record = "store s: put volume-index/c/wiki/n/20270104T043343.195Z.txt: "
		quota  = "volume-index/c/quota/n/20270104T043343.195Z.txt"
	)
	for text, want := range map[string]errkind.Kind{
		data + "Save(<data/63ee2c8279>) returned error, retrying after 9s: client.PutObject: No space left on device.":    errkind.StoreFull,
		data + "unable to save snapshot: client.PutObject: Bucket quota exceeded":                                         errkind.StoreFull,
		data + "Save(<data/63ee2c8279>) returned error, retrying after 9s: client.PutObject: Access Denied.":              errkind.UploadFailed,
		data + "unable to save snapshot: Write: write /tmp/restic-temp-pack-2839172039: no space left on device":          errkind.DiskFull,
		data + "unable to save snapshot: mkdir /var/lib/swarmdr/state/restic-cache/3c69/data/60: no space left on device": errkind.DiskFull,

		record + "No space left on device (InsufficientStorage, 507)": errkind.StoreFull,
		record + "write /store/tmp: disk quota exceeded":              errkind.StoreFull,
		record + "(QuotaExceeded, 403)":                               errkind.StoreFull,
		record + "connection refused":                                 "",

		"store s: put " + quota + ": open /store/" + quota + ": permission denied": "",
		"dump the database: write /tmp/dump: no space left on device":              "",
	} {
		r, err := ParseResult(fmt.Appendf(nil, `{"error": %q, "problems": [%[1]q]}`, text))
		if errkind.Of(err) != want || r.ProblemKinds[text] != want {
			t.Errorf("%s: the kinds are %q and %q, want %q", text, errkind.Of(err), r.ProblemKinds[text], want)
		}
	}
	if _, err := ParseResult([]byte(`{"error": "unknown operation \"stage\": install the same version of swarmdr on both hosts"}`)); !errors.Is(err, ErrUnknownOp) {
		t.Errorf("%v is no ErrUnknownOp", err)
	}
}
