package cli

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/standing"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/scenario"
	"github.com/swarmdr/swarmdr/internal/ops/volume"
	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/rules/replacement"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
)

func leftoverPath(path string) node.Leftover {
	return node.Leftover{Data: workload.Data{Kind: workload.Bind, Source: path}, Path: path, IsMovable: true, CurrentOn: "n1"}
}

func leftoverVolume(dataRoot, name string) node.Leftover {
	return node.Leftover{Data: workload.Data{Kind: workload.Volume, Source: name}, Path: dataRoot + "/volumes/" + name + "/_data", DataRoot: dataRoot, IsMovable: true, CurrentOn: "n1"}
}

func reportOf(v *replacement.Verdict, found volume.Leftovers) *replacedReport {
	known := standing.Known{Verdict: v, Listing: &replacement.Listing{Labels: map[string]string{"disk": "fast ssd"}}}
	return newReplacedReport(known, found, []string{"ssh"})
}

func TestReplacedScreen(t *testing.T) {
	lost := time.Date(2026, 11, 20, 3, 0, 0, 0, time.UTC)
	v := &replacement.Verdict{NodeID: "k3v9x2m7q1w8e5r4t6y0u2i3o", Hostname: "m1", By: "n1", Timeline: "4f2a9c1e", Recovered: lost.Add(time.Hour), Running: []string{}}
	db := leftoverVolume("/var/lib/docker", "shop_db")
	db.Services = []string{"shop_db"}
	db.LastWrite = lost
	db.LastBackup = lost.Add(-14 * time.Minute)
	r := reportOf(v, volume.Leftovers{Data: []node.Leftover{leftoverPath("/srv/uploads"), db}})
	scenario.Golden(t, "testdata/screens/status-replaced.txt", r.text(terminal.Screen{Columns: 100}))

	v.Recovered = time.Time{}
	v.IsRemoved = true
	v.Constraints = map[string][]string{"shop_db": {"node.id == " + v.NodeID}}
	db.CurrentOn = ""
	r = reportOf(v, volume.Leftovers{Data: []node.Leftover{db}})
	scenario.Golden(t, "testdata/screens/status-removed.txt", r.text(terminal.Screen{Columns: 100}))
}

func TestReplacedWarnings(t *testing.T) {
	share := node.Leftover{Data: workload.Data{Kind: workload.Bind, Source: "/mnt/nfs"}, IsShared: true, HasWriter: true}
	fixed := leftoverPath("/etc/nginx")
	fixed.IsMovable = false
	r := reportOf(&replacement.Verdict{IsWorker: true}, volume.Leftovers{Data: []node.Leftover{share, fixed}, StoreError: "denied"})
	text := r.text(terminal.Screen{})
	for _, want := range []string{"recover worker", "join-token worker", "may use too: path /mnt/nfs", "incomplete: denied", "not safe to rename: path /etc/nginx"} {
		if !strings.Contains(text, want) {
			t.Errorf("no %q in\n%s", want, text)
		}
	}
	for _, unwanted := range []string{" mv ", "./mnt/nfs", " none "} {
		if strings.Contains(text, unwanted) {
			t.Errorf("%q in\n%s", unwanted, text)
		}
	}
}

// Shell functions replace the programs, so that this test needs no root. TestRunbook and TestLosses use the real ones.
const replacedHostFunctions = `
docker() {
	case "$1 $2" in
	"info ") cat state;;
	"swarm leave") echo leave >>calls; echo 'Swarm: inactive' >state;;
	"swarm join") echo join >>calls; printf 'Swarm: active\n NodeID: new\n' >state;;
	"volume rm") echo rm >>calls; rm -r "volumes/$3";;
	esac
}
ssh() { eval "$2"; }
sudo() { if [ "$1" = mktemp ]; then mktemp -d copy.XXXX; else "$@"; fi; }
df() { echo 2000; }
swarmdr() { :; }
systemctl() { :; }
`

func runOnReplacedHost(t *testing.T, dir string, lines []string) {
	t.Helper()
	for _, line := range lines {
		cmd := exec.CommandContext(t.Context(), "sh", "-c", replacedHostFunctions+line)
		cmd.Dir = dir
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%s: %v: %s", line, err, out)
		}
	}
}

func TestReplacedCommandsCanBeRepeated(t *testing.T) {
	for _, state := range []string{"Swarm: locked", "Swarm: pending\n NodeID: abc", "Swarm: error\n NodeID: "} {
		dir := t.TempDir()
		odd := dir + `/it's $a \n*`
		data := []node.Leftover{leftoverPath(odd + "/inner"), leftoverPath(odd), leftoverVolume(dir, "db")}
		for _, l := range data {
			require.NoError(t, os.MkdirAll(l.Path, 0o700))
			require.NoError(t, os.WriteFile(l.Path+"/row", nil, 0o600))
		}
		require.NoError(t, os.WriteFile(dir+"/state", []byte(state+"\n"), 0o600))
		c := reportOf(&replacement.Verdict{NodeID: "abc"}, volume.Leftovers{Data: data}).Commands
		runOnReplacedHost(t, dir, slices.Concat(c.Copy, c.Copy, c.Retire, c.Retire, c.Rejoin, c.Rejoin))
		calls, _ := os.ReadFile(dir + "/calls")
		copies, _ := filepath.Glob(dir + "/copy.*")
		if string(calls) != "leave\nrm\njoin\n" || len(copies) != 2 {
			t.Fatalf("%s: calls %q, copies %q", state, calls, copies)
		}
		for _, path := range []string{odd + ".old-abc/inner", dir + "/db.old-abc", copies[0] + odd + "/inner", copies[1] + data[2].Path} {
			_, err := os.Stat(path + "/row")
			require.NoError(t, err)
		}
	}
}

func TestReplacedVolumeAfterAnInterruptedRejoin(t *testing.T) {
	dir := t.TempDir()
	db := leftoverVolume(dir, "db")
	require.NoError(t, os.MkdirAll(db.Path, 0o700))
	require.NoError(t, os.Rename(db.Path, dir+"/db.old-abc"))
	r := reportOf(&replacement.Verdict{NodeID: "abc"}, volume.Leftovers{Data: []node.Leftover{db}})

	runOnReplacedHost(t, dir, r.renameCommands())
	if _, err := os.Stat(filepath.Dir(db.Path)); err == nil {
		t.Fatal("the volume without a data directory was not removed")
	}

	require.NoError(t, os.MkdirAll(db.Path, 0o700))
	runOnReplacedHost(t, dir, r.renameCommands())
	if _, err := os.Stat(db.Path); err != nil {
		t.Fatalf("the new volume of the same name was changed: %v", err)
	}
}

func TestRejoinLeavesWhatIsNotKnownToBeStale(t *testing.T) {
	only := leftoverPath("/srv/app/media")
	only.CurrentOn = ""
	r := reportOf(&replacement.Verdict{Recovered: time.Now()}, volume.Leftovers{Data: []node.Leftover{leftoverPath("/srv/app"), only}})
	if lines := r.renameCommands(); len(lines) > 0 || !strings.Contains(r.text(terminal.Screen{}), "only copy: path /srv/app/media") {
		t.Errorf("the screen is\n%s", r.text(terminal.Screen{}))
	}
}

func TestCopyChecksBeforeItLeaves(t *testing.T) {
	dir := t.TempDir()
	media := leftoverPath(dir + "/app/[media]")
	media.IsExcluded = true
	require.WriteFile(t, media.Path+"/film", "")
	require.WriteFile(t, dir+"/app/row", "")
	require.WriteFile(t, dir+"/state", "Swarm: locked\n")
	r := reportOf(&replacement.Verdict{NodeID: "abc"}, volume.Leftovers{Data: []node.Leftover{leftoverPath(dir + "/app"), media}})
	pasted := strings.Join(stopAtError(r.Commands.Copy), "\n")

	for _, fault := range []string{"ssh() { return 255; }", "sudo() { return 1; }", "df() { echo 1000; }"} {
		runOnReplacedHost(t, dir, []string{fault + "\n" + pasted + "\ntest $? != 0 && ! test -e calls && ! ls -d copy.*"})
	}
	runOnReplacedHost(t, dir, []string{pasted, "grep leave calls", `test "$(find copy.* -type f -printf %f)" = row`})
}
