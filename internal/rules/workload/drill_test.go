package workload

import (
	"strings"
	"testing"
)

func TestOutsideNeed(t *testing.T) {
	bind := func(source string) Mount { return Mount{Type: Bind, Source: source} }
	device := func(kind, options, name string) Mount {
		return Mount{Type: Volume, Source: "data", Options: map[string]string{"type": kind, "o": options, "device": name}}
	}
	for want, mounts := range map[string][]Mount{
		"":                  {bind("/srv/app"), bind("/etc/localtime"), {Type: Volume}, {Type: "tmpfs"}, device("tmpfs", "", "tmpfs"), device("none", "bind", "/srv/app")},
		"the Docker socket": {bind("/var/run/docker.sock"), bind("/home/me/docker.sock"), device("none", "bind", "/run/docker.sock")},
		"the system path":   {bind("/"), bind("/etc"), bind("/srv/../proc/1"), bind("/srv/agent.sock"), device("none", "bind", "/")},
		"the remote volume": {device("nfs", "addr=10.0.0.1", ":/data"), {Type: Volume, Source: "data", Driver: "rexray"}, {Type: "cluster", Source: "data"}},
	} {
		for _, m := range mounts {
			if got := m.OutsideNeed(false); !strings.HasPrefix(got, want) || want == "" && got != "" {
				t.Errorf("%+v needs %q, want %q", m, got, want)
			}
		}
	}
}

func TestDrillPolicy(t *testing.T) {
	var p Policy
	for _, rule := range []string{`db:check=["true"]`, "db:drill=no"} {
		if err := p.AddSetting(rule); err != nil {
			t.Fatal(err)
		}
	}
	db := Service{Name: "db", Labels: map[string]string{DrillLabel: "true"}, Mounts: []Mount{{Type: Volume, Source: "db"}}}
	if got, err := p.DrillPolicy(db); err != nil || got.Skip || len(got.Check) != 1 {
		t.Errorf("got %+v, %v", got, err)
	}
	if d := Resolve(db, p, nil); d.Policy != nil || d.Err != nil {
		t.Errorf("the labels of a drill request a backup: %v", d.Err)
	}
	db.Labels[DrillLabel+".chek"] = "SECRET"
	if _, err := p.DrillPolicy(db); err == nil || strings.Contains(err.Error(), "SECRET") {
		t.Errorf("a misspelled label gives %v", err)
	}
}
