package backup_test

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/dev/test/nodetest"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/volumetest"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	volumebackup "github.com/swarmdr/swarmdr/internal/ops/volume/backup"
	volumerestore "github.com/swarmdr/swarmdr/internal/ops/volume/restore"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/inventory"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

func TestImageBackups(t *testing.T) {
	tests := map[string]func(*testing.T){}
	for name, test := range map[string]func(*world){
		"registries": testRegistries, "incomplete": testIncompleteImage, "platforms": testImagePlatforms, "rebuilt": testRebuiltImage,
		"update": testImageDuringUpdate, "pruned": testPrunedImage, "earlier release": testUncheckedImage, "older snapshot": testImageOfOlderSnapshot,
		"retention": testImageRetention, "suppliers": testImageSuppliers, "lost policy": testImageWithoutPolicy,
		"damage": testImageInDamagedRepository, "pruned with data": testPrunedImageWithData,
	} {
		tests[name] = func(t *testing.T) {
			w := newWorld(t, "n1", "n2")
			w.SetPolicy(workload.AllData, volumebackup.PolicyChange{})
			test(w)
		}
	}
	volumetest.Concurrently(t, tests)
}

func updateWebImage(w *world, image string) {
	w.Edit("web", func(s *workload.Service) { s.Image = image })
	w.Restart("web", "n1")
	w.Nodes["n1"].RunImage("web", image)
}

func wantSaves(w *world, want int) {
	w.Helper()
	w.BackUp("")
	if got := w.CountSteps("saving the image"); got != want {
		w.Errorf("%d images were saved, want %d: %q", got, want, w.Steps)
	}
}

func recoverImages(w *world) {
	w.Helper()
	if problems := w.LoseAll(map[string]string{"n1": "n1", "n2": "n2"})(); len(problems) > 0 {
		w.Error(problems)
	}
}

// wantStateInSnapshot judges the first service without the reports of nodes.
func wantStateInSnapshot(w *world, want string) {
	w.Helper()
	if v := w.Inventory().Judge(inventory.Evidence{})[0]; v.State != want {
		w.Errorf("without reports, %s, want %s", v, want)
	}
}

// editWebImageRecords signs the records of the image of service web again.
func editWebImageRecords(w *world, edit func(*volumes.Backup)) {
	key, err := w.Host.Signer()
	require.NoError(w, err)
	for _, b := range w.Backups(workload.ImageOf("web").String()) {
		require.NoError(w, volumes.Delete(w.Context(), b))
		edit(b)
		require.NoError(w, volumes.Put(w.Context(), b.Store, b, key))
	}
}

func testImageInDamagedRepository(w *world) {
	w.BuildImage("n1", "web:1", "web")
	w.DeployImage("web", "web:1", "n1")
	w.BackUp("")
	require.NoError(w, exec.Command("sh", "-c", `rm "$0"/volume-data/*/*/*/data/*/*`, w.Store).Run())
	w.Deploy("db", nil, volumetest.VolumeAt("rows", "/data"))
	w.Restart("db", "n1")
	w.Write(w.Nodes["n1"].VolumeDir("rows"), files{"rows": "rows"})
	w.BackUp("the repository is damaged")
	if v := w.VerdictOf(w.Report(), "web"); v.State != inventory.Protected {
		w.Errorf("after the run that has found the damage, %s", v)
	}
	require.NoError(w, w.Drill())
}

func testRegistries(w *world) {
	pinned := "registry.internal:5000/web:2@sha256:" + strings.Repeat("0", 64)
	w.BuildImage("n1", pinned, "web")
	w.BuildImage("n1", "registry.internal:5000/built:1", "built")
	w.BuildImage("n1", "registry.internal:5000/pulled:1", "own"+nodetest.Pulled)
	w.BuildImage("n1", "nginx:1", "nginx"+nodetest.Pulled)
	w.DeployImage("a", pinned, "n1")
	w.DeployImage("b", "registry.internal:5000/pulled:1", "n1")
	w.DeployImage("c", "nginx:1", "n1")
	for _, policy := range []string{"", workload.LabelledData, workload.AllData} {
		w.SetPolicy(policy, volumebackup.PolicyChange{})
		wantStateInSnapshot(w, inventory.Unprotected)
		rule := regexp.MustCompile("`swarmdr volume policy --exclude '?([^`']+)").FindStringSubmatch(fmt.Sprint(w.Report().Problems()))
		if rule == nil {
			w.Fatalf("the policy %q gives no command for the registry: %v", policy, w.Report().Problems())
		}
		w.SetPolicy(policy, volumebackup.PolicyChange{Exclude: rule[1:]})
		w.WantStatus("a=protected b=protected c=protected")
		w.SetPolicy(policy, volumebackup.PolicyChange{Remove: rule[1:]})
	}
	wantSaves(w, 2)
	if v := w.VerdictOf(w.Report(), "a"); !strings.Contains(v.Note, "by a digest") {
		w.Errorf("the verdict does not say that a pinned image needs a command: %+v", v)
	}

	w.DeployImage("d", "registry.internal:5000/built:1", "n1")
	if got := fmt.Sprint(w.Report().Problems()); strings.Contains(got, "registry:") {
		w.Errorf("the command for the registry does not help an image that was never pushed: %s", got)
	}
	w.SetPolicy(workload.AllData, volumebackup.PolicyChange{Exclude: []string{"registry:registry.internal:5000"}})
	wantSaves(w, 1)
}

// The advice replaces the task, which must not move away from its volume.
func testPrunedImageWithData(w *world) {
	w.BuildImage("n1", "app:1", "first")
	w.DeployImage("web", "app:1", "n1")
	w.Edit("web", func(s *workload.Service) { s.Mounts = []workload.Mount{volumetest.VolumeAt("files", "/data")} })
	w.Write(w.Nodes["n1"].VolumeDir("files"), files{"page": "text"})
	w.BuildImage("n1", "app:1", "second")
	w.Nodes["n1"].RemoveImage("first")
	w.BackUp("To pin it, run `docker service update --constraint-add node.hostname==")
}

func testIncompleteImage(w *world) {
	w.BuildImage("n1", "app:1", "first")
	w.DeployImage("web", "app:1", "n1")
	w.Nodes["n1"].LacksLayers = true
	w.BackUp("it has 0 of 1 layers")
	if len(w.Backups("")) > 0 {
		w.Error("an incomplete archive has a record")
	}
	w.WantStatus("web=unprotected data-backup-failed no-image-backup")
}

func testImagePlatforms(w *world) {
	w.EditNode("n1", func(n *workload.Node) { n.Platform = workload.Platform{OS: "linux", Arch: "x86_64"} })
	w.EditNode("n2", func(n *workload.Node) { n.Platform = workload.Platform{OS: "linux", Arch: "aarch64"} })
	w.Host.Config.Volumes.Retention = config.Retention{Last: 1}
	w.BuildImage("n1", "app:1", "app")
	w.BuildImage("n2", "app:1", "app"+nodetest.ARM)
	w.DeployImage("web", "app:1", "n1")
	wantSaves(w, 1)
	editWebImageRecords(w, makeOld)
	w.Change(func() { w.Preferred = "n2" })
	w.Scale("web", 2)
	w.WantStatus("web=unprotected no-image-backup")
	wantStateInSnapshot(w, inventory.NotKnown)
	wantSaves(w, 1)
	wantSaves(w, 0)
	w.WantStatus("web=protected")
	recoverImages(w)
	w.WantImageID("n1", "app:1", "app")
	w.WantImageID("n2", "app:1", "app"+nodetest.ARM)

	finish := w.LoseAll(map[string]string{"n1": "n1"})
	w.EditNode("n1", func(n *workload.Node) { n.Platform.Arch = "aarch64" })
	finish()
	w.WantImageID("n1", "app:1", "app"+nodetest.ARM)
}

func makeOld(b *volumes.Backup) {
	b.Started = b.Started.Add(-volumebackup.KeepReplacedImage - time.Hour)
	b.Finished = b.Started
}

func testRebuiltImage(w *world) {
	n := w.Nodes["n1"]
	w.BuildImage("n1", "app:1", "first")
	w.DeployImage("web", "app:1", "n1")
	w.BuildImage("n1", "app:1", "second")
	wantSaves(w, 1)
	n.RemoveImage("first")
	wantSaves(w, 0)
	w.WantStatus("web=protected")

	updateWebImage(w, "app:1")
	w.BuildImage("n1", "app:1", "third")
	n.RemoveImage("second")
	w.WantStatus("web=unprotected no-image-backup")
	w.BackUp("`docker service update --force web` and then `swarmdr volume backup web`")
	wantStateInSnapshot(w, inventory.NotKnown)
	updateWebImage(w, "app:1")
	w.BackUp("", "web")
	w.WantStatus("web=protected")
	recoverImages(w)
	w.WantImageID("n1", "app:1", "third")
}

func testImageDuringUpdate(w *world) {
	w.BuildImage("n1", "app:1", "first")
	w.BuildImage("n1", "app:2", "second")
	w.DeployImage("web", "app:1", "n1")
	w.Edit("web", func(s *workload.Service) { s.Image = "app:2" })
	wantSaves(w, 1)
	recoverImages(w)
	w.WantImageID("n1", "app:2", "second")
}

func testPrunedImage(w *world) {
	w.DeployImage("web", "app:1", "n1")
	w.Scale("web", 0)
	wantSaves(w, 0)
	w.WantStatus("web=unprotected no-image-backup")
	wantStateInSnapshot(w, inventory.NotKnown)
	w.BuildImage("n2", "app:1", "first")
	wantSaves(w, 1)
	w.Nodes["n2"].RemoveImage("first")
	w.WantStatus("web=protected")
	wantStateInSnapshot(w, inventory.Protected)

	w.Scale("web", 1)
	w.Nodes["n1"].Engine = downEngine{w.Nodes["n1"]}
	w.WantStatus("web=unknown no-image-backup")
}

func testUncheckedImage(w *world) {
	w.BuildImage("n1", "app:1", "first")
	w.DeployImage("web", "app:1", "n1")
	wantSaves(w, 1)
	editWebImageRecords(w, func(b *volumes.Backup) {
		b.Image = &volumes.Image{Name: b.Image.Name, Fingerprint: b.Image.Fingerprint[:24], Recipients: b.Image.Recipients}
	})
	w.WantStatus("web=unknown no-image-backup")
	w.MustRestore("web", volumerestore.Options{})
	w.WantImageID("n2", "app:1", "first")
	wantSaves(w, 1)
	w.WantStatus("web=protected")
}

func releaseImage(w *world, version string) {
	w.BuildImage("n1", "app:"+version, version)
	updateWebImage(w, "app:"+version)
	w.BackUp("")
}

func testImageOfOlderSnapshot(w *world) {
	w.Host.Config.Volumes.Retention = config.Retention{Last: 1}
	w.DeployImage("web", "app:1", "n1")
	beforeBackup := time.Now()
	releaseImage(w, "1")
	releaseImage(w, "2")
	w.Edit("web", func(s *workload.Service) { s.Image = "app:1" })
	for _, point := range []time.Time{{}, beforeBackup} {
		w.Point = point
		recoverImages(w)
		w.WantImageID("n1", "app:1", "1")
	}
}

func testImageRetention(w *world) {
	w.Host.Config.Volumes.Retention = config.Retention{Last: 1}
	w.DeployImage("web", "app:1", "n1")
	releaseImage(w, "1")
	releaseImage(w, "2")
	w.Nodes["n1"].RemoveImage("1")
	updateWebImage(w, "app:1")
	wantSaves(w, 0)
	w.WantStatus("web=protected")
	editWebImageRecords(w, makeOld)
	releaseImage(w, "3")
	if got := w.Backups("_image.web"); len(got) != 2 || got[1].Image.Name != "app:1" {
		w.Errorf("want only the last two images, got %v after %q", got, w.Steps)
	}

	// The older one stays as long as a snapshot from its time, and then expires without another deployment.
	editWebImageRecords(w, makeOld)
	manifest := filepath.Join(w.Store, snapshot.NewName(w.Cluster, "n1", w.Backups("_image.web")[1].Started).Manifest())
	require.WriteFile(w.T, manifest, "{}")
	wantSaves(w, 0)
	wantBackups(w, "_image.web", 2)
	require.NoError(w, os.Remove(manifest))
	wantSaves(w, 0)
	wantBackups(w, "_image.web", 1)
}

// namingEngine exports each image with the name of another one.
type namingEngine struct{ *nodetest.Node }

func (namingEngine) SaveImage(_ context.Context, id string, to io.Writer) error {
	return nodetest.WriteTar(to, nodetest.Archive(id, "vault:1"))
}

func testImageSuppliers(w *world) {
	w.BuildImage("n2", "app:1", "same")
	w.DeployImage("web", "app:1", "n2")
	w.Nodes["n2"].Engine = namingEngine{w.Nodes["n2"]}
	wantSaves(w, 1)
	w.BuildImage("n1", "vault:1", "same")
	w.DeployImage("vault", "vault:1", "n1", "node.hostname==n1")
	wantSaves(w, 1)

	w.BuildImage("n1", "app:1", "own")
	w.DeployImage("zone", "app:1", "n1", "node.hostname==n1")
	w.DeployImage("stopped", "secret:1", "n1", "node.hostname==n1")
	w.Scale("stopped", 0)
	w.BuildImage("n2", "secret:1", "claimed")
	wantSaves(w, 1)
	claim := map[string][]volumes.FoundImage{"n2": {{ServiceID: "stopped", ID: "claimed", Fingerprint: "claimed", InUse: true}}}
	for _, it := range w.Inventory().Images(claim) {
		if it.Found != nil {
			w.Errorf("n2 supplies the image of %s", it.Service.Name)
		}
	}
	recoverImages(w)
	w.WantImageID("n1", "app:1", "own")
	w.WantImageID("n2", "app:1", "same")
	w.WantImageID("n2", "vault:1", "")
}

func testImageWithoutPolicy(w *world) {
	w.BuildImage("n1", "app:1", "first")
	w.DeployImage("web", "app:1", "n1")
	wantSaves(w, 1)
	w.SetPolicy("", volumebackup.PolicyChange{})
	w.BuildImage("n1", "app:2", "second")
	updateWebImage(w, "app:2")
	wantSaves(w, 1)
	w.BuildImage("n1", "app:3", "third")
	updateWebImage(w, "app:3")
	w.BackUp("", "web")
	w.WantStatus("web=protected")

	w.SetPolicy(workload.LabelledData, volumebackup.PolicyChange{})
	w.BuildImage("n1", "app:4", "fourth")
	updateWebImage(w, "app:4")
	wantSaves(w, 0)
}

// downEngine is a dockerd that does not answer.
type downEngine struct{ *nodetest.Node }

func (downEngine) Containers(context.Context) ([]engine.Container, error) {
	return nil, io.ErrUnexpectedEOF
}

func (downEngine) Image(context.Context, string) (*engine.Image, error) {
	return nil, io.ErrUnexpectedEOF
}
