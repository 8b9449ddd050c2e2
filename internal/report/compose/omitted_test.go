package compose_test

import (
	"strings"
	"testing"

	"github.com/moby/swarmkit/v2/api"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/report/compose"
)

func TestDefaultGatewayIsNoLoss(t *testing.T) {
	for _, c := range []struct {
		subnet, gateway string
		lost            int
	}{
		{"10.7.0.0/24", "10.7.0.1", 0},
		{"10.7.0.128/25", "10.7.0.129", 0},
		{"fd00:7::/64", "fd00:7:0::1", 0},
		{"10.7.0.0/23", "10.7.1.1", 1},
	} {
		n := &api.Network{ID: "network-id"}
		n.Spec.Annotations.Name = "shop_default"
		own(&n.Spec.Annotations)
		n.Spec.IPAM = &api.IPAMOptions{Configs: []*api.IPAMConfig{{Subnet: c.subnet, Gateway: c.gateway}}}
		p, err := compose.Stack(compose.Swarm{Services: attached(), Networks: []*api.Network{n}}, "shop", false)
		require.NoError(t, err)
		if len(p.NotExported) != c.lost {
			t.Errorf("%s in %s: not exported: %q", c.gateway, c.subnet, p.NotExported)
		}
	}
}

func TestCredentialSpecIsNoLoss(t *testing.T) {
	config := &api.Config{ID: "config-id", Spec: api.ConfigSpec{Annotations: api.Annotations{Name: "gmsa"}}}
	for kind, spec := range map[string]*api.Privileges_CredentialSpec{
		"file":     {Source: &api.Privileges_CredentialSpec_File{File: "gmsa"}},
		"registry": {Source: &api.Privileges_CredentialSpec_Registry{Registry: "gmsa"}},
		"config":   {Source: &api.Privileges_CredentialSpec_Config{Config: config.ID}},
	} {
		services := attached()
		c := services[0].Spec.Task.GetContainer()
		c.Privileges = &api.Privileges{CredentialSpec: spec}
		if kind == "config" {
			c.Configs = []*api.ConfigReference{{ConfigID: config.ID, ConfigName: "gmsa", Target: &api.ConfigReference_Runtime{Runtime: &api.RuntimeTarget{}}}}
		}
		p, err := compose.Stack(compose.Swarm{Services: services, Configs: []*api.Config{config}}, "shop", false)
		require.NoError(t, err)
		if len(p.NotExported) > 0 || !strings.Contains(string(p.YAML), "credential_spec:\n      "+kind+": gmsa") {
			t.Errorf("%s:\n%s", kind, p.YAML)
		}
	}
}

func TestHeadNamesTheVersion(t *testing.T) {
	for score, want := range map[int64]string{0: "3.9", 100: "3.13"} {
		services := attached()
		services[0].Spec.Task.GetContainer().OomScoreAdj = score
		p, err := compose.Stack(compose.Swarm{Services: services}, "shop", false)
		require.NoError(t, err)
		if head, _, _ := strings.Cut(string(p.YAML), "\n\n"); !strings.Contains(head, "Compose version "+want+".") {
			t.Errorf("no version %s in\n%s", want, head)
		}
	}
}
