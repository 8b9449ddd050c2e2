package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// TestVolumeReturns loses the only server with its volume, and recovers both with the kit alone.
func TestVolumeReturns(t *testing.T) {
	v := newVolumeRig(t, lab.Options{Managers: 1, Autolock: true})
	configs, kit, dir := v.bareConfigs(), filepath.Join(v.dir, "kit.txt"), v.volumeDir("m1", "files")
	v.createService("files", lab.TaskImage)
	want := v.fill(dir)
	v.setUp("m1", "--store", v.store(), "--new-kit", kit)
	v.whileFilesVanish(filepath.Join(dir, "busy"), func() { v.must("volume", "backup") })

	v.succeed("m1", "docker swarm leave --force; docker ps --all --quiet | xargs -r docker rm --force; docker volume rm files")
	v.loseWithSettings(configs)
	flags := []string{"--kit", kit}
	v.wantSaid("m1", recoverPlan(flags), "service files on m1 gets the live copy of volume files from ", " old, ")
	v.must(recoverRun(v.plan("m1", flags).Token, flags)...)
	v.wantFiles(dir, want)
	v.wantReleased("files", "m1")

	v.must("volume", "backup")
	v.wantBackups("files", 2)
}

// whileFilesVanish keeps creating and removing files in a directory during work.
func (v *volumeRig) whileFilesVanish(dir string, work func()) {
	v.check(os.Mkdir(dir, 0o700))
	stop := make(chan struct{})
	defer func() { stop <- struct{}{} }()
	go func() {
		const kept = 100
		for i := 0; ; i++ {
			select {
			case <-stop:
				return
			case <-time.After(200 * time.Microsecond):
				_ = os.WriteFile(filepath.Join(dir, fmt.Sprint(i)), []byte(strings.Repeat("x", i%5000)), 0o600)
				_ = os.Remove(filepath.Join(dir, fmt.Sprint(i-kept)))
			}
		}
	}()
	work()
}
