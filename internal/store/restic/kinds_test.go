package restic

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/errkind"
)

const fullMinIO = "client.PutObject: Storage backend has reached its minimum free drive threshold. Please delete a few objects to proceed."

// The output is that of restic 0.14 and, in JSON, of 0.18.1, with shorter paths. The bucket is in MinIO.
func TestKindsOfExits(t *testing.T) {
	const (
		dir, bucket = "/mnt/store", "s3:http://127.0.0.1:9000/bkt"
		exit        = `{"message_type":"exit_error","code":1,"message":"`
		noSpace     = ": no space left on device"
		where       = "\nIs there a repository at the following location?\n" + bucket
	)
	for _, test := range []struct {
		store, stderr string
		want          errkind.Kind
	}{
		{dir, "Fatal: unable to save snapshot: Write: write /tmp/restic-temp-pack-2839172039" + noSpace, errkind.DiskFull},
		{bucket, exit + `Fatal: unable to save snapshot: failed to save blob from file \"data/f\": Write: write /tmp/restic-temp-pack-3732821089` + noSpace + `"}`, errkind.DiskFull},
		{dir, exit + "Fatal: unable to save snapshot: Copy: write /state/cache/dbe1/data/de/tmp-4184798629" + noSpace + `"}`, errkind.DiskFull},
		{bucket, exit + "Fatal: unable to save snapshot: mkdir /state/cache/3c69/data/60" + noSpace + `"}`, errkind.DiskFull},
		{dir, "Fatal: unable to save snapshot: write /mnt/store/repo/data/a4/a430-tmp-3312967736" + noSpace, errkind.StoreFull},
		{dir, "Save(<data/a67b706ae9>) failed: write /mnt/store/repo/data/a6/a67b-tmp-3167218554" + noSpace + "\n" +
			exit + "Fatal: unable to save snapshot: write /mnt/store/repo/data/a6/a67b-tmp-3167218554" + noSpace + `"}`, errkind.StoreFull},
		{bucket, "Fatal: unable to save snapshot: " + fullMinIO, errkind.StoreFull},
		{bucket, "Fatal: unable to open config file: Stat: The Access Key Id you provided does not exist in our records." + where, errkind.KeysRejected},
		{bucket, "Fatal: unable to open config file: Stat: The request signature we calculated does not match the signature you provided. " +
			"Check your key and signing method." + where, errkind.KeysRejected},
		{bucket, `Fatal: unable to open config file: Stat: Get "http://store.invalid:9000/bkt/?location=": dial tcp: lookup store.invalid on 127.0.0.1:53: ` +
			"read udp 127.0.0.1:35579->127.0.0.1:53: read: connection refused" + where, errkind.NameUnresolved},
		{bucket, `{"message_type":"exit_error","code":12,"message":"Fatal: wrong password or no key found"}`, ""},

		{os.TempDir(), "Fatal: unable to save snapshot: Write: write /tmp/restic-temp-pack-2839172039" + noSpace, errkind.StoreFull},

		// These are made up: a message without "Fatal:", and the targets of a restore.
		{bucket, exit + `unable to save snapshot: client.PutObject: QuotaExceeded"}`, errkind.StoreFull},
		{bucket, "Fatal: mkdir /srv/data" + noSpace, ""},
		{dir, "ignoring error for /a: write /srv/a" + noSpace + "\nFatal: There were 1 errors", ""},
	} {
		r := Repository{Backend: Backend{URL: test.store}, CacheDir: "/state/cache"}
		if got := r.kindOf(fatalMessage(test.stderr), nil); got != test.want {
			t.Errorf("%s: the kind is %q, want %q", test.stderr, got, test.want)
		}
		if text := summarize(test.stderr); strings.ContainsAny(text, `{}\`) {
			t.Errorf("the summary has JSON: %s", text)
		}
	}
}

func TestOnlyALastingLackOfSpaceStopsABackup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var stopped error
		stderr := new(Repository).watchRetries(call{args: []string{"backup"}}, nil, func(err error) { stopped = err })
		retry := func(pack string) {
			fmt.Fprintf(stderr, "Save(<data/%s>) returned error, retrying after 552.330144ms: %s\n", pack, fullMinIO)
		}
		retry("1501ce9daa")
		time.Sleep(time.Hour)
		retry("f85c63e130")
		if stopped != nil {
			t.Fatalf("two short shortages have stopped the backup: %v", stopped)
		}
		time.Sleep(fullStoreTimeout)
		retry("f85c63e130")
		if errkind.Of(stopped) != errkind.StoreFull {
			t.Errorf("the backup ends with %v", stopped)
		}
	})
}
