package volume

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
	"github.com/swarmdr/swarmdr/internal/docker/engine"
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
		"damage": testImageInDamagedRepository, "pruned with data": testPrunedImageWithData, "switch": testImageSwitch,
	} {
		tests[name] = func(t *testing.T) {
			w := newWorld(t, "n1", "n2")
			w.setPolicy(workload.AllData, PolicyChange{})
			test(w)
		}
	}
	concurrently(t, tests)
}

func (w *world) buildImage(nodeID, name, id string) {
	require.NoError(w, w.nodes[nodeID].TagImage(w.Context(), id, name))
}

// deployImage creates a service with a task on a node.
func (w *world) deployImage(service, image, nodeID string, constraints ...string) {
	w.change(func() {
		w.preferred = nodeID
		w.state.Services = append(w.state.Services, workload.Service{ID: service, Name: service, Replicas: 1, Image: image, Constraints: constraints})
	})
	w.nodes[nodeID].RunImage(service, image)
}

func (w *world) updateWebImage(image string) {
	w.edit("web", func(s *workload.Service) { s.Image = image })
	w.restart("web", "n1")
	w.nodes["n1"].RunImage("web", image)
}

// wantImageID takes "" for no image.
func (w *world) wantImageID(nodeID, name, want string) {
	w.Helper()
	var got string
	if image, _ := w.nodes[nodeID].Image(w.Context(), name); image != nil {
		got = image.ID
	}
	if got != want {
		w.Errorf("%s has %q as %s, want %q", nodeID, got, name, want)
	}
}

func (w *world) wantSaves(want int) {
	w.Helper()
	w.backUp("")
	if got := w.countSteps("saving the image"); got != want {
		w.Errorf("%d images were saved, want %d: %q", got, want, w.steps)
	}
}

func (w *world) recoverImages() {
	w.Helper()
	if problems := w.loseAll(map[string]string{"n1": "n1", "n2": "n2"})(); len(problems) > 0 {
		w.Error(problems)
	}
}

// wantStateInSnapshot judges the first service without the reports of nodes.
func (w *world) wantStateInSnapshot(want string) {
	w.Helper()
	if v := w.inventory().Judge(inventory.Evidence{})[0]; v.State != want {
		w.Errorf("without reports, %s, want %s", v, want)
	}
}

// editWebImageRecords signs the records of the image of service web again.
func (w *world) editWebImageRecords(edit func(*volumes.Backup)) {
	key, err := w.host.Signer()
	require.NoError(w, err)
	for _, b := range w.backups(workload.ImageOf("web").String()) {
		require.NoError(w, volumes.Delete(w.Context(), b))
		edit(b)
		require.NoError(w, volumes.Put(w.Context(), b.Store, b, key))
	}
}

func testImageInDamagedRepository(w *world) {
	w.buildImage("n1", "web:1", "web")
	w.deployImage("web", "web:1", "n1")
	w.backUp("")
	require.NoError(w, exec.Command("sh", "-c", `rm "$0"/volume-data/*/*/*/data/*/*`, w.store).Run())
	w.deploy("db", nil, volumeAt("rows", "/data"))
	w.restart("db", "n1")
	w.write(w.nodes["n1"].VolumeDir("rows"), files{"rows": "rows"})
	w.backUp("the repository is damaged")
	if v := w.verdictOf(w.report(), "web"); v.State != inventory.Protected {
		w.Errorf("after the run that has found the damage, %s", v)
	}
	require.NoError(w, w.drill())
}

func testRegistries(w *world) {
	pinned := "registry.internal:5000/web:2@sha256:" + strings.Repeat("0", 64)
	w.buildImage("n1", pinned, "web")
	w.buildImage("n1", "registry.internal:5000/built:1", "built")
	w.buildImage("n1", "registry.internal:5000/pulled:1", "own"+nodetest.Pulled)
	w.buildImage("n1", "nginx:1", "nginx"+nodetest.Pulled)
	w.deployImage("a", pinned, "n1")
	w.deployImage("b", "registry.internal:5000/pulled:1", "n1")
	w.deployImage("c", "nginx:1", "n1")
	for _, policy := range []string{"", workload.LabelledData, workload.AllData} {
		w.setPolicy(policy, PolicyChange{})
		w.wantStateInSnapshot(inventory.Unprotected)
		rule := regexp.MustCompile("`swarmdr volume policy --exclude '?([^`']+)").FindStringSubmatch(fmt.Sprint(w.report().Problems()))
		if rule == nil {
			w.Fatalf("the policy %q gives no command for the registry: %v", policy, w.report().Problems())
		}
		w.setPolicy(policy, PolicyChange{Exclude: rule[1:]})
		w.wantStatus("a=protected b=protected c=protected")
		w.setPolicy(policy, PolicyChange{Remove: rule[1:]})
	}
	w.wantSaves(2)
	if v := w.verdictOf(w.report(), "a"); !strings.Contains(v.Note, "by a digest") {
		w.Errorf("the verdict does not say that a pinned image needs a command: %+v", v)
	}

	w.deployImage("d", "registry.internal:5000/built:1", "n1")
	if got := fmt.Sprint(w.report().Problems()); strings.Contains(got, "registry:") {
		w.Errorf("the command for the registry does not help an image that was never pushed: %s", got)
	}
	w.setPolicy(workload.AllData, PolicyChange{Exclude: []string{"registry:registry.internal:5000"}})
	w.wantSaves(1)
}

// The advice replaces the task, which must not move away from its volume.
func testPrunedImageWithData(w *world) {
	w.buildImage("n1", "app:1", "first")
	w.deployImage("web", "app:1", "n1")
	w.edit("web", func(s *workload.Service) { s.Mounts = []workload.Mount{volumeAt("files", "/data")} })
	w.write(w.nodes["n1"].VolumeDir("files"), files{"page": "text"})
	w.buildImage("n1", "app:1", "second")
	w.nodes["n1"].RemoveImage("first")
	w.backUp("To pin it, run `docker service update --constraint-add node.hostname==")
}

func testIncompleteImage(w *world) {
	w.buildImage("n1", "app:1", "first")
	w.deployImage("web", "app:1", "n1")
	w.nodes["n1"].LacksLayers = true
	w.backUp("it has 0 of 1 layers")
	if len(w.backups("")) > 0 {
		w.Error("an incomplete archive has a record")
	}
	w.wantStatus("web=unprotected data-backup-failed no-image-backup")
}

func testImagePlatforms(w *world) {
	w.editNode("n1", func(n *workload.Node) { n.Platform = workload.Platform{OS: "linux", Arch: "x86_64"} })
	w.editNode("n2", func(n *workload.Node) { n.Platform = workload.Platform{OS: "linux", Arch: "aarch64"} })
	w.host.Config.Volumes.Retention = config.Retention{Last: 1}
	w.buildImage("n1", "app:1", "app")
	w.buildImage("n2", "app:1", "app"+nodetest.ARM)
	w.deployImage("web", "app:1", "n1")
	w.wantSaves(1)
	w.editWebImageRecords(makeOld)
	w.change(func() { w.preferred = "n2" })
	w.scale("web", 2)
	w.wantStatus("web=unprotected no-image-backup")
	w.wantStateInSnapshot(inventory.NotKnown)
	w.wantSaves(1)
	w.wantSaves(0)
	w.wantStatus("web=protected")
	w.recoverImages()
	w.wantImageID("n1", "app:1", "app")
	w.wantImageID("n2", "app:1", "app"+nodetest.ARM)

	finish := w.loseAll(map[string]string{"n1": "n1"})
	w.editNode("n1", func(n *workload.Node) { n.Platform.Arch = "aarch64" })
	finish()
	w.wantImageID("n1", "app:1", "app"+nodetest.ARM)
}

func makeOld(b *volumes.Backup) {
	b.Started = b.Started.Add(-keepReplacedImage - time.Hour)
	b.Finished = b.Started
}

func testRebuiltImage(w *world) {
	n := w.nodes["n1"]
	w.buildImage("n1", "app:1", "first")
	w.deployImage("web", "app:1", "n1")
	w.buildImage("n1", "app:1", "second")
	w.wantSaves(1)
	n.RemoveImage("first")
	w.wantSaves(0)
	w.wantStatus("web=protected")

	w.updateWebImage("app:1")
	w.buildImage("n1", "app:1", "third")
	n.RemoveImage("second")
	w.wantStatus("web=unprotected no-image-backup")
	w.backUp("`docker service update --force web` and then `swarmdr volume backup web`")
	w.wantStateInSnapshot(inventory.NotKnown)
	w.updateWebImage("app:1")
	w.backUp("", "web")
	w.wantStatus("web=protected")
	w.recoverImages()
	w.wantImageID("n1", "app:1", "third")
}

func testImageDuringUpdate(w *world) {
	w.buildImage("n1", "app:1", "first")
	w.buildImage("n1", "app:2", "second")
	w.deployImage("web", "app:1", "n1")
	w.edit("web", func(s *workload.Service) { s.Image = "app:2" })
	w.wantSaves(1)
	w.recoverImages()
	w.wantImageID("n1", "app:2", "second")
}

func testPrunedImage(w *world) {
	w.deployImage("web", "app:1", "n1")
	w.scale("web", 0)
	w.wantSaves(0)
	w.wantStatus("web=unprotected no-image-backup")
	w.wantStateInSnapshot(inventory.NotKnown)
	w.buildImage("n2", "app:1", "first")
	w.wantSaves(1)
	w.nodes["n2"].RemoveImage("first")
	w.wantStatus("web=protected")
	w.wantStateInSnapshot(inventory.Protected)

	w.scale("web", 1)
	w.nodes["n1"].Engine = downEngine{w.nodes["n1"]}
	w.wantStatus("web=unknown no-image-backup")
}

func testUncheckedImage(w *world) {
	w.buildImage("n1", "app:1", "first")
	w.deployImage("web", "app:1", "n1")
	w.wantSaves(1)
	w.editWebImageRecords(func(b *volumes.Backup) {
		b.Image = &volumes.Image{Name: b.Image.Name, Fingerprint: b.Image.Fingerprint[:24], Recipients: b.Image.Recipients}
	})
	w.wantStatus("web=unknown no-image-backup")
	w.mustRestore("web", RestoreOptions{})
	w.wantImageID("n2", "app:1", "first")
	w.wantSaves(1)
	w.wantStatus("web=protected")
}

func (w *world) releaseImage(version string) {
	w.buildImage("n1", "app:"+version, version)
	w.updateWebImage("app:" + version)
	w.backUp("")
}

func testImageOfOlderSnapshot(w *world) {
	w.host.Config.Volumes.Retention = config.Retention{Last: 1}
	w.deployImage("web", "app:1", "n1")
	beforeBackup := time.Now()
	w.releaseImage("1")
	w.releaseImage("2")
	w.edit("web", func(s *workload.Service) { s.Image = "app:1" })
	for _, point := range []time.Time{{}, beforeBackup} {
		w.point = point
		w.recoverImages()
		w.wantImageID("n1", "app:1", "1")
	}
}

func testImageRetention(w *world) {
	w.host.Config.Volumes.Retention = config.Retention{Last: 1}
	w.deployImage("web", "app:1", "n1")
	w.releaseImage("1")
	w.releaseImage("2")
	w.nodes["n1"].RemoveImage("1")
	w.updateWebImage("app:1")
	w.wantSaves(0)
	w.wantStatus("web=protected")
	w.editWebImageRecords(makeOld)
	w.releaseImage("3")
	if got := w.backups("_image.web"); len(got) != 2 || got[1].Image.Name != "app:1" {
		w.Errorf("want only the last two images, got %v after %q", got, w.steps)
	}

	// The older one stays as long as a snapshot from its time, and then expires without another deployment.
	w.editWebImageRecords(makeOld)
	manifest := filepath.Join(w.store, snapshot.NewName(w.cluster, "n1", w.backups("_image.web")[1].Started).Manifest())
	require.WriteFile(w.T, manifest, "{}")
	w.wantSaves(0)
	w.wantBackups("_image.web", 2)
	require.NoError(w, os.Remove(manifest))
	w.wantSaves(0)
	w.wantBackups("_image.web", 1)
}

// namingEngine exports each image with the name of another one.
type namingEngine struct{ *nodetest.Node }

func (namingEngine) SaveImage(_ context.Context, id string, to io.Writer) error {
	return nodetest.WriteTar(to, nodetest.Archive(id, "vault:1"))
}

func testImageSuppliers(w *world) {
	w.buildImage("n2", "app:1", "same")
	w.deployImage("web", "app:1", "n2")
	w.nodes["n2"].Engine = namingEngine{w.nodes["n2"]}
	w.wantSaves(1)
	w.buildImage("n1", "vault:1", "same")
	w.deployImage("vault", "vault:1", "n1", "node.hostname==n1")
	w.wantSaves(1)

	w.buildImage("n1", "app:1", "own")
	w.deployImage("zone", "app:1", "n1", "node.hostname==n1")
	w.deployImage("stopped", "secret:1", "n1", "node.hostname==n1")
	w.scale("stopped", 0)
	w.buildImage("n2", "secret:1", "claimed")
	w.wantSaves(1)
	claim := map[string][]volumes.FoundImage{"n2": {{ServiceID: "stopped", ID: "claimed", Fingerprint: "claimed", InUse: true}}}
	for _, it := range w.inventory().Images(claim) {
		if it.Found != nil {
			w.Errorf("n2 supplies the image of %s", it.Service.Name)
		}
	}
	w.recoverImages()
	w.wantImageID("n1", "app:1", "own")
	w.wantImageID("n2", "app:1", "same")
	w.wantImageID("n2", "vault:1", "")
}

func testImageWithoutPolicy(w *world) {
	w.buildImage("n1", "app:1", "first")
	w.deployImage("web", "app:1", "n1")
	w.wantSaves(1)
	w.setPolicy("", PolicyChange{})
	w.buildImage("n1", "app:2", "second")
	w.updateWebImage("app:2")
	w.wantSaves(1)
	w.buildImage("n1", "app:3", "third")
	w.updateWebImage("app:3")
	w.backUp("", "web")
	w.wantStatus("web=protected")

	w.setPolicy(workload.LabelledData, PolicyChange{})
	w.buildImage("n1", "app:4", "fourth")
	w.updateWebImage("app:4")
	w.wantSaves(0)
}

// downEngine is a dockerd that does not answer.
type downEngine struct{ *nodetest.Node }

func (downEngine) Containers(context.Context) ([]engine.Container, error) {
	return nil, io.ErrUnexpectedEOF
}

func (downEngine) Image(context.Context, string) (*engine.Image, error) {
	return nil, io.ErrUnexpectedEOF
}
