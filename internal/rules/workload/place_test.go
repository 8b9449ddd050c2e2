package workload

import (
	"strings"
	"testing"
)

// The NFS export /tank of nas is mounted at /mnt/nas. The first mount is on n1, and the second on both nodes.
func TestUsersOf(t *testing.T) {
	bind := func(dir string) Mount { return Mount{Type: Bind, Source: dir} }
	volume := func(name, kind, options, device string) Mount {
		return Mount{Type: Volume, Source: name, Options: map[string]string{"type": kind, "o": options, "device": device}}
	}
	plain := Mount{Type: Volume, Source: "plain"}
	var policy Policy
	policy.Runs.NoteShared(
		SharedData{Data: Data{Bind, "/mnt/nas/app"}, Share: "/mnt/nas", Server: "nas,192.0.2.1", Export: "/tank"},
		SharedData{Data: Data{Bind, "/link"}, Share: "/mnt/nas", Path: "/mnt/nas/app"},
		SharedData{Data: Data{Bind, "/mnt/nas/local"}},
	)
	for name, c := range map[string]struct {
		first, second Mount
		want          string
	}{
		"a local volume":       {plain, plain, "n1"},
		"a bound local path":   {bind("/srv/a"), volume("v", "none", "bind", "/srv/a/b/"), "n1"},
		"a similar path":       {bind("/srv/a"), bind("/srv/ab"), ""},
		"a bound share":        {bind("/mnt/nas/app"), volume("v", "none", "bind", "/mnt/nas/app"), "n1 n2"},
		"a link":               {bind("/mnt/nas/app"), bind("/link"), "n1 n2"},
		"above the share":      {bind("/mnt/nas/app"), bind("/mnt"), "n1 n2"},
		"noted as local":       {bind("/mnt/nas/local"), bind("/mnt/nas/local"), "n1"},
		"the server's address": {bind("/mnt/nas/app"), volume("v", "nfs", "addr=192.0.2.1", ":/tank/app"), "n1 n2"},
		"the server's name":    {bind("/mnt/nas/app"), volume("v", "nfs", "addr=nas.example", ":/tank"), "n1 n2"},
		"another export":       {bind("/mnt/nas/app"), volume("v", "nfs", "addr=nas", ":/tank/other"), ""},
		"another server":       {volume("a", "nfs", "addr=one", ":/"), volume("b", "nfs", "addr=two", ":/db"), ""},
		"one CIFS server":      {volume("a", "cifs", "", "//nas/files"), volume("b", "cifs", "", "//NAS/files/db"), "n1 n2"},
	} {
		s := Swarm{Policy: policy, Services: []Service{{ID: "other", Name: "other", Mounts: []Mount{c.second}}}}
		for _, id := range []string{"n1", "n2"} {
			s.Nodes = append(s.Nodes, Node{ID: id, Ready: true})
			s.Tasks = append(s.Tasks, Task{ID: id, ServiceID: "other", NodeID: id, State: "running", Desired: "running"})
		}
		m := New(s)
		var got []string
		for _, u := range m.UsersOf(m.place(Data{c.first.Type, c.first.Source}, c.first.Options, "n1")) {
			got = append(got, u.NodeID)
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%s: got users on %q, want %q", name, got, c.want)
		}
	}
}
