package e2e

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
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
	"github.com/swarmdr/swarmdr/internal/report/status"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
)

// TestVolumeStatus follows a service from its label to its first scheduled backup, in services,
// status, the metrics and the status page.
func TestVolumeStatus(t *testing.T) {
	tier.Need(t, tier.E2E)
	f := newFixture(t, lab.Options{Managers: 1, Workers: 1})
	a := f.agents()
	const hot = "  - {name: hot, cron: '0 0 1 1 *', run: [backup, --mode, hot]}\n"
	const scheduled = hot + "  - {name: volumes, cron: '0 0 1 1 *', run: [volume, backup]}\n"
	a.configure(hot)
	for name, node := range map[string]string{"files": "m1", "far": "w1"} {
		f.succeed("m1", fmt.Sprintf("docker service create --detach --no-resolve-image --name %s --constraint node.hostname==%s --mount type=volume,src=%[1]s,dst=/data %[3]s", name, node, lab.TaskImage))
	}
	f.settledTasks()
	f.write(filepath.Join(strings.TrimSpace(f.succeed("m1", "docker volume inspect --format '{{.Mountpoint}}' files")), "app.sqlite"), "rows")
	label := func(service, label string) {
		f.succeed("m1", "docker service update --detach --no-resolve-image --label-add "+label+" "+service)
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
		out, _, _ := f.try("m1", "status", "-o", "json")
		var s status.Summary
		f.decode(out, &s)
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
	credentials, deadStore := filepath.Join(f.dir, "credentials"), filepath.Join(f.dir, "dead-store.yaml")
	f.write(credentials, "[default]\naws_access_key_id = test\naws_secret_access_key = test\n")
	f.write(deadStore, a.base["m1"]+"stores: [{url: 's3://bucket', endpoint: 'http://127.0.0.1:1', region: test, credentials_file: "+credentials+"}]\n")

	a.startAgent("m1")
	match(wantProblems("data-unprotected"), "services far and files has no backup", "swarmdr setup --volumes all")
	match(f.on("m1", "services"), `^files .* none$`, "swarmdr setup --volumes all")
	f.succeed("m1", "swarmdr volume policy --exclude service:far")

	label("files", "swarmdr.backup.pause=false")
	match(wantProblems("data-backup-unscheduled", "no-data-backup files"), "swarmdr setup", "volume files on m1")
	a.endAgent("m1", syscall.SIGTERM)
	a.configure(scheduled)
	a.startAgent("m1")
	for _, name := range []string{"hot", "volumes"} {
		if run, err := a.runSchedule("m1", name); err != nil || run.Exit != 0 {
			t.Fatalf("schedule %s: %+v, %v", name, run, err)
		}
	}
	a.reportOf("m1", "the data backup", func(r health.Report) bool { return len(r.Data.All()) == 2 && !r.Data.Services[0].At.IsZero() })
	match(wantProblems("live-database files"), "SQLite in volume files")
	out, _, _ := f.try("m1", "status")
	match(out, `files: \d+ s ago \(live\), far: excluded`)
	t.Log(out)
	for _, source := range [][]string{nil, {"--snapshot", "latest", "-i", f.identity()}} {
		out = f.on("m1", append([]string{"services"}, source...)...)
		match(out, `^files .* ago \(live\)$`, `^far .* excluded$`, "SQLite")
	}
	t.Log(out)
	match(a.get("m1", "/metrics"), `^swarmdr_data_backup_timestamp_seconds.*"files"} 1\.`, `^swarmdr_data_backup_missing_mounts.*"files"} 0`,
		`^swarmdr_data_backup_excluded_mounts.*"far"} 1`, `^swarmdr_schedule_running{command="volume backup"`)
	match(a.get("m1", "/"), `ago \(live\)`, `volume far \(not requested\)`)

	begin := time.Now()
	match(f.on("m1", "services", "--config", deadStore), `^files .* unknown$`, `^far .* excluded$`, "127.0.0.1:1|s3://bucket")
	if took := time.Since(begin); took > 10*time.Second {
		t.Errorf("services takes %v with an unreachable store", took)
	}

	label("far", "swarmdr.backup=maybe")
	wantProblems("data-backup-labels far", "live-database files")
	label("far", "swarmdr.backup=true")
	old := filepath.Join(f.dir, "old-restic")
	f.check(os.WriteFile(old, []byte("#!/bin/sh\necho restic 0.12.1\n"), 0o700))
	for program, text := range map[string]string{old: "is version 0.12.1", old + ".absent": "is not installed"} {
		a.configure(scheduled + "volumes: {restic: " + program + "}\n")
		out, _, _ = f.try("m1", "status")
		match(out, "m1 cannot back up its data: .*"+text, "w1 cannot back up its data: its agent is unreachable")
	}
	t.Log(out)

	worker, err := os.ReadFile(f.node("w1").ConfigFile())
	f.check(err)
	stores := fmt.Sprintf("stores: [%q]\n", f.store())
	for config, want := range map[string]int{"": 3, stores + "schedules:\n" + hot: 3, stores: 0, stores + "volumes: {restic: " + old + "}\n": 1} {
		f.write(f.node("w1").ConfigFile(), string(worker)+config)
		out, stderr, code := f.try("w1", "status")
		match(out, "This node is a worker", `^restic .*version \d`)
		if code != want {
			t.Errorf("status on a worker with %q: exit %d, want %d\n%s", config, code, want, stderr)
		}
	}
}
