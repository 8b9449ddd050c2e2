package data_test

import (
	"bytes"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/docker/imagearchive"
)

// buildApp commits an image with each kind of setting, and with a file that names its version.
func buildApp(v *e2e.VolumeRig, name, version string) {
	v.Succeed("m1", fmt.Sprintf(`docker create --name build swarmdr/shell:1 sh && echo %s >%s/version && docker cp %[2]s/version build:/ &&
		docker commit -c 'EXPOSE 80 53/udp' -c 'LABEL a=b' -c 'ENV A=b' -c 'WORKDIR /' -c 'USER 0' -c 'ONBUILD RUN true' -c 'VOLUME /cache' \
			-c 'HEALTHCHECK --interval=1s --retries=2 CMD true' build %s && docker rm build`, version, v.Dir, name))
}

// TestImagesAcrossStores moves images between the classic image store and containerd's, in archives that name another image.
func TestImagesAcrossStores(t *testing.T) {
	tier.Need(t, tier.E2E)
	t.Parallel()
	var rigs []*e2e.VolumeRig
	var clients []*engine.Client
	engines := e2e.InstalledFirst(t)
	for _, version := range engines[:min(2, len(engines))] {
		v := e2e.VolumeRigOf(e2e.NewLoneFixture(t, e2e.SwarmCase{Engine: version}.Lab(1, 0)))
		v.ImportShellImage()
		buildApp(v, "vault:1", fmt.Sprint(len(rigs)))
		c, err := engine.Connect(v.Node("m1").DockerHost(), engine.Options{})
		v.Check(err)
		defer c.Close()
		rigs = append(rigs, v)
		clients = append(clients, c)
	}
	inspect := func(i int, name string) *engine.Image {
		image, err := clients[i].Image(t.Context(), name)
		if image == nil {
			t.Fatalf("%s has no image %s: %v", engines[i], name, err)
		}
		return image
	}
	for from, v := range rigs {
		to := (from + 1) % len(rigs)
		want, own := inspect(from, "vault:1"), inspect(to, "vault:1")
		if len(want.Repositories) > 0 {
			t.Errorf("%s: a local build counts as pulled from %v", engines[from], want.Repositories)
		}
		v.Succeed("m1", "docker save -o "+v.Dir+"/named.tar vault:1 swarmdr/shell:1")
		var archive bytes.Buffer
		v.Check(imagearchive.Copy(&archive, strings.NewReader(v.Read(v.Dir+"/named.tar")), want.Fingerprint))
		id, err := clients[to].LoadImage(t.Context(), &archive)
		v.Check(err)
		if inspect(to, id).Fingerprint != want.Fingerprint || inspect(to, "vault:1").ID != own.ID {
			t.Errorf("from %s to %s, the fingerprint has changed, or the load has replaced an image", engines[from], engines[to])
		}
		if got := rigs[to].Succeed("m1", "docker run --rm --network none "+id+" cat /version"); strings.TrimSpace(got) != fmt.Sprint(from) {
			t.Errorf("the image from %s has the version %q", engines[from], got)
		}
		v.Check(imagearchive.Pipe( // the backups after a recovery save it again
			func(out io.Writer) error { return clients[to].SaveImage(t.Context(), id, out) },
			func(in io.Reader) error { return imagearchive.Copy(io.Discard, in, want.Fingerprint) }))
	}
}

// TestImageThatCannotBeSaved removes the image of a running task. The classic store keeps it, and containerd's may not.
func TestImageThatCannotBeSaved(t *testing.T) {
	e2e.OnOldestAndNewest(t, false, func(t *testing.T, c e2e.SwarmCase) {
		v := newFastRig(t, c.Lab(1, 0))
		v.Configure("")
		v.ImportShellImage()
		buildApp(v, "app:latest", "running")
		v.Succeed("m1", "docker service create --detach --no-resolve-image --no-healthcheck --update-monitor 1ms --stop-signal KILL --name web app:latest sleep infinity")
		v.AwaitInTask("web", "cat /version")
		v.Succeed("m1", "docker rmi -f app:latest")
		buildApp(v, "app:latest", "rebuilt")
		setUpAll(v)
		want := "running"
		if _, stderr, code := v.Try("m1", "volume", "backup"); code != 0 {
			t.Logf("the backup fails:\n%s", stderr)
			const remedy = "docker service update --force web"
			if out, _, _ := v.Try("m1", "status", "-o", "json"); !strings.Contains(out, remedy) {
				t.Fatalf("status lacks the remedy:\n%s", out)
			}
			v.Succeed("m1", remedy)
			v.Must("volume", "backup", "web")
			want = "rebuilt"
		}
		if out, _, _ := v.Try("m1", "status", "-o", "json"); strings.Contains(out, "no-image-backup") {
			t.Errorf("the finding stays:\n%s", out)
		}
		v.Succeed("m1", "docker service scale --detach web=0")
		v.WaitFor("the images to be removed", func() bool {
			out, _ := v.Shell("m1", "docker container prune -f >/dev/null; docker image prune -af >/dev/null; docker images -aq")
			return out == ""
		})
		v.Must(v.RestoreArgs("web")...)
		if got := v.Succeed("m1", "docker run --rm --network none app:latest cat /version"); strings.TrimSpace(got) != want {
			t.Errorf("the restored image is %q, want %q", got, want)
		}
	})
}

// TestImageFromLostRegistry deploys an image by its digest from a registry on the swarm's own host, and loses both.
func TestImageFromLostRegistry(t *testing.T) {
	tier.Need(t, tier.E2E)
	e2e.OnOldestAndNewest(t, false, func(t *testing.T, c e2e.SwarmCase) {
		const image = "127.0.0.1:5000/app:1"
		v := newFastRig(t, c.Lab(1, 0))
		configs, kit := v.BareConfigs(), v.Dir+"/kit.txt"
		v.ImportShellImage()
		v.ImportImage("swarmdr/postgres:1")
		buildApp(v, image, "pushed")
		v.Write(v.Dir+"/registry.yaml", "{version: 0.1, storage: {inmemory: {}}, http: {addr: '127.0.0.1:5000'}}")
		v.Succeed("m1", "docker run -d --network host --stop-signal KILL -v $PWD/registry.yaml:/r.yaml swarmdr/postgres:1 docker-registry serve /r.yaml")
		v.WaitFor("the push", func() bool { _, code := v.Shell("m1", "docker push -q "+image); return code == 0 })
		v.Succeed("m1", "docker service create --detach --no-healthcheck --update-monitor 1ms --stop-signal KILL --name web "+image+" sleep infinity")
		v.AwaitInTask("web", "cat /version")
		v.Succeed("m1", "docker service inspect web | grep app:1@sha256")
		v.SetUp("m1", "--store", v.Store(), "--new-kit", kit, "--volumes", "all")
		v.Must("volume", "backup")
		v.Must("backup", "--mode", "hot")

		v.Succeed("m1", "docker swarm leave --force")
		v.WaitFor("the images to be removed", func() bool {
			out, _ := v.Shell("m1", "docker ps -aq | xargs -r docker rm -f >/dev/null; docker image prune -af >/dev/null; docker images -aq")
			return out == ""
		})
		v.LoseWithSettings(configs)
		flags := []string{"--kit", kit}
		plan := strings.Join(strings.Fields(v.Must(e2e.RecoverPlan(flags)...)), " ")
		out, said, code := v.Try("m1", e2e.RecoverRun(v.Plan("m1", flags).Token, append(flags, "--wait", "15s"))...)
		if code != 0 || !strings.Contains(plan, "app:restored-") {
			t.Fatalf("the run exits with %d:\n%s\n%s%s", code, plan, said, out)
		}
		if got := v.AwaitInTask("web", "cat /version"); got != "pushed\n" {
			t.Errorf("the service has the image %q", got)
		}
	})
}
