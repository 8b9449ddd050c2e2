package file_test

import (
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/store/file"
	"github.com/swarmdr/swarmdr/internal/sys/durable"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// mountWithFixedModes imitates a mount with uid=1000, as a process without CAP_FOWNER sees it.
func mountWithFixedModes(t *testing.T, kind string) string {
	t.Helper()
	tier.NeedRoot(t)
	tier.NeedCommands(t, "bindfs")
	dir := t.TempDir()
	bindfs := exec.Command("bindfs", "--force-user=1000", "--perms=0777", "--chmod-deny", "-o", "subtype="+kind, t.TempDir(), dir)
	if out, err := bindfs.CombinedOutput(); err != nil {
		tier.Missing(t, "FUSE: "+string(out))
	}
	t.Cleanup(func() { unix.Unmount(dir, unix.MNT_DETACH) })
	return dir
}

func TestMountThatRefusesChmod(t *testing.T) {
	dir := mountWithFixedModes(t, "cifs")
	if r := remembered(dir+"/store", t.TempDir()).Check(t.Context()); r.Failed() {
		t.Errorf("%+v", r)
	}
	if err := durable.CreateSecret(dir+"/key", nil); !errors.Is(err, fs.ErrPermission) {
		t.Errorf("a secret whose mode cannot be set: %v", err)
	}
}

func TestModeHint(t *testing.T) {
	for dir, want := range map[string]string{
		mount(t, "mode=777"):             "chmod go-w",
		mountWithFixedModes(t, "cifs"):   "dir_mode=",
		mountWithFixedModes(t, "exfat"):  "dmask=",
		mountWithFixedModes(t, "rclone"): "mount options",
	} {
		r := file.New(dir).Check(t.Context())
		if !slices.ContainsFunc(r, func(a snapshot.Answer) bool { return strings.Contains(a.Do, want) }) {
			t.Errorf("no hint has %q: %+v", want, r)
		}
	}
}

func TestRecycleBinHasNoObjects(t *testing.T) {
	for _, bin := range []string{"#recycle", ".recycle", "lost+found"} {
		dir := t.TempDir()
		s := remembered(dir, t.TempDir())
		require.NoError(t, put(t, s, "c/n/1"))
		require.NoError(t, os.Mkdir(dir+"/"+bin, 0o700))
		require.NoError(t, os.Rename(dir+"/c", dir+"/"+bin+"/c"))
		for o, err := range s.List(t.Context(), "") {
			t.Errorf("listed %v, %v", o, err)
		}
		if err := s.Delete(t.Context(), bin+"/c/n/1"); err == nil {
			t.Errorf("deleted a file in %s", bin)
		}
		require.NoError(t, os.Remove(dir+"/"+s.MountMarker()))
		if _, err := s.Get(t.Context(), "c/n/1"); !errors.Is(err, file.ErrMissing) {
			t.Errorf("a store with nothing but %s: %v", bin, err)
		}
	}
}
