package backups_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
)

func (k *killRig) stateDir() string { return filepath.Join(k.Node("m1").Dir(), "swarmdr") }

// wantSound checks the state after a killed backup: a healthy manager, no plaintext, and no partial
// snapshot that looks complete.
func (k *killRig) wantSound(url string) {
	k.Helper()
	k.WaitFor("the engine is up and its record gone", func() bool {
		_, err := os.Stat(filepath.Join(k.stateDir(), "engine-down.json"))
		if !errors.Is(err, fs.ErrNotExist) {
			return false
		}
		var q struct{ Reachable int }
		out, _ := k.command([]string{"quorum", "-o", "json"}).Output() // exits with code 1, because a single manager has no margin
		return json.Unmarshal(out, &q) == nil && q.Reachable == 1
	})
	for _, dir := range []string{k.stateDir(), k.StoreDir(), k.server.Dir} {
		k.wantNoPlaintext(dir)
	}
	swarmdr(k.Bucket, 0, "snapshot", "verify", "--all", "-i", k.Identity(), "--store", url)
}

// wantNoPlaintext searches every file.
func (k *killRig) wantNoPlaintext(dir string) {
	k.Helper()
	err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || !d.Type().IsRegular() {
			return err
		}
		data, err := os.ReadFile(path)
		if bytes.Contains(data, []byte(e2e.Canary)) || bytes.Contains(data, []byte("PRIVATE KEY-----")) || bytes.Contains(data, []byte("SWMKEY-")) {
			k.Errorf("plaintext in %s", path)
		}
		return err
	})
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		k.Error(err)
	}
}

// wantAll finds the snapshots that were reported as stored. A killed run may have stored another
// without reporting it.
func (k *killRig) wantAll(url string, names []string) {
	k.Helper()
	out, _ := swarmdr(k.Bucket, 0, "snapshot", "list", "-o", "json", "--store", url)
	for _, name := range names {
		if !strings.Contains(out, `"`+name+`"`) {
			k.Errorf("%s is not in the store", name)
		}
	}
}

// wantClean checks that the last run, which was not killed, has cleaned up the spool, the state
// directory and the bucket.
func (k *killRig) wantClean(url string) {
	k.Helper()
	k.wantNoFiles(filepath.Join(k.stateDir(), "spool"))
	k.wantNoFiles(filepath.Join(k.server.Dir, ".minio.sys", "multipart")) // MinIO does not list uploads by prefix
	out, _ := swarmdr(k.Bucket, 0, "snapshot", "verify", "--all", "-i", k.Identity(), "--store", url)
	k.Logf("in the end:\n%s", out)
}

func (k *killRig) wantNoFiles(dir string) {
	k.Helper()
	err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() {
			k.Errorf("%s was left", path)
		}
		return err
	})
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		k.Error(err)
	}
}
