package volume

import (
	"errors"
	"testing"
)

func TestExplainFullStore(t *testing.T) {
	const (
		data   = "store s: copy volume uploads: restic backup: "
		record = "store s: put volume-index/c/wiki/n/20270104T043343.195Z.txt: "
		quota  = "volume-index/c/quota/n/20270104T043343.195Z.txt"
	)
	for text, want := range map[string]bool{
		data + "Save(<data/63ee2c8279>) returned error, retrying after 9s: client.PutObject: No space left on device.": true,
		data + "unable to save snapshot: client.PutObject: Bucket quota exceeded":                                      true,
		data + "Save(<data/63ee2c8279>) returned error, retrying after 9s: client.PutObject: Access Denied.":           false,

		record + "No space left on device (InsufficientStorage, 507)": true,
		record + "write /store/tmp: disk quota exceeded":              true,
		record + "(QuotaExceeded, 403)":                               true,
		record + "connection refused":                                 false,

		"store s: put " + quota + ": open /store/" + quota + ": permission denied": false,
		"dump the database: write /tmp/dump: no space left on device":              false,
	} {
		j := &job{err: errors.New(text)}
		explainFullStore([]*job{j})
		if got := errors.Is(j.err, ErrStoreFull); got != want {
			t.Errorf("%s: the store counts as full: %v, want %v", text, got, want)
		}
	}
}
