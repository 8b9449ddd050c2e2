package compose_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/docker/cli/cli/compose/template"
	"github.com/gogo/protobuf/types"
	"github.com/moby/swarmkit/v2/api"
	"go.yaml.in/yaml/v3"
	"pgregory.net/rapid"

	"github.com/swarmdr/swarmdr/internal/dev/test/labtest"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/report/compose"
)

// clients returns the Docker CLIs that can check a Compose file without dockerd, which 20.10 cannot.
// internal/dev/e2e deploys with all versions.
func clients(t *testing.T) []string {
	t.Helper()
	var found []string
	for _, dockerd := range labtest.Engines(t) {
		docker := filepath.Join(filepath.Dir(filepath.Dir(dockerd)), "bin/docker")
		if help, err := exec.Command(docker, "stack", "config", "--help").Output(); err == nil && strings.Contains(string(help), "docker stack config") {
			found = append(found, docker)
		}
	}
	if len(found) < 2 {
		tier.Missing(t, "engines with docker stack config: run testfixtures/engines.sh")
	}
	return found
}

// parse lets docker read a project. Each variable has its own name as value.
func parse(t *testing.T, docker string, p *compose.Project) string {
	t.Helper()
	cmd := exec.Command(docker, "stack", "config", "-c", "-")
	cmd.Stdin = strings.NewReader(string(p.YAML))
	cmd.Env = append(os.Environ(), "DOCKER_HOST=unix:///nowhere")
	for _, v := range p.Variables {
		cmd.Env = append(cmd.Env, v+"=value-of-"+v)
	}
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s\nof\n%s", docker, err, out, p.YAML)
	}
	return string(out)
}

// TestDockerReads checks that docker reads all parts of a file that uses
// everything.
func TestDockerReads(t *testing.T) {
	tier.Need(t, tier.E2E)
	for _, docker := range clients(t) {
		if out := parse(t, docker, export(t, true)); strings.Contains(out, "unsupported") {
			t.Errorf("%s: %s", docker, out)
		}
		for choice := range 4 {
			svc := &api.Service{ID: "service-id"}
			filled(&svc.Spec, choice)
			if !strings.Contains(docker, "28") { // Compose 3.13 is newer than 26.1
				without313(&svc.Spec.Task)
			}
			svc.Spec.Task.GetContainer().Ulimits = []*api.ContainerSpec_Ulimit{{Name: "nofile", Soft: 1, Hard: 2}}
			p, err := compose.Service(compose.Swarm{Services: []*api.Service{svc}}, "service-id", true)
			if err != nil {
				t.Fatal(err)
			}
			wantTokens(t, docker, p)
		}
	}
}

func without313(task *api.TaskSpec) {
	c := task.GetContainer()
	c.OomScoreAdj = 0
	for _, n := range task.Networks {
		n.DriverAttachmentOpts = nil
	}
	for i := range c.Mounts {
		c.Mounts[i].VolumeOptions.Subpath = ""
	}
}

var token = regexp.MustCompile(`(text|key)\d+`)

func wantTokens(t *testing.T, docker string, p *compose.Project) {
	t.Helper()
	out := parse(t, docker, p)
	_, body, _ := strings.Cut(string(p.YAML), "\nversion:")
	for _, want := range token.FindAllString(body, -1) {
		if !regexp.MustCompile(want + `\b`).MatchString(out) {
			t.Errorf("%s does not read %s in\n%s\nbut\n%s", docker, want, p.YAML, out)
		}
	}
}

// TestVariables checks that each value that was not exported can be given as a
// variable.
func TestVariables(t *testing.T) {
	tier.Need(t, tier.E2E)
	p := export(t, false)
	for _, docker := range clients(t) {
		out := parse(t, docker, p)
		for _, v := range p.Variables {
			if !strings.Contains(out, "value-of-"+v) && !strings.Contains(strings.Join(p.Notes, " "), "${"+v+"?") {
				t.Errorf("%s: no value of %s in\n%s", docker, v, out)
			}
		}
		cmd := exec.Command(docker, "stack", "config", "-c", "-")
		cmd.Stdin = strings.NewReader(string(p.YAML))
		if out, err := cmd.CombinedOutput(); err == nil || !strings.Contains(string(out), "its value was not exported") {
			t.Errorf("%s without the variables: %v\n%s", docker, err, out)
		}
	}
}

// TestText checks that any text survives YAML and Docker's variables unchanged.
func TestText(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		want := rapid.OneOf(rapid.String(), rapid.StringMatching(`[-yn~:#{}$"'0-9oxe. _/+\n\t=<&*!|>%@,\[\]]{1,8}`)).Draw(t, "text")
		svc := attached()[0]
		c := svc.Spec.Task.GetContainer()
		c.Args, c.Labels = []string{want}, map[string]string{"a" + want: want}
		c.Init = &types.BoolValue{}
		p, err := compose.Service(compose.Swarm{Services: []*api.Service{svc}}, "shop_web", true)
		if err != nil {
			t.Fatal(err)
		}
		var file struct {
			Services map[string]struct {
				Command []string
				Labels  map[string]string
			}
		}
		if err := yaml.Unmarshal(p.YAML, &file); err != nil {
			t.Fatal(err)
		}
		read := file.Services["web"]
		for _, escaped := range []string{read.Command[0], read.Labels["a"+want]} {
			got, err := template.Substitute(escaped, func(string) (string, bool) { return "wrong", true })
			if err != nil || got != want {
				t.Errorf("got %q, %v, want %q", got, err, want)
			}
		}
	})
}
