package data_test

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

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/s3test"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// TestWorkerWithLimitedCredentials sets up a worker whose credentials allow only its own prefix, backs
// up and restores through its agent, and promotes it.
func TestWorkerWithLimitedCredentials(t *testing.T) {
	tier.Need(t, tier.E2E)
	v := e2e.NewVolumeRig(t, lab.Options{Managers: 1, Workers: 1, Autolock: true})
	configFile := v.Node("w1").ConfigFile()
	v.BeforeSetup()
	v.Write(configFile, regexp.MustCompile(`(?m)^unlock_key_file: .*\n`).ReplaceAllString(v.Read(configFile), ""))
	server, kit, bind := s3test.MinIO(t), filepath.Join(v.Dir, "kit.txt"), v.HostDir()
	bucket := server.Bucket(t)
	forwardTo(v.Fixture, server.Endpoint)
	store := []string{"--store", "s3://" + bucket + "/prod", "--endpoint", server.Endpoint}
	setup := func(flags ...string) []string {
		return append(append([]string{"setup", "--no-agent"}, store...), flags...)
	}
	v.CreateService("own", "--constraint node.role==manager "+lab.TaskImage)
	v.CreateService("files", "--constraint node.role==worker --mount type=bind,src="+bind+",dst=/bind "+lab.TaskImage)
	dir := v.VolumeDir("w1", "files")
	wantVolume, wantBind := v.Fill(dir), v.Fill(bind)
	v.Must(setup("--credentials-file", server.CredentialsFile, "--new-kit", kit)...)

	var r struct {
		Changed bool
		Prefix  string
	}
	before := v.Read(configFile)
	v.Decode(v.On("w1", setup("--dry-run", "-o", "json")...), &r)
	limited := server.PrefixCredentials(t, bucket, "prod/"+r.Prefix)
	v.WantExit(2, "--kit is for managers", "w1", "setup", "--no-agent", "--kit", kit)
	v.WantExit(2, "--unlock-key-file is for managers", "w1", setup("--unlock-key-file", v.Lab.UnlockKeyFile())...)
	v.WantExit(6, "below that prefix", "w1", setup("--credentials-file", server.PrefixCredentials(t, bucket, "prod/other/"))...)
	if v.Read(configFile) != before {
		t.Error("a dry run or a failed setup has changed the configuration")
	}
	t.Log(v.On("w1", setup("--credentials-file", limited, "--bind-path", bind)...))
	v.Decode(v.On("w1", setup("--credentials-file", limited, "--bind-path", bind, "-o", "json")...), &r)
	if r.Changed {
		t.Error("the second setup has changed something")
	}
	if cfg := v.LoadConfig(configFile); cfg.UnlockKeyFile != "" || len(cfg.Recipients)+len(cfg.Schedules) > 0 {
		t.Error("the worker has settings of a manager")
	}

	a := v.Agents()
	a.StartAgent("m1", "w1")
	v.On("m1", "agent", "run", "volumes")
	wantBackups(v, "own", 1)
	wantBackups(v, "files", 1)
	wantOnlyPrefix(v.Fixture, server, limited, bucket, "prod/"+r.Prefix)

	v.Empty(dir)
	v.Empty(bind)
	args := []string{"volume", "restore", "files", "--kit", kit, "--wait", "40s"}
	_, token, _ := strings.Cut(v.Fails("needs a confirmation", args...), " --confirm ")
	v.Must(append(args, "--confirm", strings.SplitN(token, " ", 2)[0])...)
	v.WantFiles(dir, wantVolume)
	v.WantFiles(bind, wantBind)
	v.WantReleased("files", "w1")
	if log := a.LogOf("w1"); strings.Contains(log, "WARN") || strings.Contains(log, "ERROR") || strings.Contains(log, "cannot") {
		t.Errorf("the worker's agent complains:\n%s", log)
	}

	v.Succeed("m1", "docker node promote w1")
	v.WaitFor("w1 is a manager", func() bool { _, code := v.Shell("w1", "docker node ls"); return code == 0 })
	if v.SetUp("w1").Snapshot == "" || v.LoadConfig(configFile).Volumes.BindPaths[0] != bind {
		t.Errorf("the promoted worker has no snapshot, or has lost its bind path:\n%s", v.Read(configFile))
	}
}

// forwardTo makes a server on this machine's loopback answer at the same address on every node.
func forwardTo(f *e2e.Fixture, endpoint string) {
	target, err := url.Parse(endpoint)
	f.Check(err)
	for _, n := range f.Lab.Nodes() {
		listener, err := e2e.ListenIn(n.NetNS(), target.Host)
		f.Check(err)
		proxy := &http.Server{Handler: httputil.NewSingleHostReverseProxy(target), ReadHeaderTimeout: time.Minute}
		go func() { _ = proxy.Serve(listener) }()
		f.Cleanup(func() { _ = proxy.Close() })
	}
}

// wantOnlyPrefix tries the worker's credentials on every object of the bucket.
func wantOnlyPrefix(f *e2e.Fixture, owner *s3test.Server, credentialsFile, bucket, prefix string) {
	c, err := minio.New(strings.TrimPrefix(owner.Endpoint, "http://"), &minio.Options{Creds: credentials.NewFileAWSCredentials(credentialsFile, "default")})
	f.Check(err)
	ctx, denied := f.Context(), ""
	isDenied := func(err error) bool { return minio.ToErrorResponse(err).Code == "AccessDenied" }
	for o := range owner.Client(f.T).Client.ListObjects(ctx, bucket, minio.ListObjectsOptions{Recursive: true}) {
		f.Check(o.Err)
		object, err := c.GetObject(ctx, bucket, o.Key, minio.GetObjectOptions{})
		f.Check(err)
		_, readErr := io.Copy(io.Discard, object)
		if strings.HasPrefix(o.Key, prefix) {
			f.Check(readErr)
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
	v := e2e.NewVolumeRig(t, lab.Options{Managers: 1, Workers: 2})
	v.Configure("")
	a := v.Agents()
	a.StartAgent("w1", "w2")
	v.Succeed("m1", "docker node update --label-add lost=true w1 && docker node update --label-add own=true w2")
	v.CreateService("once", "--restart-condition none --constraint node.hostname==w1 "+lab.TaskImage)
	v.CreateService("labelled", "--constraint node.labels.lost==true "+lab.TaskImage)
	v.CreateService("own", "--constraint node.labels.own==true "+lab.TaskImage)
	want := map[string]map[string]string{}
	for service, node := range map[string]string{"once": "w1", "labelled": "w1", "own": "w2"} {
		want[service] = v.Fill(v.VolumeDir(node, service))
	}
	v.Must("volume", "backup")
	want["own"] = v.Fill(v.VolumeDir("w2", "own"))
	task := v.Succeed("w2", "echo "+e2e.ContainerOf("own"))
	a.EndAgent("w1", syscall.SIGTERM)
	v.Kill("w1")
	v.WaitFor("w1 to be down", func() bool { return strings.Contains(v.Succeed("m1", "docker node ls"), " Down ") })

	flags := []string{"--identity", v.Identity(), "--worker", "w1=" + v.Node("w2").DockerHost()}
	v.Must(e2e.RecoverRun(v.Plan("m1", flags).Token, flags)...)
	for service, files := range want {
		v.WantFiles(v.VolumeDir("w2", service), files)
		v.WantReleased(service, "w2")
	}
	if v.Succeed("w2", "echo "+e2e.ContainerOf("own")) != task {
		t.Error("the node's own task was replaced")
	}
}
