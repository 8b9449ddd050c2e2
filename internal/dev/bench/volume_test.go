package bench

import (
	"bufio"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/labtest"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/s3test"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// BenchmarkVolume pairs `volume backup` and `volume restore` of 1 GB with bare restic on the same
// files. Each backup creates its repository in a directory, and each restore fills an empty volume.
// Both restores read the same repository, because restic calibrates the cost of each key separately.
func BenchmarkVolume(b *testing.B) {
	v := newVolumeBench(b)
	v.writeLargeFiles()
	var bareBackup, backup cost
	var restores restoreCosts
	for b.Loop() {
		v.sh(`rm -rf bare cache store/volume-* "$state"/restic-cache; sync`)
		v.timed(&bareBackup, `restic init -q && restic backup -q "$data"`)
		v.sh(`sync`)
		v.timed(&backup, `swarmdr volume backup`)
		v.restore(&restores, `--repo store/volume-data/*/*/*`)
	}
	b.ReportMetric(bareBackup.wall.Seconds()/float64(b.N), "restic-backup-s")
	b.ReportMetric(backup.wall.Seconds()/float64(b.N), "backup-s")
	bareBackup.report(b, backup, "backup-of-restic")
	restores.report(b)
}

// BenchmarkRestoreDirectories restores 10,000 directories with one small file each, from a MinIO whose
// answers are delayed by 30 ms. Both restores begin with an empty cache.
func BenchmarkRestoreDirectories(b *testing.B) {
	server := s3test.MinIO(b)
	bucket := server.Bucket(b)
	v := newVolumeBench(b)
	endpoint := v.delayed(server.Endpoint, 30*time.Millisecond)
	v.sh(fmt.Sprintf(`sed -i 's|url: file://.*|{url: "s3://%s/p", endpoint: "%s", credentials_file: %s}|' "$SWARMDR_CONFIG"`, bucket, endpoint, server.CredentialsFile))
	for i := range 10_000 {
		require.WriteFile(b, filepath.Join(v.data, fmt.Sprint(i/100), fmt.Sprint(i%100), "file"), rand.Text())
	}
	var made struct {
		Backups []struct{ Backup struct{ Repository string } }
	}
	require.NoError(b, json.Unmarshal(v.sh(`swarmdr volume backup -o json`), &made))
	v.env = []string{"AWS_ACCESS_KEY_ID=" + server.AccessKey, "AWS_SECRET_ACCESS_KEY=" + server.SecretKey}
	var restores restoreCosts
	for b.Loop() {
		v.restore(&restores, "--repo s3:"+endpoint+"/"+bucket+"/p/"+made.Backups[0].Backup.Repository)
	}
	restores.report(b)
}

// delayed returns the URL of a proxy on the node's loopback.
func (v *volumeBench) delayed(endpoint string, delay time.Duration) string {
	target, err := url.Parse(endpoint)
	require.NoError(v.B, err)
	var l net.Listener
	require.NoError(v.B, lab.InNetwork(v.node.NetNS(), func() (err error) {
		l, err = net.Listen("tcp", "127.0.0.1:0")
		return err
	}))
	proxy := httputil.NewSingleHostReverseProxy(target)
	proxy.ModifyResponse = func(*http.Response) error {
		time.Sleep(delay)
		return nil
	}
	server := &http.Server{Handler: proxy}
	go server.Serve(l)
	v.Cleanup(func() { server.Close() })
	return "http://" + l.Addr().String()
}

// restoreCosts has restic's restore with --verify and a sync, and swarmdr's until the data is in place and until it exits.
type restoreCosts struct {
	bare, whole cost
	inPlace     time.Duration
}

// restore empties the volume of the running service, and restores it both ways. repository is a flag of restic.
func (v *volumeBench) restore(c *restoreCosts, repository string) {
	const sums = `(cd "$data"; find . -type f -exec cksum {} + | sort)`
	v.sh(sums + ` >sums; find "$data" -mindepth 1 -delete; rm -rf cache "$state"/restic-cache; sync`)
	v.timed(&c.bare, `restic restore -q latest --verify --target restored --password-file "$state"/volume.key `+repository+` && sync -f restored`)
	v.sh(`rm -r restored; sync`)
	var plan struct{ Token string }
	const command = "swarmdr volume restore files --identity identity.txt"
	require.NoError(v.B, json.Unmarshal(v.sh(command+` -o json 2>/dev/null || test $? = 3`), &plan))
	placed, ok := v.timed(&c.whole, command+" --confirm "+plan.Token)["starting and releasing the service"]
	if !ok {
		v.Fatal("the restore has not reported that the data is in place")
	}
	c.inPlace += placed
	v.sh(sums + ` | cmp - sums`)
}

func (c *restoreCosts) report(b *testing.B) {
	for unit, d := range map[string]time.Duration{"restic-restore-s": c.bare.wall, "in-place-s": c.inPlace, "restore-s": c.whole.wall} {
		b.ReportMetric(d.Seconds()/float64(b.N), unit)
	}
	c.bare.report(b, c.whole, "restore-of-restic")
	b.ReportMetric(c.inPlace.Seconds()/c.bare.wall.Seconds(), "in-place-of-restic")
}

// volumeBench is a manager that runs the service files, which has a volume.
type volumeBench struct {
	*testing.B
	node      *lab.Node
	dir, data string
	env       []string
}

func newVolumeBench(b *testing.B) *volumeBench {
	v := &volumeBench{B: b, node: labtest.Up(b, lab.Options{Managers: 1}).Nodes()[0], dir: b.TempDir()}
	v.data = filepath.Join(v.node.DataRoot(), "volumes/files/_data")
	identity, recipient, err := snapshot.GenerateIdentity()
	require.NoError(b, err)
	require.NoError(b, os.WriteFile(filepath.Join(v.dir, "identity.txt"), []byte(identity+"\n"), 0o600))
	v.sh(`mkdir store && printf 'stores:\n  - url: file://%s/store\nrecipients: [` + recipient + `]\n' "$PWD" >> "$SWARMDR_CONFIG"`)
	v.sh(`docker service create --quiet --no-resolve-image --name files --label swarmdr.backup.pause=true --mount src=files,dst=/data ` + lab.TaskImage)
	return v
}

// in returns the same manager for a sub-benchmark, so that a failure ends only that one.
func (v *volumeBench) in(b *testing.B) *volumeBench {
	sub := *v
	sub.B = b
	return &sub
}

// writeLargeFiles writes 500 random files of 2 MB.
func (v *volumeBench) writeLargeFiles() {
	content := make([]byte, 2e6)
	for i := range 500 {
		rand.Read(content)
		require.NoError(v.B, os.WriteFile(filepath.Join(v.data, fmt.Sprint(i)), content, 0o600))
	}
}

func (v *volumeBench) command(script string) *lab.Cmd {
	c := v.node.Command(v.Context(), "bash", "-ec", `cd "$0"; `+script, v.dir)
	c.Env = append(c.Env, "data="+v.data, "state="+filepath.Join(v.node.Dir(), "swarmdr"), "RESTIC_REPOSITORY=bare", "RESTIC_CACHE_DIR=cache", "RESTIC_PASSWORD=bench")
	c.Env = append(c.Env, v.env...)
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

// BenchmarkPause reports how long a task is paused, from dockerd's own events. The files change after the upload has
// begun. Each file system is on a loop device, and is paired with a bare `find` and a `cp` of the changed files there.
func BenchmarkPause(b *testing.B) {
	for _, c := range []struct {
		fileSystem           string
		files, size, changed int
	}{{"ext4", 20_000, 250_000, 200}, {"xfs", 500, 2_000_000, 500}} {
		b.Run(c.fileSystem, func(b *testing.B) {
			v := newVolumeBench(b)
			disk := filepath.Join(v.dir, "disk")
			v.sh(`truncate -s 8G disk.img && mkfs -t ` + c.fileSystem + ` -q disk.img && mkdir disk`)
			require.NoError(b, exec.Command("mount", "-o", "loop", disk+".img", disk).Run())
			b.Cleanup(func() { require.NoError(b, exec.Command("umount", "--lazy", disk).Run()) })
			content := make([]byte, c.size)
			rand.Read(content)
			changed := ""
			for i := range c.files {
				name := fmt.Sprintf("app/%d/%d", i/100, i%100)
				require.WriteFile(b, filepath.Join(disk, name), string(content)) // equal files keep the store small
				if i%(c.files/c.changed) == 0 {
					changed += name + "\n"
				}
			}
			require.WriteFile(b, filepath.Join(v.dir, "changed"), changed)
			v.sh(`echo "volumes: {bind_paths: [$PWD]}" >>"$SWARMDR_CONFIG"
				docker service create --quiet --no-resolve-image --name app --label swarmdr.backup.pause=true --mount type=bind,src=$PWD/disk/app,dst=/data ` + lab.TaskImage + `
				swarmdr volume backup app 2>/dev/null`)
			v.measurePause(fmt.Sprintf(`for f in $(cat changed); do head -c %d /dev/urandom 1<>disk/$f; done`, c.size))
		})
	}
}

// measurePause runs change once in each backup, just before restic uploads the live files.
func (v *volumeBench) measurePause(change string) {
	v.sh(`mkdir wrapper; printf '#!/bin/sh\ncd %s\ncase "$*" in *" backup "*) if rm due 2>/dev/null; then sh change; fi;; esac\nexec %s "$@"\n' "$PWD" "$(command -v restic)" >wrapper/restic; chmod +x wrapper/restic`)
	require.WriteFile(v.B, filepath.Join(v.dir, "change"), change)
	var paused, bare time.Duration
	for v.Loop() {
		var begin, end int64
		_, err := fmt.Sscan(string(v.sh(`sh change; sync; cd disk; mkdir bare; date +%s%N
			find app -printf '%p %i %C@ %s\n' >/dev/null; xargs cp --archive --reflink=auto --parents --target-directory bare <../changed
			date +%s%N; rm -r bare`)), &begin, &end)
		require.NoError(v.B, err)
		bare += time.Duration(end - begin)
		_, err = fmt.Sscan(string(v.sh(`touch due; since=$(date +%s.%N); PATH=$PWD/wrapper:$PATH swarmdr volume backup app >&2
			docker events --since $since --until $(date +%s.%N) --filter event=pause --filter event=unpause --format '{{.TimeNano}}'`)), &begin, &end)
		require.NoError(v.B, err)
		paused += time.Duration(end - begin)
	}
	v.ReportMetric(paused.Seconds()/float64(v.N), "pause-s")
	v.ReportMetric(bare.Seconds()/float64(v.N), "find-and-cp-s")
	v.ReportMetric(paused.Seconds()/bare.Seconds(), "pause-of-bare")
}
