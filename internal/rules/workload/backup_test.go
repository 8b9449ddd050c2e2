package workload_test

import (
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

// withLabels returns a service of the stack shop. Each label is SUFFIX=VALUE, after swarmdr.backup.
func withLabels(labels ...string) workload.Service {
	s := workload.Service{Labels: map[string]string{"com.docker.stack.namespace": "shop"}, Mounts: []workload.Mount{
		{Type: workload.Volume, Source: "shop_pg", Target: "/var/lib/pg"},
		{Type: workload.Bind, Source: "/srv/conf/", Target: "/conf", ReadOnly: true},
		{Type: workload.Bind, Source: "/var/run/docker.sock", Target: "/var/run/docker.sock"},
		{Type: workload.Volume, Source: "nfs", Target: "/nfs", Options: map[string]string{"type": "nfs"}},
	}}
	for _, label := range labels {
		suffix, value, _ := strings.Cut(label, "=")
		s.Labels[workload.BackupLabel+suffix] = value
	}
	return s
}

func TestBackupLabels(t *testing.T) {
	const both, pg = "[volume shop_pg path /srv/conf/]", "[volume shop_pg]"
	for labels, want := range map[string]string{
		"s=true":             "none",
		"=false":             "none",
		"=No;.dump=x":        "none",
		"=true":              "live 0s " + both,
		"= True ":            "live 0s " + both,
		`="true"`:            "live 0s " + both,
		"=yes;.pause=false":  "live 0s " + both,
		"=1;.pause=true":     "pause 10m0s " + both,
		".pause= 90s":        "pause 1m30s " + both,
		".dump=a;.restore=b": "dump 0s " + both,
		".dump=a;.restore=b;.mounts=/conf;.dump.mounts=pg": "dump 0s " + both,
		".compare=false":               "live 0s " + both,
		".mounts=pg":                   "live 0s " + pg,
		".mounts=shop_pg,":             "live 0s " + pg,
		".mounts=/var/lib/pg/":         "live 0s " + pg,
		".mounts=/srv/conf, pg, /conf": "live 0s " + both,

		"=":                                   "must be true or false",
		"=daily":                              "must be true or false",
		".mount=pg":                           "swarmdr.backup.mount: no such label",
		".mounts=pg,nfs":                      `no local volume or bind mount "nfs"`,
		".mounts=/var/run/docker.sock":        "no local volume or bind mount",
		".compare=never":                      "must be true or false",
		".dump.mounts=pg":                     "need the label",
		".dump=a;.restore=b;.dump.mounts=nfs": `no local volume or bind mount "nfs"`,
		".dump=a;.restore=b;.dump.timeout=5":  "such as 30s",
		".pause=30":                           "such as 30s",
		".pause=0s":                           "such as 30s",
		".pause=-1m":                          "such as 30s",
		".dump=SECRET":                        "must both be set",
		".restore=SECRET":                     "must both be set",
		".dump= ;.restore=SECRET":             "the command is empty",
		`.dump=["SECRET", 1];.restore=b`:      "not a JSON array",
		".dump=SECRET;.restore=b;.pause=1":    "exclude each other",
	} {
		s, got := withLabels(strings.Split(labels, ";")...), "none"
		if p, err := s.BackupPolicy(); err != nil {
			got = err.Error()
		} else if p != nil {
			got = fmt.Sprint(p.Method, " ", p.MaxPause, " ", p.Choose(s.LocalData()))
		}
		if !strings.Contains(got, want) || strings.Contains(got, "SECRET") {
			t.Errorf("%s: got %q, want %q", labels, got, want)
		}
	}
}

func TestServicesThatCannotBeBackedUp(t *testing.T) {
	job, stateless, misplaced := withLabels("=true"), withLabels("=true"), withLabels()
	job.Job, stateless.Mounts, misplaced.MisplacedLabels = true, stateless.Mounts[2:], true
	for want, s := range map[string]workload.Service{"a job": job, "no named local volume": stateless, "deploy.labels": misplaced, "has no effect": withLabels("s=true")} {
		all := workload.New(workload.Swarm{Services: []workload.Service{s}}).DataServices()
		if len(all) != 1 || all[0].Policy != nil || !strings.Contains(fmt.Sprint(all[0].Err), want) {
			t.Errorf("%s: got %+v", want, all)
		}
	}
}

func TestDumpCommands(t *testing.T) {
	for command, want := range map[string]string{
		`echo "it's" $((1+1)) | cat`:    "it's 2\n",
		"echo a\necho b\n":              "a\nb\n",
		`[ -d / ] && echo yes`:          "yes\n",
		` [ "echo", "$HOME", "a | b" ]`: "$HOME a | b\n",
		"(echo part; false) | cat":      "failed",
	} {
		p, err := withLabels(".dump="+command, ".restore=cat").BackupPolicy()
		require.NoError(t, err)
		out, err := exec.Command(p.Dump[0], p.Dump[1:]...).Output()
		if err != nil {
			out = []byte("failed")
		}
		if string(out) != want {
			t.Errorf("%q: got %q, want %q", command, out, want)
		}
	}
}

// The pattern of the first mount also matches the names of the others.
func TestBackupOfTemplates(t *testing.T) {
	for target, want := range map[string]string{"/0": "data-1", "/1": "data-cache", "/2": "data-log.1"} {
		var w world
		w.addNode(t, "w1", nil)
		w.addService(t, "db", nil)
		w.addSlot("db", []string{"w1"})
		s := w.service("db")
		s.Labels = map[string]string{workload.MountsLabel: target}
		for i, source := range []string{"data-{{.Task.Slot}}", "data-cache", "data-log.{{ .Task.Slot }}"} {
			s.Mounts = append(s.Mounts, workload.Mount{Type: workload.Volume, Source: source, Target: fmt.Sprint("/", i)})
		}
		d := workload.New(w.Swarm).DataServices()[0]
		require.NoError(t, d.Err)
		got := d.Policy.Choose(d.Homes[0].Data)
		if !slices.Equal(got, []workload.Data{{Kind: workload.Volume, Source: want}}) || d.MountOf(got[0]).Target != target {
			t.Errorf("%s: got %v, want %s", target, got, want)
		}
	}
}

// A dump is loaded into a running task, so its node has the label before the data is complete.
func TestUnfinishedRestoreCountsAsMissingData(t *testing.T) {
	var w world
	w.addNode(t, "w1", nil)
	w.addService(t, "db", []string{"volume=pg"})
	w.addSlot("db", []string{"w1"})
	s, d := w.service("db"), workload.New(w.Swarm).DataServices()[0]
	guard := d.NewGuard()
	guard.Apply(s)
	w.node("w1").Labels[guard.NodeLabel] = workload.DataLabelValue
	first, second := workload.Restoring{ID: "1", From: "id-w1", To: "id-w1"}, workload.Restoring{ID: "2", From: "id-w1", To: "id-w1"}
	for _, r := range []workload.Restoring{first, second} {
		s.AwaitData(d.Homes[0])
		s.BeginRestore(r)
	}
	s.FinishRestore(first)
	workload.New(w.Swarm).Guards(func(workload.Home) bool { return true }, false)[0].Apply(s) // as a recovery does
	held := workload.New(w.Swarm).Held()[0]
	if len(held.Awaited) != 1 || len(held.Missing) != 1 || !slices.Equal(held.Restoring, []workload.Restoring{second}) || !strings.Contains(held.Steps.Sentences(), "volume restore db") {
		t.Errorf("during the restore: %+v", held)
	}
	s.FinishRestore(second)
	if held := workload.New(w.Swarm).Held()[0]; len(held.Awaited)+len(held.Restoring) > 0 {
		t.Errorf("after the restore: %+v", held)
	}
}

func TestIgnoredLabelDoesNotEndBackups(t *testing.T) {
	for _, key := range []string{"swarmdr.backups", "Swarmdr.Backup.Pause", "swarmdr-backup", "swarmdr.dump", "io.swarmdr.backup"} {
		s := withLabels("=true")
		s.Labels[key] = "true"
		if d := workload.New(workload.Swarm{Services: []workload.Service{s}}).DataServices()[0]; d.Policy == nil || !strings.Contains(fmt.Sprint(d.Err), key) {
			t.Errorf("%s: got the policy %v and the error %v", key, d.Policy, d.Err)
		}
	}
}

func TestAnySlot(t *testing.T) {
	pattern := workload.Data{Kind: workload.Volume, Source: "db" + workload.AnySlot + "0-" + workload.AnySlot}
	for name, want := range map[string]bool{"db10-1": true, "db120-12": true, "db10-2": false, "db0-": false, "dbx0-x": false} {
		if got := pattern.Matches(workload.Data{Kind: workload.Volume, Source: name}); got != want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}
