package history_test

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

// TestExport exports a stack on each Docker Engine version, removes it, and deploys the export with
// that version's CLI. The stack must be unchanged.
func TestExport(t *testing.T) {
	tier.Need(t, tier.E2E)
	e2e.OnEngines(t, func(t *testing.T, c e2e.SwarmCase) {
		x := newExportTest(t, c)
		x.prepare()
		x.testRoundTrip()
		x.testHidden()
		x.testLone()
		x.testStack("jobs", "3.10")
		x.testStack("late", "3.13")
		x.testFiles()
	})
}

// exportTest is a lab with one manager, and the docker CLI of the same version.
type exportTest struct {
	*e2e.Fixture
	docker string
}

func newExportTest(t *testing.T, c e2e.SwarmCase) *exportTest {
	t.Helper()
	return &exportTest{e2e.NewFixture(t, c.Lab(1, 0)), filepath.Join(filepath.Dir(filepath.Dir(c.Engine)), "bin/docker")}
}

// allBytes returns binary data that is valid in a secret but not as text.
func allBytes() []byte {
	var all []byte
	for b := range 256 {
		all = append(all, byte(b))
	}
	return all
}

func (x *exportTest) prepare() {
	x.Helper()
	stack, err := os.ReadFile("testdata/shop.yaml")
	x.Check(err)
	x.Write(x.path("shop.yaml"), string(stack))
	x.Write(x.path("bytes"), string(allBytes()))
	x.Write(x.path("page"), e2e.Canary+"{{ .Service.Name }}\r\n\x00")
	x.Write(x.path("shared"), e2e.Canary+"shared")
	x.run1(0, "network", "create", "--driver", "overlay", "--attachable", "proxy")
	x.run1(0, "secret", "create", "shared", x.path("shared"))
	x.run1(0, "stack", "deploy", "-c", x.path("shop.yaml"), "shop")
}

func (x *exportTest) path(name string) string { return filepath.Join(x.Dir, name) }

// run1 runs docker and checks its exit code.
func (x *exportTest) run1(want int, args ...string) string {
	x.Helper()
	return x.runWith(want, nil, args...)
}

func (x *exportTest) runWith(want int, env []string, args ...string) string {
	x.Helper()
	cmd := x.Node("m1").Command(x.Context(), x.docker, args...)
	cmd.Env = append(cmd.Env, env...)
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState == nil || cmd.ProcessState.ExitCode() != want {
		x.Fatalf("%s %s: %v, want %d\n%s", x.docker, strings.Join(args, " "), err, want, out)
	}
	return string(out)
}

// deployAgain redeploys a removed stack. A network that is no longer listed may still be shutting down
// (26.1.5). docker then skips its creation, and fails to find it.
func (x *exportTest) deployAgain(file, stack string) {
	x.Helper()
	args := []string{"stack", "deploy", "-c", file, stack}
	out, err := x.Node("m1").Command(x.Context(), x.docker, args...).CombinedOutput()
	if err == nil {
		return
	}
	x.Logf("%s %v: %v\n%s", x.docker, args, err, out)
	if !regexp.MustCompile(`network \S+ not found`).Match(out) {
		x.FailNow()
	}
	x.run1(0, args...)
}

// export exports from the live manager.
func (x *exportTest) export(out string, args ...string) string {
	x.Helper()
	return x.On("m1", append([]string{"log", "export"}, append(args, "--out", out)...)...)
}

// testRoundTrip also exports the redeployed stack, which must give the same file.
func (x *exportTest) testRoundTrip() {
	first := x.path("first")
	before := x.deployed("shop")
	x.export(first, "stack", "shop", "--reveal")
	index := x.index()
	x.remove("stack", "rm", "shop")
	undone := x.path("undone") // export of the removed stack
	x.export(undone, "stack", "shop", "--reveal", "--at", index)
	x.wantSameFiles(first, undone)
	x.deployAgain(filepath.Join(undone, "compose.yaml"), "shop")
	if diff := cmp.Diff(x.tree(before), x.tree(x.deployed("shop"))); diff != "" {
		x.Errorf("after the deployment of the export:\n%s\nit is\n%s", diff, x.Read(filepath.Join(first, "compose.yaml")))
	}
	if len(before.Services) != 4 || len(before.Networks) != 2 || len(before.Configs) != 1 || len(before.Secrets) != 2 {
		x.Errorf("the stack had no more than %v", before)
	}
	second := x.path("second")
	x.export(second, "stack", "shop", "--reveal")
	x.wantSameFiles(first, second)
	x.wantSecretInTask()
}

func (x *exportTest) wantSameFiles(a, b string) {
	x.Helper()
	for _, name := range []string{"compose.yaml", "secrets/shop_bytes", "secrets/shop_unused", "secrets/shared", "configs/shop_page"} {
		if diff := cmp.Diff(x.Read(filepath.Join(a, name)), x.Read(filepath.Join(b, name))); diff != "" {
			x.Errorf("%s of %s and %s differ:\n%s", name, a, b, diff)
		}
	}
}

// index returns the index of the last log entry.
func (x *exportTest) index() string {
	x.Helper()
	var state struct {
		Index json.Number `json:"index"`
	}
	x.Decode(x.On("m1", "log", "state", "-o", "json"), &state)
	return state.Index.String()
}

// wantSecretInTask checks the secret inside the task of web.
func (x *exportTest) wantSecretInTask() {
	x.Helper()
	var pid string
	defer func() {
		if x.Failed() {
			x.Log(x.run1(0, "service", "ps", "--no-trunc", "shop_web"))
		}
	}()
	x.WaitFor("a task of shop_web runs", func() bool {
		id := strings.TrimSpace(x.run1(0, "ps", "-q", "--no-trunc", "--filter", "label=com.docker.swarm.service.name=shop_web"))
		if id == "" || strings.Contains(id, "\n") {
			return false
		}
		pid = strings.TrimSpace(x.run1(0, "inspect", "--format", "{{.State.Pid}}", id))
		return pid != "0"
	})
	for path, want := range map[string]string{
		"/run/secrets/bytes": string(allBytes()),
		"/etc/shared":        e2e.Canary + "shared",
		"/etc/page":          e2e.Canary + "shop_web\r\n\x00",
	} {
		if got := x.Read("/proc/" + pid + "/root" + path); got != want {
			x.Errorf("the task sees %q in %s, want %q", got, path, want)
		}
	}
}

// testHidden deploys an export without values over the stack. With the values in the environment
// nothing changes. Without them docker fails.
func (x *exportTest) testHidden() {
	dir := x.path("hidden")
	before := x.deployed("shop")
	out := x.export(dir, "stack", "shop", "-o", "json")
	var p struct{ Variables, Files []string }
	x.Decode(out, &p)
	text := x.Read(filepath.Join(dir, "compose.yaml"))
	if len(p.Files) != 1 || strings.Contains(text, e2e.Canary) || strings.Contains(text, "password=") {
		x.Errorf("without --reveal %v has\n%s", p.Files, text)
	}
	if out := x.run1(1, "stack", "deploy", "-c", filepath.Join(dir, "compose.yaml"), "shop"); !strings.Contains(out, "its value was not exported") {
		x.Errorf("without the variables docker says\n%s", out)
	}
	x.runWith(0, x.values(before, p.Variables), "stack", "deploy", "-c", filepath.Join(dir, "compose.yaml"), "shop")
	if diff := cmp.Diff(x.tree(before), x.tree(x.deployed("shop"))); diff != "" {
		x.Errorf("with the variables:\n%s", diff)
	}
}

// values returns the values for the variables of an export.
func (x *exportTest) values(d deployment, variables []string) []string {
	x.Helper()
	known := map[string]string{
		"WEB_LOGGING_MAX_SIZE": "1m", "WEB_LOGGING_MAX_FILE": "2",
		"VOLUME_DATA_TYPE": "tmpfs", "VOLUME_DATA_DEVICE": "tmpfs", "VOLUME_DATA_O": "size=1m", "VOLUME_DATA_LABEL_V": "1",
		"WEB_ENTRYPOINT_1": "/swarmdr", "WEB_COMMAND_1": "lab", "WEB_COMMAND_2": "task",
		"WEB_HEALTHCHECK_TEST_2": "/swarmdr", "WEB_HEALTHCHECK_TEST_3": "version",
		"WEB_LABEL_CONTAINER": "1", "WEB_LABEL_WITH_DOTS_AND_SLASH": "$x", "WEB_DEPLOY_LABEL_SERVICE": "Host(`a`) && $b", "WEB_DEPLOY_LABEL_ON": "off",
		"NETWORK_DEFAULT_LABEL_TIER": "front", "NETWORK_BEHIND_LABEL_DOLLAR": "$1", "SECRET_BYTES_LABEL_KIND": "binary",
	}
	for _, entry := range d.Services["shop_web"].TaskTemplate.ContainerSpec.Env {
		name, value, _ := strings.Cut(entry, "=")
		known["WEB_"+name] = value
	}
	for option, value := range map[string]string{"TYPE": "nfs", "O": "addr=10.0.0.1,password=$p", "DEVICE": ":/x"} {
		known["VOLUME____SERVICE_NAME___NFS_"+option] = value
	}
	var env []string
	for _, v := range variables {
		value, ok := known[v]
		if !ok {
			x.Fatalf("unknown variable %s", v)
		}
		env = append(env, v+"="+value)
	}
	return env
}

// testLone exports a service that belongs to no stack.
func (x *exportTest) testLone() {
	x.run1(0, "secret", "create", "lone", x.path("shared"))
	x.run1(0, "service", "create", "--detach", "--name", "one_lone", "--replicas", "0", "--network", "proxy", "--secret", "lone",
		"--env", e2e.Canary+"A=1", "--mount", "type=volume,source=v,target=/v", "--publish", "mode=host,target=1,published=2",
		"--limit-memory", "64m", "--group", "7", "--host", "a:10.0.0.1", "swarmdr/task:1")
	before := x.service("one_lone")
	_, stderr, code := x.Try("m1", "log", "export", "service", "one_lone", "--reveal", "--out", x.path("lone"))
	if code != 0 || !strings.Contains(stderr, "not exported: service one_lone: task.container.groups\n") {
		x.Errorf("exit %d\n%s", code, stderr)
	}
	x.run1(0, "service", "rm", "one_lone")
	x.run1(0, "stack", "deploy", "-c", x.path("lone/compose.yaml"), "one")
	after := x.service("one_lone")
	// Ignore the fields that a stack adds or that Compose does not support.
	for _, labels := range []map[string]string{after.Labels, after.TaskTemplate.ContainerSpec.Labels} {
		delete(labels, "com.docker.stack.namespace")
		delete(labels, "com.docker.stack.image")
	}
	after.TaskTemplate.Networks[0].Aliases = nil
	before.TaskTemplate.ContainerSpec.Groups = nil
	if diff := cmp.Diff(prune(x.tree(before)), prune(x.tree(after))); diff != "" {
		x.Errorf("after the deployment of the export:\n%s", diff)
	}
	x.remove("stack", "rm", "one")
}

// testStack does a round trip if the CLI supports the file's version. Otherwise the CLI must reject
// the file.
func (x *exportTest) testStack(stack, version string) {
	file := "testdata/" + stack + ".yaml"
	cmd := x.Node("m1").Command(x.Context(), x.docker, "stack", "deploy", "-c", file, stack)
	if out, err := cmd.CombinedOutput(); err != nil {
		if !strings.Contains(string(out), "unsupported Compose file version") {
			x.Errorf("docker refuses %s in other words: %s", file, out)
		}
		return
	}
	x.Logf("%s knows %s", x.docker, file)
	before := x.deployed(stack)
	x.export(x.path(stack), "stack", stack, "--reveal")
	x.remove("stack", "rm", stack)
	again := filepath.Join(x.path(stack), "compose.yaml")
	x.deployAgain(again, stack)
	if diff := cmp.Diff(x.tree(before), x.tree(x.deployed(stack))); diff != "" || !strings.Contains(x.Read(again), "\nversion: \""+version+"\"\n") {
		x.Errorf("after the deployment of the export:\n%s\nit is\n%s", diff, x.Read(again))
	}
	x.remove("stack", "rm", stack)
}

// testFiles: one secret, byte for byte.
func (x *exportTest) testFiles() {
	if got := x.export("-", "secret", "shop_bytes", "--reveal"); !bytes.Equal([]byte(got), allBytes()) {
		x.Errorf("stdout has %q", got)
	}
	x.export(x.path("again"), "secret", "shop_bytes", "--reveal")
	if got := x.Read(x.path("again")); got != string(allBytes()) {
		x.Errorf("the file has %q", got)
	}
}
