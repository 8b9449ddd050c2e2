package e2e

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httputil"
	"net/url"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/swarmdr/swarmdr/internal/dev/test/s3test"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// TestWorkerWithLimitedCredentials sets up a worker whose credentials allow only its own prefix, backs
// up and restores through its agent, and promotes it.
func TestWorkerWithLimitedCredentials(t *testing.T) {
	tier.Need(t, tier.E2E)
	v := newVolumeRig(t, lab.Options{Managers: 1, Workers: 1, Autolock: true})
	configFile := v.node("w1").ConfigFile()
	v.beforeSetup()
	v.write(configFile, regexp.MustCompile(`(?m)^unlock_key_file: .*\n`).ReplaceAllString(v.read(configFile), ""))
	server, kit, bind := s3test.MinIO(t), filepath.Join(v.dir, "kit.txt"), v.hostDir()
	bucket := server.Bucket(t)
	v.forwardTo(server.Endpoint)
	store := []string{"--store", "s3://" + bucket + "/prod", "--endpoint", server.Endpoint}
	setup := func(flags ...string) []string {
		return append(append([]string{"setup", "--no-agent"}, store...), flags...)
	}
	v.createService("own", "--constraint node.role==manager "+lab.TaskImage)
	v.createService("files", "--constraint node.role==worker --mount type=bind,src="+bind+",dst=/bind "+lab.TaskImage)
	dir := v.volumeDir("w1", "files")
	wantVolume, wantBind := v.fill(dir), v.fill(bind)
	v.must(setup("--credentials-file", server.CredentialsFile, "--new-kit", kit)...)

	var r struct {
		Changed bool
		Prefix  string
	}
	before := v.read(configFile)
	v.decode(v.on("w1", setup("--dry-run", "-o", "json")...), &r)
	limited := server.PrefixCredentials(t, bucket, "prod/"+r.Prefix)
	v.wantExit(2, "--kit is for managers", "w1", "setup", "--no-agent", "--kit", kit)
	v.wantExit(2, "--unlock-key-file is for managers", "w1", setup("--unlock-key-file", v.lab.UnlockKeyFile())...)
	v.wantExit(6, "below that prefix", "w1", setup("--credentials-file", server.PrefixCredentials(t, bucket, "prod/other/"))...)
	if v.read(configFile) != before {
		t.Error("a dry run or a failed setup has changed the configuration")
	}
	t.Log(v.on("w1", setup("--credentials-file", limited, "--bind-path", bind)...))
	v.decode(v.on("w1", setup("--credentials-file", limited, "--bind-path", bind, "-o", "json")...), &r)
	if r.Changed {
		t.Error("the second setup has changed something")
	}
	if cfg := v.loadConfig(configFile); cfg.UnlockKeyFile != "" || len(cfg.Recipients)+len(cfg.Schedules) > 0 {
		t.Error("the worker has settings of a manager")
	}

	a := v.agents()
	a.startAgent("m1", "w1")
	v.on("m1", "agent", "run", "volumes")
	v.wantBackups("own", 1)
	v.wantBackups("files", 1)
	v.wantOnlyPrefix(server, limited, bucket, "prod/"+r.Prefix)

	v.empty(dir)
	v.empty(bind)
	args := []string{"volume", "restore", "files", "--kit", kit, "--wait", "40s"}
	_, token, _ := strings.Cut(v.fails("needs a confirmation", args...), " --confirm ")
	v.must(append(args, "--confirm", strings.SplitN(token, " ", 2)[0])...)
	v.wantFiles(dir, wantVolume)
	v.wantFiles(bind, wantBind)
	v.wantReleased("files", "w1")
	if log := a.log("w1"); strings.Contains(log, "WARN") || strings.Contains(log, "ERROR") || strings.Contains(log, "cannot") {
		t.Errorf("the worker's agent complains:\n%s", log)
	}

	v.succeed("m1", "docker node promote w1")
	v.waitFor("w1 is a manager", func() bool { _, code := v.shell("w1", "docker node ls"); return code == 0 })
	if v.setUp("w1").Snapshot == "" || v.loadConfig(configFile).Volumes.BindPaths[0] != bind {
		t.Errorf("the promoted worker has no snapshot, or has lost its bind path:\n%s", v.read(configFile))
	}
}

// forwardTo makes a server on this machine's loopback answer at the same address on every node.
func (f *fixture) forwardTo(endpoint string) {
	target, err := url.Parse(endpoint)
	f.check(err)
	for _, n := range f.lab.Nodes() {
		listener, err := listenIn(n.NetNS(), target.Host)
		f.check(err)
		proxy := &http.Server{Handler: httputil.NewSingleHostReverseProxy(target), ReadHeaderTimeout: time.Minute}
		go func() { _ = proxy.Serve(listener) }()
		f.Cleanup(func() { _ = proxy.Close() })
	}
}

// wantOnlyPrefix tries the worker's credentials on every object of the bucket.
func (f *fixture) wantOnlyPrefix(owner *s3test.Server, credentialsFile, bucket, prefix string) {
	c, err := minio.New(strings.TrimPrefix(owner.Endpoint, "http://"), &minio.Options{Creds: credentials.NewFileAWSCredentials(credentialsFile, "default")})
	f.check(err)
	ctx, denied := f.Context(), ""
	isDenied := func(err error) bool { return minio.ToErrorResponse(err).Code == "AccessDenied" }
	for o := range owner.Client(f.T).Client.ListObjects(ctx, bucket, minio.ListObjectsOptions{Recursive: true}) {
		f.check(o.Err)
		object, err := c.GetObject(ctx, bucket, o.Key, minio.GetObjectOptions{})
		f.check(err)
		_, readErr := io.Copy(io.Discard, object)
		if strings.HasPrefix(o.Key, prefix) {
			f.check(readErr)
			continue
		}
		_, writeErr := c.PutObject(ctx, bucket, o.Key, strings.NewReader("x"), 1, minio.PutObjectOptions{})
		if !isDenied(readErr) || !isDenied(writeErr) || !isDenied(c.RemoveObject(ctx, bucket, o.Key, minio.RemoveObjectOptions{})) {
			f.Errorf("the worker may read, write or delete %s", o.Key)
		}
		denied += fmt.Sprintln(o.Key)
	}
	for _, want := range []string{"/m1/", "/volume-index/", ".tar.zst.age"} {
		if !strings.Contains(denied, want) {
			f.Errorf("no object with %q was tried:\n%s", want, denied)
		}
	}
	for o := range c.ListObjects(ctx, bucket, minio.ListObjectsOptions{Prefix: "prod/", Recursive: true}) {
		if !isDenied(o.Err) {
			f.Errorf("the worker may list %s: %v", o.Key, o.Err)
		}
	}
}

// TestLostWorkerOntoAnotherNode gives the services of a lost worker to a node that has a label and a service
// of its own. Swarm never restarts one of them.
func TestLostWorkerOntoAnotherNode(t *testing.T) {
	tier.Need(t, tier.E2E)
	v := newVolumeRig(t, lab.Options{Managers: 1, Workers: 2})
	v.configure("")
	a := v.agents()
	a.startAgent("w1", "w2")
	v.succeed("m1", "docker node update --label-add lost=true w1 && docker node update --label-add own=true w2")
	v.createService("once", "--restart-condition none --constraint node.hostname==w1 "+lab.TaskImage)
	v.createService("labelled", "--constraint node.labels.lost==true "+lab.TaskImage)
	v.createService("own", "--constraint node.labels.own==true "+lab.TaskImage)
	want := map[string]map[string]string{}
	for service, node := range map[string]string{"once": "w1", "labelled": "w1", "own": "w2"} {
		want[service] = v.fill(v.volumeDir(node, service))
	}
	v.must("volume", "backup")
	want["own"] = v.fill(v.volumeDir("w2", "own"))
	task := v.succeed("w2", "echo "+containerOf("own"))
	a.endAgent("w1", syscall.SIGTERM)
	v.kill("w1")
	v.waitFor("w1 to be down", func() bool { return strings.Contains(v.succeed("m1", "docker node ls"), " Down ") })

	flags := []string{"--identity", v.identity(), "--worker", "w1=" + v.node("w2").DockerHost()}
	v.must(recoverRun(v.plan("m1", flags).Token, flags)...)
	for service, files := range want {
		v.wantFiles(v.volumeDir("w2", service), files)
		v.wantReleased(service, "w2")
	}
	if v.succeed("w2", "echo "+containerOf("own")) != task {
		t.Error("the node's own task was replaced")
	}
}
