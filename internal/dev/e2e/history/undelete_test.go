package history_test

import (
	"context"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/moby/moby/client"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/labtest"
)

// TestUndelete removes a stack and all that it needs, and puts it back.
func TestUndelete(t *testing.T) {
	e2e.OnSwarms(t, labtest.Engines(t), e2e.AutolockFirst, removeAndUndelete)
}

func fates(u e2e.Undeleted) map[string]int {
	counts := map[string]int{}
	for _, o := range u.Objects {
		counts[o.Fate]++
	}
	return counts
}

func removeAndUndelete(t *testing.T, c e2e.SwarmCase) {
	x := newExportTest(t, c)
	x.prepare()
	x.deployIfKnown("jobs", "late")
	x.run1(0, "secret", "create", "bystander", x.path("shared"))
	x.wantSecretInTask()
	before, jobs, late := x.tree(x.deployed("shop")), x.tree(x.deployed("jobs")), x.tree(x.deployed("late"))
	index := x.index()
	bystander := x.run1(0, "secret", "inspect", "bystander")
	x.backupHere()
	for _, stack := range []string{"shop", "jobs", "late"} {
		x.remove("stack", "rm", stack)
	}
	x.WaitFor("the secret is not used", func() bool {
		_, err := x.Client("m1").SecretRemove(x.Context(), "shared", client.SecretRemoveOptions{})
		return err == nil
	})
	x.WaitFor("the network is not used", func() bool {
		_, err := x.Client("m1").NetworkRemove(x.Context(), "proxy", client.NetworkRemoveOptions{})
		return err == nil
	})

	args := []string{"--at", index, "--stack", "shop"}
	plan := x.undelete(args...)
	if fates := fates(plan); fates["create"] != len(plan.Objects) || len(plan.Objects) != 11 {
		t.Errorf("planned: %v", plan.Objects)
	}
	if now := x.deployed("shop"); len(now.Services)+len(now.Secrets)+len(now.Configs)+len(now.Networks) > 0 {
		t.Errorf("a plan has made %v", now)
	}
	x.killAmidServices(args, plan.Token)
	done := x.undelete(append(args, "--confirm", plan.Token)...)
	if fates := fates(done); fates["created"]+fates["back"] != 11 || fates["created"] == 0 || fates["back"] == 0 {
		t.Errorf("done: %v", done.Objects)
	}
	if diff := cmp.Diff(before, x.tree(x.deployed("shop"))); diff != "" {
		t.Errorf("the stack is not as before (-before +now)\n%s", diff)
	}
	x.wantSecretInTask()
	again := x.undelete(append(args, "--confirm", plan.Token)...)
	if fates := fates(again); fates["back"] != 11 {
		t.Errorf("a second run: %v", again.Objects)
	}

	all := []string{"--at", index, "--all-missing"}
	plan = x.undelete(all...)
	x.undelete(append(all, "--confirm", plan.Token)...)
	x.undeleteJobs(all, plan)
	for stack, want := range map[string]any{"jobs": jobs, "late": late} {
		if diff := cmp.Diff(want, x.tree(x.deployed(stack))); diff != "" {
			t.Errorf("stack %s is not as before (-before +now)\n%s", stack, diff)
		}
	}
	if now := x.run1(0, "secret", "inspect", "bystander"); now != bystander {
		t.Errorf("what nobody asked for was\n%s\nand is\n%s", bystander, now)
	}
	x.testConflict(index)
	x.testFromSnapshot()
}

// undeleteJobs checks that jobs were skipped, and then undeletes them by name.
func (x *exportTest) undeleteJobs(args []string, plan e2e.Undeleted) {
	x.Helper()
	if now := x.deployed("jobs"); len(now.Services) > 0 {
		x.Errorf("jobs that nobody named are back: %v", now.Services)
	}
	named := slices.Clone(args)
	for _, o := range plan.Objects {
		if o.Fate == "omitted" {
			named = append(named, "--service", o.Name)
		}
	}
	plan = x.undelete(named...)
	x.undelete(append(named, "--confirm", plan.Token)...)
}

// deployIfKnown deploys the stacks that this version of the docker CLI can read.
func (x *exportTest) deployIfKnown(stacks ...string) {
	x.Helper()
	for _, stack := range stacks {
		cmd := x.Node("m1").Command(x.Context(), x.docker, "stack", "deploy", "-c", "testdata/"+stack+".yaml", stack)
		if out, err := cmd.CombinedOutput(); err != nil && !strings.Contains(string(out), "unsupported Compose file version") {
			x.Errorf("docker refuses %s in other words: %s", stack, out)
		}
	}
}

func (x *exportTest) undelete(args ...string) e2e.Undeleted {
	x.Helper()
	var u e2e.Undeleted
	out := x.On("m1", append([]string{"recover", "undelete", "-o", "json"}, args...)...)
	if strings.Contains(out, e2e.Canary) {
		x.Errorf("a secret is shown:\n%s", out)
	}
	x.Decode(out, &u)
	return u
}

// killAmidServices kills a run after it has created one service. A proxy holds back the request for the next
// one, because the run might otherwise end before the signal arrives.
func (x *exportTest) killAmidServices(args []string, token string) {
	x.Helper()
	socket := x.path("holding.sock")
	listener, err := net.Listen("unix", socket)
	x.Check(err)
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: "docker"})
	proxy.Transport = &http.Transport{DisableKeepAlives: true, DialContext: func(context.Context, string, string) (net.Conn, error) {
		return net.Dial("unix", strings.TrimPrefix(x.Node("m1").DockerHost(), "unix://"))
	}}
	var creations atomic.Int32
	held := make(chan struct{}, 1)
	server := &http.Server{ReadHeaderTimeout: time.Minute, Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasSuffix(r.URL.Path, "/services/create") && creations.Add(1) == 2 {
			held <- struct{}{}
			<-x.Context().Done()
			return
		}
		proxy.ServeHTTP(w, r)
	})}
	go func() { _ = server.Serve(listener) }()
	defer server.Close()

	run := x.Begin("m1", append([]string{"recover", "undelete", "--host", "unix://" + socket, "--confirm", token}, args...)...)
	select {
	case <-held:
	case err := <-run.Ended:
		x.Fatalf("the run has ended before its second service: %v\n%s", err, &run.Said)
	}
	x.Check(run.Cmd.Process.Kill())
	run.End()
}

// testConflict creates a different secret with the name of a removed secret.
func (x *exportTest) testConflict(index string) {
	x.Helper()
	x.run1(0, "secret", "rm", "shop_unused")
	secrets := []string{"--at", index, "--all-secrets"}
	if done := x.undelete(append(secrets, "--confirm", x.undelete(secrets...).Token)...); fates(done)["created"] != 1 {
		x.Errorf("--all-secrets: %v", done.Objects)
	}
	x.run1(0, "secret", "rm", "shop_unused")
	x.run1(0, "secret", "create", "shop_unused", x.path("shared"))
	args := []string{"recover", "undelete", "--at", index, "--secret", "shop_unused"}
	x.WantExit(3, "differs in Data", "m1", args...)
	x.run1(0, "secret", "rm", "shop_unused")
	x.WantExit(1, "not in the log", "m1", "recover", "undelete", "--secret", "shop_unused")
}

func (x *exportTest) backupHere() {
	x.Helper()
	x.On("m1", "backup", "--mode", "hot", "--store", x.Store(), "--recipient", x.Recipient)
}

// testFromSnapshot undeletes a secret from a snapshot.
func (x *exportTest) testFromSnapshot() {
	x.Helper()
	args := []string{"--secret", "shop_unused", "--snapshot", "latest", "--store", x.Store(), "--identity", x.Identity()}
	plan := x.undelete(args...)
	done := x.undelete(append(args, "--confirm", plan.Token)...)
	if len(done.Objects) != 1 || done.Objects[0].Fate != "created" {
		x.Errorf("done: %v", done.Objects)
	}
	x.export(x.path("back"), "secret", "shop_unused", "--reveal")
	if got := x.Read(x.path("back")); got != string(allBytes()) {
		x.Errorf("what is back holds %q", got)
	}
}
