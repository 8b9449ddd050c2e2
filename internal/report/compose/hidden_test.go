package compose_test

import (
	"os/exec"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/moby/swarmkit/v2/api"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/report/compose"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
)

// Every field is filled, so the test also fails for a path that is added to raftlog's list later.
func TestExportHidesWhatTheLogHides(t *testing.T) {
	for choice := range 4 {
		svc, network := &api.Service{ID: "service-id"}, &api.Network{ID: "network-id"}
		secret, config := &api.Secret{ID: "secret-id"}, &api.Config{ID: "config-id"}
		f := &filler{choice: choice}
		for _, spec := range []any{&svc.Spec, &network.Spec, &secret.Spec, &config.Spec} {
			f.fill(reflect.ValueOf(spec).Elem(), single)
		}
		svc.Spec.Task.Networks[0].Target = network.ID
		network.Spec.Ingress = false
		for _, notes := range []*api.Annotations{&svc.Spec.Annotations, &secret.Spec.Annotations, &config.Spec.Annotations} {
			own(notes)
		}
		if choice%2 == 0 {
			own(&network.Spec.Annotations)
		}
		var inLog []string
		for _, v := range []api.StoreObject{svc, network, secret, config} {
			o, err := raftlog.NewObject(v)
			require.NoError(t, err)
			text, err := o.AppendJSON(nil, false)
			require.NoError(t, err)
			inLog = append(inLog, token.FindAllString(string(text), -1)...)
		}
		swarm := compose.Swarm{Services: []*api.Service{svc}, Networks: []*api.Network{network}, Secrets: []*api.Secret{secret}, Configs: []*api.Config{config}}
		tokens := func(reveal bool) []string {
			p, err := compose.Stack(swarm, "shop", reveal)
			require.NoError(t, err)
			return token.FindAllString(everything(p), -1)
		}
		exported := tokens(false)
		for _, value := range exported {
			if !slices.Contains(inLog, value) {
				t.Errorf("choice %d: only the export shows %s", choice, value)
			}
		}
		for _, value := range tokens(true) {
			_, isOfExternalSecret := secret.Spec.Driver.Options[value]
			if slices.Contains(inLog, value) && !slices.Contains(exported, value) && !isOfExternalSecret {
				t.Errorf("choice %d: only the export hides %s", choice, value)
			}
		}
	}
}

func TestCreateCommandsNeedTheirVariables(t *testing.T) {
	s := shop()
	s.Secrets[1].Spec.Annotations = notes("shared", "it's", canary, "com.docker.x", "a b")
	p, err := compose.Stack(s, "shop", false)
	require.NoError(t, err)
	_, command, _ := strings.Cut(strings.Join(p.Notes, "\n"), "secret shared must exist: ")
	command, _, _ = strings.Cut(command, "\n")
	run := func(env ...string) (string, error) {
		cmd := exec.Command("sh", "-c", `docker() { printf '%s|' "$@"; }; `+command)
		cmd.Env = env
		out, err := cmd.CombinedOutput()
		return string(out), err
	}
	const variable = "SECRET_SHARED_LABEL_IT_S"
	if out, err := run(); err == nil || !strings.Contains(out, variable+": its value was not exported") || !slices.Contains(p.Variables, variable) {
		t.Errorf("%s without the variables %v: %v: %s", command, p.Variables, err, out)
	}
	if out, err := run(variable + `=$x "y"  *`); err != nil || out != `secret|create|--label|com.docker.x=a b|--label|it's=$x "y"  *|shared|FILE|` {
		t.Errorf("%s: %v: %s", command, err, out)
	}
}
