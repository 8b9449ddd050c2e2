package node_test

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/swarmdr/swarmdr/internal/dev/test/nodetest"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

var (
	firstSeed = flag.Uint64("seed", 1, "the first seed of TestInstantUnderWrites")
	seedCount = flag.Uint64("seeds", 1, "the number of seeds of TestInstantUnderWrites")
)

// startOn runs the task app with a directory on a new file system of 512 MiB.
func (r *rig) startOn(fileSystem string) (dir string) {
	disk := filepath.Join(r.Binds, "disk")
	nodetest.MountDisk(r.T, fileSystem, disk)
	dir = filepath.Join(disk, "app")
	require.NoError(r.T, os.Mkdir(dir, 0o755))
	r.Node.Run("app", "app", engine.ContainerMount{Path: dir, Target: "/data", Writable: true})
	return dir
}

func instantOf(data ...workload.Data) node.Request {
	request := backupOf(workload.Pause, data...)
	request.Automatic = true
	return request
}

// restoreElsewhere returns the directory that it has restored the first part into.
func (r *rig) restoreElsewhere(c node.Copy) string {
	c.Parts = slices.Clone(c.Parts[:1])
	c.Parts[0].Data = bind(filepath.Join(r.TempDir(), "restored"))
	r.must(r.restoreOf(c))
	return c.Parts[0].Source
}

func (r *rig) pauses() (n int) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	for _, e := range r.events {
		if strings.HasPrefix(e, "pause app") {
			n++
		}
	}
	return n
}

// TestInstantUnderWrites compares each restore with the files at the pause. The writer rests in every third backup,
// which must then not take a torn file from the backup before it.
func TestInstantUnderWrites(t *testing.T) {
	for _, fileSystem := range []string{"ext4", "xfs", "tmpfs"} {
		for seed := *firstSeed; seed < *firstSeed+*seedCount; seed++ {
			t.Run(fmt.Sprint(fileSystem, "/", seed), func(t *testing.T) {
				if fileSystem == "xfs" {
					tier.Need(t, tier.E2E)
				}
				testInstantUnderWrites(newRig(t, 1), fileSystem, seed)
			})
		}
	}
}

func testInstantUnderWrites(r *rig, fileSystem string, seed uint64) {
	dir := r.startOn(fileSystem)
	w := newWriter(r.T, dir, seed)
	var want map[string]string
	r.hooks["pause app"] = func() { w.Lock(); want = describeTree(r.T, dir) }
	r.hooks["unpause app"] = w.Unlock
	for round := range 5 {
		isResting, pauses := round%3 == 2, r.pauses()
		stop := func() { want = describeTree(r.T, dir) }
		r.hooks["copying path "+dir] = nil
		if !isResting {
			r.hooks["copying path "+dir] = w.step // a short upload could end between two steps of run
			stop = w.run()
		}
		result, err := r.try(instantOf(bind(dir)))
		stop()
		require.NoError(r.T, err)
		c := result.Copies[0]
		if diff := cmp.Diff(want, describeTree(r.T, r.restoreElsewhere(c))); diff != "" || !c.Instant {
			r.Fatalf("backup %d differs from the files at its pause:\n%s", round, diff)
		}
		hasPaused, isLayered := r.pauses() > pauses, c.Parts[0].ChangesSnapshot != ""
		if fileSystem != "tmpfs" && (hasPaused == isResting || isLayered == isResting) {
			r.Errorf("backup %d: the writer rested: %v, was paused: %v, and has a second snapshot: %v", round, isResting, hasPaused, isLayered)
		}
	}
	r.wantNoStagedCopy()
}

// A directory is away while restic looks for it. Its files never change, and no listing shows that they were missed.
func TestInstantHasWhatTheUploadMissed(t *testing.T) {
	r := newRig(t, 2)
	dir, want := r.startOn("ext4"), files{"photos/a": "1", "photos/b": "2", "index": "3"}
	r.write(dir, want)
	program, err := os.ReadFile(r.Host.Config.Volumes.Restic)
	require.NoError(t, err)
	// The first store gets its upload without the directory.
	hide := fmt.Sprintf("#!/bin/sh\ncase \"$*\" in *%s*' backup '*' %s') mv %[2]s/photos %[2]s/../photos; restic \"$@\"; exec mv %[2]s/../photos %[2]s;; esac\n", r.stores[0], dir)
	require.NoError(t, exec.Command("sh", "-c", `printf %s "$1" >"$0"`, r.Host.Config.Volumes.Restic, hide+string(program)).Run())
	for _, c := range r.must(instantOf(bind(dir))).Copies {
		r.want(r.restoreElsewhere(c), want)
	}
	if r.pauses() != 1 {
		t.Errorf("got the events %q", r.events)
	}
}

// A directory moves past restic during a long upload, and no listing fits into the pause.
func TestLongUploadHasWhatHasMoved(t *testing.T) {
	tier.Need(t, tier.E2E)
	r := newRig(t, 1)
	dir := r.startOn("ext4")
	r.write(dir, files{"queue/order/1": "paid", "queue/next": "open", "archive/old": "done"})
	program, err := os.ReadFile(r.Host.Config.Volumes.Restic)
	require.NoError(t, err)
	move := fmt.Sprintf("#!/bin/sh\ncase \"$*\" in *' backup '*' %s') if mv %[1]s/queue/order %[1]s/..; then restic \"$@\"; sleep 11; exec mv %[1]s/../order %[1]s/archive; fi;; esac\n", dir)
	require.NoError(t, exec.Command("sh", "-c", `printf %s "$1" >"$0"`, r.Host.Config.Volumes.Restic, move+string(program)).Run())

	request := instantOf(bind(dir))
	request.MayStayLive = true
	request.Timeout = time.Nanosecond
	r.want(r.restoreElsewhere(r.must(request).Copies[0]), files{"archive/order/1": "paid", "queue/next": "open", "archive/old": "done"})
}

func TestOptionalInstant(t *testing.T) {
	r := newRig(t, 1)
	dir := r.startOn("ext4")
	r.write(dir, files{"state": "0", "app.log": "0", "logs/today": "0"})
	backUp := func(limit time.Duration, during func()) (c node.Copy, pauses int) {
		request, before := instantOf(bind(dir)), r.pauses()
		request.MayStayLive, request.Timeout = true, limit
		r.hooks["copying path "+dir] = during
		return r.must(request).Copies[0], r.pauses() - before
	}

	c, pauses := backUp(time.Minute, func() {
		require.NoError(t, os.Rename(dir+"/app.log", dir+"/app.log.1"))
		r.write(dir, files{"app.log": "1", "logs/today": "1", "app.log.2.gz": "\x1f\x8b\x08\x00"})
	})
	if pauses != 0 || !c.Instant {
		t.Errorf("changes of logs have caused %d pauses: %+v", pauses, c)
	}
	for _, name := range []string{"00000001.log", "logs/segment"} {
		if _, pauses = backUp(time.Minute, func() { r.write(dir, files{name: "\x00\x01record"}) }); pauses != 1 {
			t.Errorf("the binary file %s has caused %d pauses", name, pauses)
		}
	}
	r.hooks["pause app"] = func() { r.write(dir, files{"state": "paused"}) }
	c, pauses = backUp(time.Minute, func() { r.write(dir, files{"state": "2"}) })
	if got := nodetest.Files(t, r.restoreElsewhere(c))["state"]; pauses != 1 || !c.Instant || got != "paused" {
		t.Errorf("after %d pauses, the backup has %q: %+v", pauses, got, c)
	}
	c, pauses = backUp(time.Millisecond, func() { r.write(dir, files{"state": strings.Repeat("3", 4<<20)}) })
	if got := nodetest.Files(t, r.restoreElsewhere(c))["state"]; pauses != 0 || c.Instant || c.NotInstant == "" || len(got) != 4<<20 {
		t.Errorf("a change that does not fit has caused %d pauses, and left %d bytes: %+v", pauses, len(got), c)
	}
}

// Each of two local copies fits on the disk, but not both.
func TestLocalCopiesShareTheReserve(t *testing.T) {
	r := newRig(t, 1)
	disk := filepath.Join(r.Binds, "disk")
	nodetest.MountDisk(t, "tmpfs", disk)
	const size = 70 << 20
	for _, name := range []string{"one", "two"} {
		r.write(disk, files{name + "/WiredTiger": string(make([]byte, size))})
		r.Node.Run(name, name, engine.ContainerMount{Path: disk + "/" + name, Target: "/data", Writable: true})
	}
	second, isWaiting := make(chan node.Result), make(chan struct{})
	r.hooks["waiting for the disk space of another local copy"] = func() { close(isWaiting) }
	r.hooks["unpause one"] = func() {
		go func() {
			request := instantOf(bind(disk + "/two"))
			request.Turn = "second"
			result, _ := r.try(request) // the result has the error
			second <- result
		}()
		select {
		case <-isWaiting:
		case <-time.After(time.Minute):
			t.Error("the second copy has not waited")
		}
	}
	r.must(instantOf(bind(disk + "/one")))
	if result := <-second; result.Err() != nil || len(result.Copies[0].Warnings) > 0 {
		t.Errorf("got %+v", result)
	}
	r.wantNoStagedCopy()
}
