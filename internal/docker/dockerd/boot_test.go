package dockerd

import (
	"maps"
	"testing"
)

func TestBoot(t *testing.T) {
	const service, socket = DefaultUnit, "docker.socket"
	type units map[string]map[string]any
	unit := func(state, dependency string, names ...string) map[string]any {
		return map[string]any{"UnitFileState": state, dependency: names}
	}
	job := func(dependency, name string) map[string]any {
		return map[string]any{"Id": "job.service", "UnitFileState": "static", dependency: []string{name}}
	}
	enabled := unit("enabled", "")
	for name, c := range map[string]struct {
		changed units
		want    Boot
	}{
		"both disabled":           {nil, Boot{Disabled: true}},
		"enabled":                 {units{service: enabled}, Boot{}},
		"masked":                  {units{service: unit("masked", ""), socket: enabled, agentUnit: enabled}, Boot{Masked: true}},
		"static":                  {units{service: unit("static", "")}, Boot{}},
		"no socket":               {units{socket: {"LoadState": "not-found"}}, Boot{Disabled: true}},
		"socket alone":            {units{socket: enabled}, Boot{Disabled: true, OnRequest: true}},
		"socket and agent":        {units{socket: enabled, agentUnit: enabled}, Boot{}},
		"agent alone":             {units{agentUnit: enabled}, Boot{Disabled: true}},
		"socket of the vendor":    {units{socket: unit("disabled", "WantedBy", "sockets.target"), "sockets.target": unit("static", ""), agentUnit: enabled}, Boot{}},
		"needed by an enabled":    {units{service: unit("disabled", "RequiredBy", "app"), "app": enabled}, Boot{}},
		"until the reboot":        {units{service: unit("enabled-runtime", "WantedBy", "multi-user.target"), "multi-user.target": unit("static", "")}, Boot{Disabled: true}},
		"needed by a timer's job": {units{service: unit("disabled", "RequiredBy", "job.service"), "job.service": job("TriggeredBy", "job.timer"), "job.timer": enabled}, Boot{Disabled: true}},
		"started by a timer":      {units{service: {"Id": service, "UnitFileState": "disabled", "TriggeredBy": []string{"d.timer"}}, "d.timer": enabled}, Boot{}},
		"needed by a helper":      {units{service: unit("disabled", "RequiredBy", "job.service"), "job.service": job("WantedBy", "app"), "app": enabled}, Boot{}},
		"needed in a cycle":       {units{service: unit("disabled", "RequiredBy", "app"), "app": unit("disabled", "WantedBy", service, "app")}, Boot{Disabled: true}},
	} {
		all := units{
			service:   unit("disabled", "TriggeredBy", socket),
			socket:    unit("disabled", "RequiredBy", service),
			agentUnit: {"LoadState": "not-found"},
		}
		maps.Copy(all, c.changed)
		read := unitReader(func(name string) map[string]any { return all[name] })
		if got := read.boot(service, socket, all[service]); got != c.want {
			t.Errorf("%s: %+v, want %+v", name, got, c.want)
		}
	}
}
