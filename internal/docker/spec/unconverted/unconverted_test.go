package unconverted

import (
	"math"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/gogo/protobuf/types"
	"github.com/moby/swarmkit/v2/api"
)

func TestPop(t *testing.T) {
	labels := map[string]string{"a": "b"}
	notes := api.Annotations{Name: "web", Labels: labels}
	if got := Pop(&notes.Name); got != "web" || notes.Name != "" {
		t.Errorf("took %q, left %q", got, notes.Name)
	}
	if got := Pop(&notes.Labels); !reflect.DeepEqual(got, labels) || notes.Labels != nil {
		t.Errorf("took %v, left %v", got, notes.Labels)
	}
	if got := Pop(&notes); got.Name != "" || got.Labels != nil {
		t.Errorf("took %v of what was empty", got)
	}
	if len(labels) != 1 {
		t.Error("what was taken is cleared too")
	}
}

func TestPopDuration(t *testing.T) {
	second := time.Second
	zero := time.Duration(0)
	for name, c := range map[string]struct {
		proto *types.Duration
		want  *time.Duration
		stays bool
	}{
		"none":                {proto: nil},
		"zero is a value":     {proto: &types.Duration{}, want: &zero},
		"a second":            {proto: &types.Duration{Seconds: 1}, want: &second},
		"longer than Go's":    {proto: &types.Duration{Seconds: math.MaxInt64 / 1_000_000_000 * 2}, stays: true},
		"no valid one":        {proto: &types.Duration{Seconds: math.MaxInt64}, stays: true},
		"signs do not agree":  {proto: &types.Duration{Seconds: 1, Nanos: -1}, stays: true},
		"a second of nanosec": {proto: &types.Duration{Nanos: 1e9}, stays: true},
	} {
		t.Run(name, func(t *testing.T) {
			left := c.proto
			if got := PopDuration(&left); !reflect.DeepEqual(got, c.want) {
				t.Errorf("got %v", got)
			}
			if (left != nil) != c.stays {
				t.Errorf("left %v", left)
			}
		})
	}
}

func TestFields(t *testing.T) {
	for name, c := range map[string]struct {
		spec any
		want []string
	}{
		"nil":             {nil, nil},
		"a nil pointer":   {(*api.ServiceSpec)(nil), nil},
		"nothing":         {&api.ServiceSpec{}, nil},
		"by value":        {api.SecretSpec{Data: []byte("x")}, []string{"data"}},
		"empty, not nil":  {&api.SecretSpec{Data: []byte{}, Annotations: api.Annotations{Labels: map[string]string{}}}, nil},
		"in a message":    {&api.SecretSpec{Annotations: api.Annotations{Name: "web"}}, []string{"annotations.name"}},
		"a map":           {&api.SecretSpec{Annotations: api.Annotations{Labels: map[string]string{"a": ""}}}, []string{"annotations.labels"}},
		"a false wrapper": {&api.ContainerSpec{Init: &types.BoolValue{}}, []string{"init"}},
		"an empty member": {&api.ServiceSpec{Mode: &api.ServiceSpec_Global{Global: &api.GlobalService{}}}, []string{"global"}},
		"a member":        {&api.ServiceSpec{Mode: &api.ServiceSpec_Replicated{Replicated: &api.ReplicatedService{Replicas: 2}}}, []string{"replicated.replicas"}},
		"text in a list":  {&api.ContainerSpec{Env: []string{"", "A=b"}}, []string{"env"}},
		"messages": {
			&api.ContainerSpec{Mounts: []api.Mount{{Target: "/a"}, {}, {Source: "b", ReadOnly: true}}},
			[]string{"mounts[0].target", "mounts[2].source", "mounts[2].readonly"},
		},
		"pointers": {
			&api.TaskSpec{Networks: []*api.NetworkAttachmentConfig{nil, {Target: "n"}}},
			[]string{"networks[1].target"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			if got := Fields(c.spec); !slices.Equal(got, c.want) {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

// For each field of each spec that swarmkit knows, a spec with only that field
// reports its name.
func TestEachFieldIsNamed(t *testing.T) {
	for _, spec := range []any{
		&api.ServiceSpec{}, &api.NetworkSpec{}, &api.SecretSpec{}, &api.ConfigSpec{},
		&api.NodeSpec{}, &api.ClusterSpec{}, &api.VolumeSpec{},
	} {
		v := reflect.ValueOf(spec).Elem()
		t.Run(v.Type().Name(), func(t *testing.T) {
			n := 0
			eachField(v, "", func(path string) {
				n++
				if got := Fields(spec); !slices.Equal(got, []string{path}) {
					t.Errorf("%s: got %q", path, got)
				}
			})
			if got := Fields(spec); n == 0 || len(got) > 0 {
				t.Errorf("%d fields, and %q is left", n, got)
			}
		})
	}
}
