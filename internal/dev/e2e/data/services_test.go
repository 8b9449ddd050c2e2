package data_test

import (
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	gocmp "github.com/google/go-cmp/cmp"
	"github.com/moby/moby/api/types/swarm"
	"github.com/moby/moby/client"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/ops/services"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

// TestServices: the API and the raft log give the same description of the application, and
// the printed remedy removes its risk.
func TestServices(t *testing.T) {
	tier.Need(t, tier.E2E)
	e2e.OnSwarms(t, e2e.InstalledFirst(t), e2e.AutolockFirst, func(t *testing.T, c e2e.SwarmCase) {
		f := e2e.NewFixture(t, c.Lab(1, 1))
		a := f.DeployApplication("m1", "w1")
		settledTasks(f)
		live := servicesOf(f)
		want := map[string][]string{
			"web": nil, "monitor": nil, "server": nil, "client": nil, "db": {workload.DataNotPinned}, "panel": {workload.DataNotPinned},
			"byid": {workload.PinnedByID, workload.SingleNode}, "byname": {workload.SingleNode}, "bylabel": {workload.SingleNode},
		}
		got := map[string][]string{}
		for _, n := range live.Services {
			got[n.Name] = nil
			for _, r := range n.Risks {
				if r.Code != workload.ImageNotResolved {
					got[n.Name] = append(got[n.Name], r.Code)
				}
			}
		}
		if diff := gocmp.Diff(want, got); diff != "" {
			t.Errorf("risks (-want +got):\n%s", diff)
		}
		f.Backup("m1", "--mode", "hot")
		if diff := gocmp.Diff(live, servicesOf(f, "--snapshot", "latest", "--store", f.Store(), "-i", f.Identity())); diff != "" {
			t.Errorf("(-API +snapshot):\n%s", diff)
		}

		remedy := regexp.MustCompile("`(docker service update) ([^`]+)`").FindStringSubmatch(f.On("m1", "services", "db"))
		if remedy == nil {
			t.Fatal("no remedy for db")
		}
		f.Succeed("m1", remedy[1]+" --detach --no-resolve-image "+remedy[2])
		settledTasks(f)
		if out, _, code := f.Try("m1", "services", "db", "--if-stopped", "w1"); code != 8 || strings.Contains(out, "separated") {
			t.Errorf("the pinned db: exit %d\n%s", code, out)
		}
		a.WantData("m1")
		testCheckImages(f)
	})
}

func servicesOf(f *e2e.Fixture, args ...string) (r services.Report) {
	f.Helper()
	out, stderr, code := f.Try("m1", append([]string{"services", "-o", "json"}, args...)...)
	if code != 0 && code != 8 {
		f.Fatalf("services %s: exit %d\n%s", args, code, stderr)
	}
	f.Decode(out, &r)
	return r
}

// testCheckImages has the real dockerd query a fake registry on its loopback, which has one image and
// one password.
func testCheckImages(f *e2e.Fixture) {
	const password = "swarmdr-canary"
	manifest := fmt.Sprintf(`{"schemaVersion":2,"mediaType":%q,"manifests":[]}`, "application/vnd.docker.distribution.manifest.list.v2+json")
	l, err := e2e.ListenIn(f.Node("m1").NetNS(), "127.0.0.1:0")
	f.Check(err)
	registry := &httptest.Server{Listener: l, Config: &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Docker-Distribution-API-Version", "registry/2.0")
		switch _, given, _ := r.BasicAuth(); {
		case given != password:
			w.Header().Set("WWW-Authenticate", `Basic realm="test"`)
			w.WriteHeader(http.StatusUnauthorized)
		case r.URL.Path == "/v2/":
		case strings.HasPrefix(r.URL.Path, "/v2/shop/manifests/"):
			w.Header().Set("Content-Type", "application/vnd.docker.distribution.manifest.list.v2+json")
			w.Header().Set("Docker-Content-Digest", fmt.Sprintf("sha256:%x", sha256.Sum256([]byte(manifest))))
			w.Header().Set("Content-Length", strconv.Itoa(len(manifest)))
			io.WriteString(w, manifest)
		default:
			http.NotFound(w, r)
		}
	})}}
	registry.Start()
	defer registry.Close()
	for _, c := range []struct {
		name, image, password string
		code                  int
	}{{"pullable", "shop", password, 0}, {"old-password", "shop", "swarmdr-canary-old", 8}, {"deleted", "gone", password, 8}} {
		_, err := f.Client("m1").ServiceCreate(f.Context(), client.ServiceCreateOptions{
			EncodedRegistryAuth: base64.URLEncoding.EncodeToString(fmt.Appendf(nil, `{"username":"u","password":%q}`, c.password)),
			Spec: swarm.ServiceSpec{
				Annotations: swarm.Annotations{Name: c.name}, Mode: swarm.ServiceMode{Replicated: &swarm.ReplicatedService{Replicas: new(uint64(0))}},
				TaskTemplate: swarm.TaskSpec{ContainerSpec: &swarm.ContainerSpec{Image: l.Addr().String() + "/" + c.image + ":1"}},
			},
		})
		f.Check(err)
		out, stderr, code := f.Try("m1", "services", c.name, "--check-images")
		if code != c.code || strings.Contains(out, workload.ImageNotResolved) || strings.Contains(out+stderr, password) {
			f.Errorf("%s: exit %d, want %d\n%s%s", c.name, code, c.code, out, stderr)
		}
	}
}

// settledTasks waits until each desired task runs or has no suitable node, and no update is in
// progress. It returns the desired tasks by service name.
func settledTasks(f *e2e.Fixture) (byService map[string][]swarm.Task) {
	f.Helper()
	var last string
	var since time.Time
	f.Poll(250*time.Millisecond, "the tasks to settle", func() bool {
		list, err := f.Client("m1").ServiceList(f.Context(), client.ServiceListOptions{})
		tasks, tasksErr := f.Client("m1").TaskList(f.Context(), client.TaskListOptions{})
		if err != nil || tasksErr != nil { // a promotion interrupts the API
			return false
		}
		byService = map[string][]swarm.Task{}
		var states []string
		settled := true
		for _, s := range list.Items {
			for _, t := range tasks.Items {
				running := t.Status.State == swarm.TaskStateRunning
				switch {
				case t.ServiceID != s.ID:
				case t.DesiredState == swarm.TaskStateRunning:
					settled = settled && (running || strings.Contains(t.Status.Err, "no suitable node"))
					byService[s.Spec.Name], states = append(byService[s.Spec.Name], t), append(states, t.ID+string(t.Status.State))
				case running || t.DesiredState == swarm.TaskStateReady:
					settled = false
				}
			}
			r := s.Spec.Mode.Replicated
			settled = settled && (r == nil || len(byService[s.Spec.Name]) == int(*r.Replicas))
		}
		slices.Sort(states)
		if now := strings.Join(states, " "); now != last || !settled {
			last, since = now, time.Now()
		}
		return time.Since(since) > 2*time.Second // the orchestrator reacts to a change within that time
	})
	return byService
}
