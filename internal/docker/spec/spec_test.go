package spec_test

import (
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gogo/protobuf/types"
	"github.com/google/go-cmp/cmp"
	"github.com/moby/moby/api/types/swarm"
	"github.com/moby/swarmkit/v2/api"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/docker/spec"
)

// TestNothingIsLostSilently fills a spec field by field. Each field must be in the request or be
// reported as unsupported.
func TestNothingIsLostSilently(t *testing.T) {
	empty, err := spec.Service(serviceWith(&api.ContainerSpec{}))
	require.NoError(t, err)
	fields := reflect.TypeFor[api.ContainerSpec]()
	for i := range fields.NumField() {
		c := &api.ContainerSpec{}
		if !set(reflect.ValueOf(c).Elem().Field(i)) {
			continue
		}
		r, err := spec.Service(serviceWith(c))
		require.NoError(t, err)
		if reflect.DeepEqual(r, empty) {
			t.Errorf("%s is lost", fields.Field(i).Name)
		}
	}
}

// set gives a field of a plain type a value.
func set(v reflect.Value) bool {
	switch v.Kind() {
	case reflect.String:
		v.SetString("text")
	case reflect.Bool:
		v.SetBool(true)
	case reflect.Int32, reflect.Int64:
		v.SetInt(1)
	case reflect.Slice:
		if v.Type().Elem().Kind() != reflect.String {
			return false
		}
		v.Set(reflect.ValueOf([]string{"text"}))
	case reflect.Map:
		v.Set(reflect.ValueOf(map[string]string{"key": "text"}))
	default:
		return false
	}
	return true
}

func serviceWith(c *api.ContainerSpec) *api.ServiceSpec {
	return &api.ServiceSpec{
		Annotations: api.Annotations{Name: "web"}, Task: api.TaskSpec{Runtime: &api.TaskSpec_Container{Container: c}},
		Mode: &api.ServiceSpec_Replicated{Replicated: &api.ReplicatedService{}},
	}
}

// Exactly the fields that the API cannot express are reported by name.
func TestUnsupported(t *testing.T) {
	given := serviceWith(&api.ContainerSpec{
		Image: "a", DNSConfig: &api.ContainerSpec_DNSConfig{Nameservers: []string{"10.0.0.1", "none"}},
		Mounts: []api.Mount{{Type: api.MountTypeTmpfs, TmpfsOptions: &api.Mount_TmpfsOptions{Options: "ro"}}},
	})
	given.Task.Networks = []*api.NetworkAttachmentConfig{{Target: "n", Addresses: []string{"10.0.0.9"}}}
	given.Task.Restart = &api.RestartPolicy{Condition: 77, Delay: types.DurationProto(time.Second)}
	before := given.Copy()
	r, err := spec.Service(given)
	require.NoError(t, err)
	slices.Sort(r.Unsupported)
	want := []string{
		"task.container.dns_config.nameservers", "task.container.mounts[0].tmpfs_options.options",
		"task.networks[0].addresses", "task.restart.condition",
	}
	if diff := cmp.Diff(want, r.Unsupported); diff != "" {
		t.Errorf("(-want +got)\n%s", diff)
	}
	if !reflect.DeepEqual(before, given) {
		t.Error("the spec itself was changed")
	}
}

// dockerd stores the options of a tmpfs as a string.
func TestTmpfsOptions(t *testing.T) {
	r, err := spec.Service(serviceWith(&api.ContainerSpec{Image: "a", Mounts: []api.Mount{
		{Type: api.MountTypeTmpfs, TmpfsOptions: &api.Mount_TmpfsOptions{Options: `[["noexec"],["uid","7"]]`}},
	}}))
	require.NoError(t, err)
	got := r.Spec.TaskTemplate.ContainerSpec.Mounts[0].TmpfsOptions.Options
	if !reflect.DeepEqual(got, [][]string{{"noexec"}, {"uid", "7"}}) || len(r.Unsupported) > 0 {
		t.Errorf("%v, and unsupported %v", got, r.Unsupported)
	}
}

// TestService covers a replica count of zero and the deprecated location of the networks.
func TestService(t *testing.T) {
	given := serviceWith(&api.ContainerSpec{Image: "a", PidsLimit: 7, PullOptions: &api.ContainerSpec_PullOptions{RegistryAuth: "auth"}})
	given.Networks = []*api.NetworkAttachmentConfig{{Target: "old"}}
	r, err := spec.Service(given)
	require.NoError(t, err)
	s := r.Spec
	if s.Mode.Replicated == nil || s.Mode.Replicated.Replicas == nil || *s.Mode.Replicated.Replicas != 0 {
		t.Errorf("mode %+v", s.Mode)
	}
	if len(s.TaskTemplate.Networks) != 1 || s.TaskTemplate.Networks[0].Target != "old" {
		t.Errorf("networks %v", s.TaskTemplate.Networks)
	}
	if s.TaskTemplate.Resources.Limits.Pids != 7 || r.RegistryAuth != "auth" || len(r.Unsupported) != 0 {
		t.Errorf("pids %+v, auth %q, unsupported %v", s.TaskTemplate.Resources.Limits, r.RegistryAuth, r.Unsupported)
	}
	given.Task.Runtime = &api.TaskSpec_Generic{Generic: &api.GenericRuntimeSpec{Kind: string(swarm.RuntimePlugin)}}
	if _, err := spec.Service(given); err != spec.ErrNotContainer { //nolint:errorlint // it is returned as it is
		t.Errorf("a plugin: %v", err)
	}
}

func TestNetwork(t *testing.T) {
	o, unsupported := spec.Network(&api.NetworkSpec{
		Annotations: api.Annotations{Name: "n", Labels: map[string]string{"a": "b"}}, Attachable: true, Ipv6Enabled: true,
		DriverConfig: &api.Driver{Name: "overlay", Options: map[string]string{"encrypted": ""}},
		IPAM: &api.IPAMOptions{Configs: []*api.IPAMConfig{
			{Family: api.IPAMConfig_IPV4, Subnet: "10.7.0.0/24", Gateway: "10.7.0.1", Range: "10.7.0.128/25"}, {Subnet: "odd"},
		}},
	})
	if !o.Attachable || o.EnableIPv6 == nil || o.Scope != "swarm" || o.Labels["a"] != "b" {
		t.Errorf("%+v", o)
	}
	if c := o.IPAM.Config[0]; c.Subnet.String() != "10.7.0.0/24" || c.Gateway.String() != "10.7.0.1" || c.IPRange.String() != "10.7.0.128/25" {
		t.Errorf("%+v", c)
	}
	if strings.Join(unsupported, " ") != "IPAM.configs[1].subnet" && strings.Join(unsupported, " ") != "ipam.configs[1].subnet" {
		t.Errorf("unsupported %v", unsupported)
	}
}
