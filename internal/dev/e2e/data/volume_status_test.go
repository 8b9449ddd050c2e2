package data_test

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
)

// TestVolumeStatus follows a service from its label to its first scheduled backup, in services,
// status, the metrics and the status page.
func TestVolumeStatus(t *testing.T) {
	tier.Need(t, tier.E2E)
	f := e2e.NewFixture(t, lab.Options{Managers: 1, Workers: 1})
	a := f.Agents()
	const hot = "  - {name: hot, cron: '0 0 1 1 *', run: [backup, --mode, hot]}\n"
	const scheduled = hot + "  - {name: volumes, cron: '0 0 1 1 *', run: [volume, backup]}\n"
	a.Configure(hot)
	for name, node := range map[string]string{"files": "m1", "far": "w1"} {
		f.Succeed("m1", fmt.Sprintf("docker service create --detach --no-resolve-image --name %s --constraint node.hostname==%s --mount type=volume,src=%[1]s,dst=/data %[3]s", name, node, lab.TaskImage))
	}
	settledTasks(f)
	f.Write(filepath.Join(strings.TrimSpace(f.Succeed("m1", "docker volume inspect --format '{{.Mountpoint}}' files")), "app.sqlite"), "rows")
	label := func(service, label string) {
		f.Succeed("m1", "docker service update --detach --no-resolve-image --label-add "+label+" "+service)
	}
	match := func(text string, patterns ...string) {
		t.Helper()
		for _, p := range patterns {
			if !regexp.MustCompile("(?m)" + p).MatchString(text) {
				t.Errorf("no %s in\n%s", p, text)
			}
		}
	}
	wantProblems := func(want ...string) (texts string) {
		t.Helper()
		s := f.ReadStatus("m1")
		var got []string
		for _, p := range s.Problems {
			if p.Status == quorum.StatusWarning && regexp.MustCompile("data|restic").MatchString(p.Code) {
				got, texts = append(got, strings.TrimSpace(p.Code+" "+p.Subject)), texts+p.Text+"\n"
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("problems %q, want %q\n%s", got, want, texts)
		}
		return texts
	}
	credentials, deadStore := filepath.Join(f.Dir, "credentials"), filepath.Join(f.Dir, "dead-store.yaml")
	f.Write(credentials, "[default]\naws_access_key_id = test\naws_secret_access_key = test\n")
	f.Write(deadStore, a.Base["m1"]+"stores: [{url: 's3://bucket', endpoint: 'http://127.0.0.1:1', region: test, credentials_file: "+credentials+"}]\n")

	a.StartAgent("m1")
	match(wantProblems("data-unprotected"), "services far and files has no backup", "swarmdr setup --volumes all")
	match(f.On("m1", "services"), `^files .* none  `, "swarmdr setup --volumes all")
	f.Succeed("m1", "swarmdr volume policy --exclude service:far")

	label("files", "swarmdr.backup.pause=false")
	match(wantProblems("data-backup-unscheduled", "no-data-backup files"), "swarmdr setup", "volume files on m1")
	a.EndAgent("m1", syscall.SIGTERM)
	a.Configure(scheduled)
	a.StartAgent("m1")
	for _, name := range []string{"hot", "volumes"} {
		if run, err := a.RunSchedule("m1", name); err != nil || run.Exit != 0 {
			t.Fatalf("schedule %s: %+v, %v", name, run, err)
		}
	}
	a.ReportOf("m1", "the data backup", func(r health.Report) bool { return len(r.Data.All()) == 2 && !r.Data.Services[0].At.IsZero() })
	match(wantProblems("live-database files"), "SQLite in volume files")
	out := ""
	for _, b := range f.ReadStatus("m1").Data.All() {
		out += b.Service + ": " + b.Describe(time.Now()) + "\n"
	}
	match(out, `^files: \d+ s ago \(unsafe\)$`, `^far: excluded$`)
	for _, source := range [][]string{nil, {"--snapshot", "latest", "-i", f.Identity()}} {
		out = f.On("m1", append([]string{"services"}, source...)...)
		match(out, `^files .* ago \(unsafe\)  +node`, `^far .* excluded  +node`, "SQLite")
	}
	t.Log(out)
	match(a.Get("m1", "/metrics"), `^swarmdr_data_backup_timestamp_seconds.*"files"} 1\.`, `^swarmdr_data_backup_missing_mounts.*"files"} 0`,
		`^swarmdr_data_backup_excluded_mounts.*"far"} 1`, `^swarmdr_schedule_running{command="volume backup"`)
	match(a.Get("m1", "/"), `ago \(unsafe\)`, `volume far \(not requested\)`)

	// The store accepts connections and never answers, so only a timeout ends the request.
	listener, err := e2e.ListenIn(f.Node("m1").NetNS(), "127.0.0.1:1")
	f.Check(err)
	defer listener.Close()
	match(f.On("m1", "services", "--config", deadStore), `^files .* unknown  `, `^far .* excluded  `, "127.0.0.1:1|s3://bucket", `deadline\s+exceeded`)

	label("far", "swarmdr.backup=maybe")
	wantProblems("data-backup-labels far", "live-database files")
	label("far", "swarmdr.backup=true")
	old := filepath.Join(f.Dir, "old-restic")
	f.Check(os.WriteFile(old, []byte("#!/bin/sh\necho restic 0.12.1\n"), 0o700))
	for program, text := range map[string]string{old: "is version 0.12.1", old + ".absent": "is not installed"} {
		a.Configure(scheduled + "volumes: {restic: " + program + "}\n")
		out = f.ReadStatus("m1").Findings()
		match(out, "m1 cannot back up its data: .*"+text, "w1 cannot back up its data: its agent is unreachable")
	}
	t.Log(out)

	worker, err := os.ReadFile(f.Node("w1").ConfigFile())
	f.Check(err)
	stores := fmt.Sprintf("stores: [%q]\n", f.Store())
	for config, want := range map[string]int{"": 3, stores + "schedules:\n" + hot: 3, stores: 0, stores + "volumes: {restic: " + old + "}\n": 1} {
		f.Write(f.Node("w1").ConfigFile(), string(worker)+config)
		out, stderr, code := f.Try("w1", "status")
		match(out, "This node is a worker", `^restic .*version \d`)
		if code != want {
			t.Errorf("status on a worker with %q: exit %d, want %d\n%s", config, code, want, stderr)
		}
	}
}
