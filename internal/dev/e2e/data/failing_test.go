package data_test

import (
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// TestDestroyedCheckpoint follows only the screens from a PostgreSQL that cannot start back to all its rows.
func TestDestroyedCheckpoint(t *testing.T) {
	tier.Need(t, tier.E2E)
	const signature = "swarmdr volume restore --at --keep-old --kit"
	v := newFastRig(t, lab.Options{Managers: 1})
	v.Configure("retention: {last: 1}")
	v.ImportImage("localhost/postgres:1")
	// The delay makes each task count as running before it fails, as with a large database.
	v.Succeed("m1", "docker service create --detach --no-resolve-image --stop-signal KILL --name db --restart-delay 1s --env POSTGRES_DB=app "+
		"--mount src=db,dst=/var/lib/postgresql/data localhost/postgres:1 sh -c 'sleep 6; exec /entrypoint'")
	v.AwaitInTask("db", "psql -h 127.0.0.1 -U postgres -c 'CREATE TABLE t AS SELECT generate_series(1, 1000) n' app")
	v.Must("volume", "policy", "--exclude", "image:localhost/postgres", "--set", "db:pause.max=30s")
	setUpAll(v)
	v.CreateKit()
	v.Must("volume", "backup")
	v.Must("backup", "--mode", "hot")

	v.Succeed("m1", "c="+e2e.ContainerOf("db")+"; docker pause $c && shred --iterations 0 --zero "+v.VolumeDir("m1", "db")+"/pg_wal/0* && docker kill $c")
	v.WaitFor("the tasks to keep failing", func() bool {
		return strings.Count(v.Succeed("m1", "docker service ps db"), "Failed") >= 3
	})
	v.Succeed("m1", "docker service logs db 2>&1 | grep 'could not locate a valid checkpoint record'")
	for range 2 {
		v.WaitFor("a backup during which no task starts", func() bool {
			_, code := v.Shell("m1", "swarmdr volume backup")
			return code == 0
		})
	}
	wantBackups(v, "db", 2)

	advice := printedCommand(v, v.Fails("keep failing", "status"), signature)
	wantAdvice := func(screen string) {
		t.Helper()
		if !strings.Contains(screen, advice) {
			t.Errorf("the screen lacks %q:\n%s", advice, screen)
		}
	}
	wantAdvice(v.Must("services"))
	wantAdvice(v.Must("volume", "list"))
	wantAdvice(v.Fails("needs a confirmation", v.RestoreArgs("db", "--keep-old")...))
	out, stderr, code := v.Try("m1", v.Confirmed("db", "--keep-old", "--wait", "3m")...)
	t.Log(out, stderr)
	if code != 8 {
		t.Errorf("the restore of the damaged files exits with %d, want 8", code)
	}
	wantAdvice(stderr)
	wantAdvice(v.Fails("keep failing", "status"))

	r := &adviceRig{VolumeRig: v, kit: v.Dir + "/kit.txt"}
	r.runPrinted(advice, "db", 0)
	if rows := v.AwaitInTask("db", "psql -U postgres -Atc 'SELECT count(*) FROM t' app"); strings.TrimSpace(rows) != "1000" {
		t.Errorf("the table has %s rows, want 1000", rows)
	}
	v.WantReleased("db", "m1")
	if screens, _ := v.Shell("m1", "swarmdr status; swarmdr services; swarmdr volume list"); strings.Contains(screens, "volume restore") {
		t.Errorf("the warning has not ended:\n%s", screens)
	}
	v.Must("volume", "backup")
	if note := backups(v, "db")[0].Failing; note != nil {
		t.Errorf("the backup of the running service has the note %+v", note)
	}
}
