package setup

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/sys/mounts"
)

var hostWithShares = mounts.Parse(`1 0 8:1 / / rw - ext4 /dev/sda1 rw
2 1 8:2 / /stores/disk rw - ext4 /dev/sda2 rw
3 1 0:3 / /stores/my\040nas rw - nfs4 nas:/a rw
4 1 0:4 / /stores/idle rw - autofs systemd-1 rw
5 1 0:5 / /stores/map rw - autofs /etc/auto.map rw
6 5 0:6 / /stores/map/nas rw - nfs nas:/b rw
7 1 0:7 / /nas rw - cifs //nas/c rw
`)

func TestDropInNamesNoShare(t *testing.T) {
	link := filepath.Join(t.TempDir(), "link")
	require.NoError(t, os.Symlink("/stores/idle", link))
	const parent = `ReadWritePaths="-/stores";`
	for dir, want := range map[string]string{
		"/stores/disk/swarm":     `ReadWritePaths="-/stores/disk/swarm";`,
		"/stores/my%20nas/swarm": parent,
		"/stores/idle":           parent,
		"/stores/map/nas/swarm":  parent,
		link + "/swarm":          parent,
		"/nas/swarm":             "# A store's share is mounted directly below /.;ProtectSystem=full;ReadOnlyPaths=/run;ReadOnlyPaths=/var;",
	} {
		cfg := config.Config{Stores: []config.Store{{URL: "s3://bucket/nas"}, {URL: "file://" + dir}}}
		if got := strings.ReplaceAll(writableLines(cfg, hostWithShares), "\n", ";"); got != want {
			t.Errorf("%s: got %s, want %s", dir, got, want)
		}
	}
}

func TestDropInThatNamesAShareIsReported(t *testing.T) {
	cfg := config.Config{Stores: []config.Store{{URL: "file:///stores/disk/swarm"}, {URL: "file:///stores/my%20nas/swarm"}}}
	for _, c := range []struct{ file, text, want string }{
		{"setup.conf", writableLines(cfg, hostWithShares), ""},
		{"setup.conf", `ReadWritePaths="-/stores/my nas/swarm"`, "setup.conf. Run `swarmdr setup`"},
		{"own.conf", `ReadWritePaths = /stores/disk "/stores/my nas"`, "own.conf. Remove the path"},
		{"own.conf", `# ReadWritePaths="/stores/my nas"`, ""},
	} {
		s := systemd{root: t.TempDir()}
		dir := filepath.Join(s.root, filepath.Dir(dropInPath))
		require.NoError(t, os.MkdirAll(dir, 0o700))
		require.NoError(t, os.WriteFile(filepath.Join(dir, c.file), []byte(dropInHead+c.text), 0o600))
		got := ""
		s.warnOfShares(&cfg, hostWithShares, func(field, text string) { got += field + ": " + text })
		if (got == "") != (c.want == "") || !strings.Contains(got, c.want) || strings.Contains(got, "stores[0]") {
			t.Errorf("%s: got %q, want %q", c.text, got, c.want)
		}
	}
}
