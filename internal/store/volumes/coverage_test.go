package volumes

import (
	"errors"
	"reflect"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

func TestForHome(t *testing.T) {
	older := &Backup{Service: "db", NodeID: "n1", Hostname: "w1", Started: day}
	newer := &Backup{Service: "db", NodeID: "n2", Hostname: "w1", Started: day.Add(time.Hour)}
	newest := []*Backup{{Service: "web", NodeID: "n3", Hostname: "w1", Started: day.Add(2 * time.Hour)}, newer, older}
	for name, c := range map[string]struct {
		id, hostname, otherHome string
		want                    *Backup
	}{
		"its own, although older": {id: "n1", hostname: "w1", want: older},
		"renamed":                 {id: "n1", hostname: "w9", want: older},
		"rejoined":                {id: "n3", hostname: "w1", want: newer},
		"a replica has its name":  {id: "n3", hostname: "w1", otherHome: "n2", want: older},
		"a host without a backup": {id: "n3", hostname: "w3"},
	} {
		home := workload.Home{NodeID: c.id, Hostname: c.hostname}
		if got := ForHome(newest, "db", home, []workload.Home{home, {NodeID: c.otherHome}}); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

func TestAssess(t *testing.T) {
	cache := workload.Data{Kind: workload.Volume, Source: "cache"}
	s := workload.Service{
		Name: "db", Labels: map[string]string{workload.MountsLabel: "pg"},
		Mounts: []workload.Mount{{Type: workload.Volume, Source: "pg"}, {Type: workload.Volume, Source: "cache"}},
	}
	policy, err := s.BackupPolicy()
	require.NoError(t, err)
	both := s.LocalData()
	homes := []workload.Home{{NodeID: "n1", Hostname: "w1", Data: both}, {NodeID: "n2", Hostname: "w2", Data: both}}
	got := Assess([]workload.DataService{
		{Service: s, Policy: policy, Homes: homes},
		{Service: workload.Service{Name: "plain"}, Homes: homes[:1]},
		{Service: workload.Service{Name: "typo"}, Err: errors.New("bad label"), Homes: homes[:1]},
		{Service: workload.Service{Name: "idle"}, Err: errors.New("bad label")},
	}, []*Backup{{Service: "db", NodeID: "n1", Hostname: "w1", Started: day, Method: workload.Live, Contents: Contents{Parts: []Part{{Data: pg}}}}})
	want := []Coverage{
		{Service: "db", NodeID: "n1", Hostname: "w1", Requested: true, At: day, Method: workload.Live, Excluded: []workload.Data{cache}},
		{Service: "db", NodeID: "n2", Hostname: "w2", Requested: true, Missing: []workload.Data{pg}, Excluded: []workload.Data{cache}},
		{Service: "plain", NodeID: "n1", Hostname: "w1", Excluded: both},
		{Service: "typo", NodeID: "n1", Hostname: "w1", Requested: true, Problem: "bad label", Missing: both},
		{Service: "idle", Requested: true, Problem: "bad label"},
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got  %+v\nwant %+v", got, want)
	}
}
