package data_test

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/moby/moby/client"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
	"github.com/swarmdr/swarmdr/internal/store/file"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/pkg/delta"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// TestVolumeTimelines recovers a copy beside the swarm. Then the swarm is lost, and is recovered twice.
func TestVolumeTimelines(t *testing.T) {
	tier.Need(t, tier.E2E)
	v := newFastRig(t, lab.Options{Managers: 1})
	spare := e2e.VolumeRigOf(e2e.NewLoneFixture(t, lab.Options{Managers: 1}))
	configs, kit := v.BareConfigs(), filepath.Join(v.Dir, "kit.txt")
	spare.BareConfigs()
	v.Write(v.Node("m1").ConfigFile(), configs["m1"]+"\nretention: {last: 1}\n")
	backUp := func(on *e2e.VolumeRig, text string) {
		on.Write(filepath.Join(on.VolumeDir("m1", "shop"), "orders"), text)
		on.Must("volume", "backup")
	}
	wantOrders := func(on *e2e.VolumeRig, volume, want string) {
		t.Helper()
		if got := on.Read(filepath.Join(on.VolumeDir("m1", volume), "orders")); got != want {
			t.Errorf("volume %s has %q, want %q", volume, got, want)
		}
	}
	recoverOn := func(on *e2e.VolumeRig, want string, more ...string) {
		t.Helper()
		on.Succeed("m1", "docker swarm leave --force; docker ps --all --quiet | xargs -r docker rm --force; docker volume rm --force shop")
		if on == v {
			v.LoseWithSettings(configs)
		}
		flags := append([]string{"--kit", kit, "--snapshot", "latest"}, more...)
		on.Must(e2e.RecoverRun(on.Plan("m1", flags).Token, flags)...)
		wantOrders(on, "shop", want)
	}
	v.CreateService("shop", lab.TaskImage)
	v.SetUp("m1", "--store", v.Store(), "--new-kit", kit)
	backUp(v, "monday")
	v.Must("backup", "--mode", "hot")

	recoverOn(spare, "monday")
	backUp(spare, "copy 1")
	backUp(spare, "copy 2")
	wantBackups(spare, "shop", 2)
	v.Must("volume", "restore", "shop", "--into-volume", "check", "--kit", kit)
	wantOrders(v, "check", "monday")
	backUp(v, "tuesday")
	v.Must("backup", "--mode", "hot")
	backUp(spare, "copy 3")
	if out := v.Must("volume", "list", "--kit", kit); !strings.Contains(out, "TIMELINE") || !strings.Contains(out, "the 1 backup that another copy") {
		t.Errorf("the list does not show the copy:\n%s", out)
	}
	copied := backups(spare, "shop")[0].Lineage.Own().ID
	spare.Succeed("m1", "docker swarm leave --force")

	recoverOn(v, "tuesday", "--timeline", snapshot.InitialTimeline)
	_, rest, _ := strings.Cut(v.Fails("needs a confirmation", "volume", "remove", "--timeline", copied), " --confirm ")
	v.Must("volume", "remove", "--timeline", copied, "--confirm", strings.Fields(rest)[0])
	backUp(v, "wednesday")
	v.Must("backup", "--mode", "hot")
	recoverOn(v, "wednesday")
	backUp(v, "thursday")
	v.Must("backup", "--mode", "hot")
	wantBackups(v, "shop", 3)

	antedate(v, delta.RivalPeriod+time.Hour)
	backUp(v, "friday")
	// Thursday and Wednesday have expired. The snapshot of the copy is still recent, so it keeps the one before its fork.
	wantBackups(v, "shop", 2)
}

// TestManualCopy starts a copy of the manager's directories in another lab, as a cloned VM would.
func TestManualCopy(t *testing.T) {
	tier.Need(t, tier.E2E)
	v := newFastRig(t, lab.Options{Managers: 1})
	clone := e2e.VolumeRigOf(e2e.NewLoneFixture(t, lab.Options{Managers: 1}))
	v.Configure("retention: {last: 1}")
	clone.Write(clone.Node("m1").ConfigFile(), fmt.Sprintf("%sstores: [%s]\nrecipients: [%s]\nretention: {last: 1}\n", clone.Configs["m1"], v.Store(), v.Recipient))
	v.CreateService("shop", lab.TaskImage)
	backUp := func(on *e2e.VolumeRig, text string) {
		on.Write(filepath.Join(on.VolumeDir("m1", "shop"), "orders"), text)
		on.Must("volume", "backup")
	}
	backUp(v, "monday")
	clone.Kill("m1")
	v.Succeed("m1", fmt.Sprintf("rm -r %[2]s/swarm && cp -a %[1]s/swarm %[2]s", v.Node("m1").DataRoot(), clone.Node("m1").DataRoot()))
	clone.Start("m1")
	clone.WaitFor("a task in the copy", func() bool { return clone.Tasks("m1") > 0 })
	clone.Write(filepath.Join(clone.VolumeDir("m1", "shop"), "orders"), "copy")
	clone.Must("volume", "backup", "shop", "--accept") // its volume is new
	for _, day := range []string{"monday", "tuesday"} {
		if day != "monday" { // at first, only the copy has backed up since the fork
			backUp(v, day)
		}
		backUp(clone, "copy")
		backUp(clone, "copy")
		_, said, _ := v.Try("m1", "volume", "restore", "shop", "--into-volume", day, "--identity", v.Identity())
		if got := v.Read(filepath.Join(v.VolumeDir("m1", day), "orders")); got != day || !strings.Contains(said, "has not made the newest backups") {
			t.Errorf("the real swarm has restored %q in place of %q:\n%s", got, day, said)
		}
	}
}

// antedateBackups moves the backups of volumes into the past, because the clock of a lab cannot be set.
func antedateBackups(v *e2e.VolumeRig, by time.Duration) []*volumes.Backup {
	cluster := strings.TrimSpace(v.Succeed("m1", "docker info --format '{{.Swarm.Cluster.ID}}'"))
	index, err := volumes.Read(v.Context(), []snapshot.Store{file.New(v.StoreDir())}, cluster, nil)
	v.Check(err)
	all, err := index.All(v.Context(), "")
	v.Check(err)
	signer := strings.TrimSpace(v.Read(filepath.Join(v.LoadConfig(v.Node("m1").ConfigFile()).StateDir, "signing.key")))
	for _, b := range all {
		v.Check(volumes.Delete(v.Context(), b))
		b.Started, b.Finished = b.Started.Add(-by), b.Finished.Add(-by)
		for i := 1; i < len(b.Lineage); i++ {
			b.Lineage[i].Started = b.Lineage[i].Started.Add(-by)
		}
		v.Check(volumes.Put(v.Context(), b.Store, b, signer))
	}
	return all
}

// antedate also moves the recoveries.
func antedate(v *e2e.VolumeRig, by time.Duration) {
	inspected, err := v.Client("m1").SwarmInspect(v.Context(), client.SwarmInspectOptions{})
	v.Check(err)
	swarm := inspected.Swarm
	all := antedateBackups(v, by)
	lineage := volumes.NewestFirst(all)[0].Lineage
	var label map[string]any
	v.Decode(swarm.Spec.Labels[snapshot.TimelineLabel], &label)
	label["started"], label["ancestors"] = lineage.Own().Started, lineage[:len(lineage)-1]
	text, err := json.Marshal(label)
	v.Check(err)
	swarm.Spec.Labels[snapshot.TimelineLabel] = string(text)
	_, err = v.Client("m1").SwarmUpdate(v.Context(), client.SwarmUpdateOptions{Version: swarm.Version, Spec: swarm.Spec})
	v.Check(err)
}
