package bench

import (
	"bufio"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/labtest"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// BenchmarkVolume pairs `volume backup` and `volume restore` of 1 GB with bare restic on the same
// files. Each backup creates its repository in a directory, and each restore fills an empty volume.
// Both restores read the same repository, because restic calibrates the cost of each key separately.
func BenchmarkVolume(b *testing.B) {
	v := newVolumeBench(b)
	var bareBackup, backup, bareRestore, bareSync, restore cost
	var inPlace time.Duration
	for b.Loop() {
		v.sh(`rm -rf bare cache store/volume-* "$state"/restic-cache; sync`)
		v.timed(&bareBackup, `restic init -q && restic backup -q "$data"`)
		v.sh(`sync`)
		v.timed(&backup, `swarmdr volume backup`)

		v.sh(`find "$data" -mindepth 1 -delete; sync`)
		v.timed(&bareRestore, `restic restore -q latest --target restored --repo store/volume-data/*/*/* --password-file "$state"/volume.key`)
		v.timed(&bareSync, `sync -f restored`)
		v.sh(`rm -r restored; sync`)
		var plan struct{ Token string }
		const command = "swarmdr volume restore files --identity identity.txt"
		require.NoError(b, json.Unmarshal(v.sh(command+` -o json 2>/dev/null || test $? = 3`), &plan))
		placed, ok := v.timed(&restore, command+" --confirm "+plan.Token)["starting and releasing the service"]
		if !ok {
			b.Fatal("the restore has not reported that the data is in place")
		}
		inPlace += placed
		v.sh(`cksum "$data"/* | cmp - sums`)
	}
	for unit, c := range map[string]cost{
		"restic-backup-s": bareBackup, "backup-s": backup, "restic-restore-s": bareRestore, "restic-sync-s": bareSync, "restore-s": restore,
	} {
		b.ReportMetric(c.wall.Seconds()/float64(b.N), unit)
	}
	bareBackup.report(b, backup, "backup-of-restic")
	bareRestore.report(b, restore, "restore-of-restic")
	b.ReportMetric(inPlace.Seconds()/bareRestore.wall.Seconds(), "in-place-of-restic")
	b.ReportMetric(inPlace.Seconds()/float64(b.N), "in-place-s")
}

// volumeBench is a manager that runs the service files, whose volume has 500 random files of 2 MB.
type volumeBench struct {
	*testing.B
	node      *lab.Node
	dir, data string
}

func newVolumeBench(b *testing.B) *volumeBench {
	v := &volumeBench{B: b, node: labtest.Up(b, lab.Options{Managers: 1}).Nodes()[0], dir: b.TempDir()}
	v.data = filepath.Join(v.node.DataRoot(), "volumes/files/_data")
	identity, recipient, err := snapshot.GenerateIdentity()
	require.NoError(b, err)
	require.NoError(b, os.WriteFile(filepath.Join(v.dir, "identity.txt"), []byte(identity+"\n"), 0o600))
	v.sh(`mkdir store && printf 'stores:\n  - url: file://%s/store\nrecipients: [` + recipient + `]\n' "$PWD" >> "$SWARMDR_CONFIG"`)
	v.sh(`docker service create --quiet --no-resolve-image --name files --label swarmdr.backup=true --mount src=files,dst=/data ` + lab.TaskImage)
	content := make([]byte, 2e6)
	for i := range 500 {
		rand.Read(content)
		require.NoError(b, os.WriteFile(filepath.Join(v.data, fmt.Sprint(i)), content, 0o600))
	}
	v.sh(`cksum "$data"/* > sums`)
	return v
}

func (v *volumeBench) command(script string) *lab.Cmd {
	c := v.node.Command(v.Context(), "bash", "-ec", `cd "$0"; `+script, v.dir)
	c.Env = append(c.Env, "data="+v.data, "state="+filepath.Join(v.node.Dir(), "swarmdr"), "RESTIC_REPOSITORY=bare", "RESTIC_CACHE_DIR=cache", "RESTIC_PASSWORD=bench")
	return c
}

func (v *volumeBench) sh(script string) []byte {
	v.Helper()
	c := v.command(script)
	c.Stderr = os.Stderr
	out, err := c.Output()
	require.NoError(v.B, err)
	return out
}

// timed adds the cost of a script to c, and returns when it has printed each step.
func (v *volumeBench) timed(c *cost, script string) map[string]time.Duration {
	cmd, steps, table := v.command(script), map[string]time.Duration{}, ""
	progress, err := cmd.StderrPipe()
	require.NoError(v.B, err)
	begin := time.Now()
	c.addChildren(func() {
		require.NoError(v.B, cmd.Start())
		for lines := bufio.NewScanner(progress); lines.Scan(); {
			_, step, _ := strings.Cut(lines.Text(), ": ")
			steps[step] = time.Since(begin)
			table += fmt.Sprintf("%.2f s %s; ", steps[step].Seconds(), step)
		}
		err = cmd.Wait()
	})
	v.Logf("%s: %s%.2f s exit", script, table, time.Since(begin).Seconds())
	require.NoError(v.B, err)
	return steps
}

// BenchmarkPause reports how long a task is paused for a backup of 1 GB, from dockerd's own events. Each
// file system is on a loop device, and is paired with a bare `cp --archive` of the same files there.
func BenchmarkPause(b *testing.B) {
	v := newVolumeBench(b)
	for _, kind := range []string{"ext4", "xfs"} {
		v.sh(`truncate -s 4G ` + kind + `.img && mkfs -t ` + kind + ` -q ` + kind + `.img && mkdir ` + kind)
		disk := filepath.Join(v.dir, kind)
		require.NoError(b, exec.Command("mount", "-o", "loop", disk+".img", disk).Run())
		b.Cleanup(func() { require.NoError(b, exec.Command("umount", "--lazy", disk).Run()) })
		v.sh(`cp -a "$data" ` + kind + `/app && docker service create --quiet --no-resolve-image --name ` + kind +
			` --label swarmdr.backup.pause=true --mount type=bind,src=$PWD/` + kind + `/app,dst=/data ` + lab.TaskImage)
	}
	v.sh(`echo "volumes: {bind_paths: [$PWD]}" >>"$SWARMDR_CONFIG"`)
	paused, copied := map[string]time.Duration{}, map[string]time.Duration{}
	for b.Loop() {
		for _, kind := range []string{"ext4", "xfs"} {
			v.sh(`sync`)
			begin := time.Now()
			v.sh(`cp --archive --reflink=auto ` + kind + `/app ` + kind + `/bare`)
			copied[kind] += time.Since(begin)
			var pause, unpause int64
			_, err := fmt.Sscan(string(v.sh(`rm -r `+kind+`/bare; sync; since=$(date +%s.%N); swarmdr volume backup `+kind+` >&2
				docker events --since $since --until $(date +%s.%N) --filter event=pause --filter event=unpause --format '{{.TimeNano}}'`)), &pause, &unpause)
			require.NoError(b, err)
			paused[kind] += time.Duration(unpause - pause)
		}
	}
	for kind := range paused {
		b.ReportMetric(paused[kind].Seconds()/float64(b.N), kind+"-pause-s")
		b.ReportMetric(copied[kind].Seconds()/float64(b.N), kind+"-cp-s")
	}
}
