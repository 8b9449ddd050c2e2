package workload

import "testing"

func TestOnlyWrittenLogsAreData(t *testing.T) {
	for _, c := range []struct {
		source           string
		readOnly, isData bool
	}{
		{"/var/log/app", false, true},
		{"/var/log/app", true, false},
		{"/var/log/", false, false},
		{"/var/log", true, false},
		{"/var/log/journal", false, false},
		{"/var/log/journalists", false, true},
		{"/var/logs", true, true},
	} {
		m := Mount{Type: Bind, Source: c.source, Target: "/logs", ReadOnly: c.readOnly}
		d := Resolve(Service{Name: "app", Mounts: []Mount{m}}, Policy{Volumes: AllData}, nil)
		if (d.Action == BackUp) != c.isData || d.Err != nil || (m.OutsideNeed(false) == "") != c.isData {
			t.Errorf("%+v: got %+v, and a drill needs %q", c, d, m.OutsideNeed(false))
		}
	}
}
