package systemd_test

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/s3test"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

// TestVolumesAllHostsLost has PostgreSQL on a worker, and files on the manager that does not run the recovery.
func TestVolumesAllHostsLost(t *testing.T) {
	tier.Need(t, tier.E2E)
	t.Parallel()
	r := startRack(t, 2)
	r.addWorker(t)
	s := startDataRig(t, r, 2, 1)
	s.loseAllAndRecover(t, "--manager m2=ssh://root@10.0.0.2 --worker w1=ssh://root@10.0.0.3")
}

// TestVolumesKilledInPause kills each systemd unit of a scheduled backup while the task is paused.
func TestVolumesKilledInPause(t *testing.T) {
	tier.Need(t, tier.E2E)
	t.Parallel()
	r := startRack(t, 1)
	r.addWorker(t)
	startDataRig(t, r, 0, 1)
	manager, worker := r.hosts[0], r.hosts[1]
	// This wrapper makes the pause last until the kill.
	require.WriteFile(t, worker.path("/usr/local/bin/cp"), "#!/bin/sh\n/bin/cp \"$@\" && exec /bin/sleep 600\n")
	worker.must(t, "chmod", "+x", "/usr/local/bin/cp")
	const state, unit = "docker ps --filter name=shop_files --format '{{.ID}} {{.State}}'", "'swarmdr-volume-*'"
	task := strings.Fields(worker.must(t, "sh", "-c", state))[0]
	for _, kill := range []struct {
		slot  int
		units string
	}{{1, "--kill-who=main " + unit}, {1, "swarmdr"}, {0, "swarmdr"}, {1, unit}, {1, "swarmdr " + unit}} {
		worker.await(t, "no unit is left over, not even a failed one", "! systemctl list-units --no-legend "+unit+" | grep .")
		result := make(chan error, 1)
		go func() {
			_, err := manager.run("swarmdr", "agent", "run", "volumes")
			result <- err
		}()
		worker.await(t, "the task is paused", state+" | grep paused")
		r.hosts[kill.slot].follow(t, "systemctl kill --signal KILL "+kill.units)
		begin := time.Now()
		worker.await(t, "the task resumes", state+" | grep -x '"+task+" running'")
		t.Logf("the task on w1 resumed %.1f s after the kill on %s", time.Since(begin).Seconds(), r.name(kill.slot))
		worker.await(t, "the staged copy is removed", "! ls -d "+uploads+"/../.swarmdr-staged*")
		if <-result == nil {
			t.Error("the killed backup has succeeded")
		}
		r.hosts[kill.slot].await(t, "the agent runs", "systemctl is-active swarmdr")
	}
	if strings.Contains(manager.follow(t, "swarmdr volume list --verbose"), "shop_files") {
		t.Error("a killed backup is listed")
	}
	worker.follow(t, "rm /usr/local/bin/cp")
	manager.follow(t, "swarmdr agent run volumes", "swarmdr volume list | grep shop_files")
}

const shopStack = `version: "3.8"
services:
  db:
    image: 127.0.0.1/postgres
    command: /entrypoint
    environment: {POSTGRES_DB: app}
    networks: [host]
    volumes: [pgdata:/var/lib/postgresql/data]
    deploy:
      placement: {constraints: [node.hostname == %s]}
      labels:
        swarmdr.backup: "true"
        swarmdr.backup.dump: pg_dump -U postgres --format=custom --compress=0 app
        swarmdr.backup.restore: >-
          until pg_isready -q -h 127.0.0.1; do sleep 1; done;
          pg_restore -U postgres --dbname=app --clean --if-exists --single-transaction
  files:
    image: 127.0.0.1/postgres
    command: sleep infinity
    stop_signal: SIGKILL
    networks: [host]
    volumes: [uploads:/data]
    deploy:
      placement: {constraints: [node.hostname == %s]}
      labels:
        swarmdr.backup: "true"
        swarmdr.backup.pause: "true"
networks:
  host: {external: true}
volumes:
  pgdata:
  uploads:
`

const (
	uploads = "/var/lib/docker/volumes/shop_uploads/_data"
	inDB    = "docker exec $(docker ps -q --filter name=shop_db) "
	allRows = inDB + "psql -U postgres -Atc 'SELECT * FROM orders ORDER BY id' app"
)

// dataRig is a swarm that is set up with a bucket and runs shopStack under writes.
type dataRig struct {
	*rack
	db, files  int // slots
	image, kit string
	endpoint   string
	server     *s3test.Server
	bucket     string
}

func newDataRig(t *testing.T, r *rack) *dataRig {
	tier.NeedCommands(t, "restic", "mmdebstrap")
	script := exec.Command("../../../../testfixtures/postgres-image.sh")
	script.Stderr = os.Stderr
	image, err := script.Output()
	require.NoError(t, err)
	dir := t.TempDir()
	if r.hasDataDisks {
		addStoreDisk(t, dir)
	}
	s := &dataRig{rack: r, image: strings.TrimSpace(string(image)), server: s3test.VersityGWIn(t, dir)}
	s.bucket, s.endpoint = s.server.Bucket(t), r.forward(t, s.server.Endpoint)
	return s
}

func startDataRig(t *testing.T, r *rack, db, files int) *dataRig {
	s := newDataRig(t, r)
	s.db, s.files = db, files
	s.install(t)
	first := r.hosts[0]
	require.WriteFile(t, first.path("/root/shop.yaml"), fmt.Sprintf(shopStack, r.name(db), r.name(files)))
	first.follow(t, "docker stack deploy --resolve-image never --compose-file shop.yaml shop")
	first.follow(t, "swarmdr volume policy --exclude image:127.0.0.1/postgres")
	s.setUpFirst(t, " --volumes labels")
	s.setUpOthers(t, "")
	s.startWrites(t)
	return s
}

// install gives each host the programs and the image.
func (s *dataRig) install(t *testing.T) {
	for i, h := range s.hosts {
		s.installPrograms(t, h)
		if i == s.db || i == s.files {
			s.importImage(t, h)
		}
	}
}

// installRestic gives the host this machine's restic, unless it has its own.
func (h agentHost) installRestic(t *testing.T) {
	if h.system == currentSystem {
		return
	}
	restic, err := exec.LookPath("restic")
	require.NoError(t, err)
	copyFile(t, restic, h.path("/usr/bin/restic"))
}

func (s *dataRig) installPrograms(t *testing.T, h agentHost) {
	copyFile(t, program(t), h.path("/usr/local/bin/swarmdr"))
	h.installRestic(t)
	h.must(t, "systemctl", "start", "ssh")
}

// importImage stands for a public registry, which the hosts cannot reach.
func (s *dataRig) importImage(t *testing.T, h agentHost) {
	copyFile(t, s.image, h.path("/root/postgres.tar"))
	h.must(t, "docker", "import", "/root/postgres.tar", "127.0.0.1/postgres")
}

// setUpFirst leaves the kit only in s.kit.
func (s *dataRig) setUpFirst(t *testing.T, flags string) {
	first := s.hosts[0]
	s.setUp(t, first, " --unlock-at-start --new-kit "+kitPath+flags)
	kit, err := os.ReadFile(first.path(kitPath))
	require.NoError(t, err)
	s.kit = string(kit)
	first.must(t, "rm", kitPath)
}

func (s *dataRig) setUp(t *testing.T, h agentHost, flags string) {
	require.WriteFile(t, h.path("/root/s3-credentials"),
		fmt.Sprintf("[default]\naws_access_key_id = %s\naws_secret_access_key = %s\n", s.server.AccessKey, s.server.SecretKey))
	h.follow(t, "swarmdr setup --store s3://"+s.bucket+"/prod --endpoint "+s.endpoint+" --credentials-file s3-credentials"+flags)
}

func (s *dataRig) setUpOthers(t *testing.T, workerFlags string) {
	for _, h := range s.hosts[1:s.managers] {
		h.follow(t, "swarmdr setup")
	}
	for _, h := range s.hosts[s.managers:] {
		h.follow(t, "swarmdr setup"+workerFlags)
	}
}

// hasKeys searches the files of a host for the secret key of the bucket.
func (s *dataRig) hasKeys(t *testing.T, h agentHost) bool {
	return h.must(t, "sh", "-c", "grep -rlF "+s.server.SecretKey+" /etc/swarmdr /var/lib/swarmdr /root /home || true") != ""
}

// startWrites fills both volumes, and starts writers that a new task does not have.
func (s *dataRig) startWrites(t *testing.T) {
	db, files := s.hosts[s.db], s.hosts[s.files]
	db.await(t, "PostgreSQL is ready", inDB+"pg_isready -h 127.0.0.1")
	db.follow(t, inDB+`psql -U postgres app -c 'CREATE TABLE orders (id serial PRIMARY KEY, item text DEFAULT md5(random()::text))' `+
		`-c 'INSERT INTO orders SELECT FROM generate_series(1, 20000)'`,
		`docker exec -d $(docker ps -q --filter name=shop_db) sh -c "echo 'INSERT INTO orders DEFAULT VALUES \\watch 0.05' | psql -U postgres app"`)
	files.await(t, "the task runs", "docker ps -q --filter name=shop_files | grep .")
	files.follow(t, "cd "+uploads+` && mkdir -p static/private static/empty && head -c 5M /dev/urandom >static/private/photo && `+
		`echo text >'static/ä b' && ln static/private/photo static/hard && ln -s /missing static/soft && mkfifo static/pipe && `+
		`chown -R 1001:1002 static/private && chown -h 33:33 . static/soft && chmod 2750 . static/private && chmod 4700 static/hard`,
		`docker exec -d $(docker ps -q --filter name=shop_files) bash -c 'while sleep 0.1; do echo $((++n)) >>/data/log; done'`)
	for _, name := range []string{"user.origin", "trusted.origin"} {
		require.NoError(t, syscall.Setxattr(files.path(uploads+"/static/hard"), name, []byte("camera"), 0))
	}
}

// shopData has two texts that only grow, and a description of the files that never change.
type shopData struct{ rows, log, static string }

func (s *dataRig) read(t *testing.T) shopData {
	t.Helper()
	const archive = "tar --sort=name --xattrs --xattrs-include='*' --numeric-owner --pax-option=delete=atime,delete=ctime -c static"
	return shopData{
		rows: s.hosts[s.db].must(t, "sh", "-c", allRows),
		log:  s.hosts[s.files].must(t, "cat", uploads+"/log"),
		static: s.hosts[s.files].must(t, "sh", "-c", "cd "+uploads+" && stat -c '%A %u:%g' . && "+
			archive+" | tar --xattrs --xattrs-include='*' --full-time -tvv && "+archive+" | sha256sum"),
	}
}

// wantBetween checks that a text that only grows was copied between two readings.
func wantBetween(t *testing.T, what, before, got, after string) {
	t.Helper()
	count := func(text string) int { return strings.Count(text, "\n") + 1 }
	t.Logf("%s: %d before the backup, %d restored, %d at the loss", what, count(before), count(got), count(after))
	if before == after {
		t.Errorf("%s: nothing was written during the backup", what)
	}
	if !strings.HasPrefix(got+"\n", before+"\n") || !strings.HasPrefix(after+"\n", got+"\n") {
		t.Errorf("%s: the restored data differs from the last backup", what)
	}
}

func (s *dataRig) loseAllAndRecover(t *testing.T, others string) {
	s.hosts[0].follow(t, "swarmdr agent run hot", "swarmdr agent run volumes")
	before := s.read(t)
	s.hosts[0].follow(t, "swarmdr agent run volumes")
	after := s.read(t)
	wantContains(t, after.static, "user.origin", "trusted.origin")

	s.destroy(t, []int{0, 1, 2}[:len(s.hosts)]...)
	s.install(t)
	first, flags := s.hosts[0], " --kit "+kitPath+" "+others
	require.WriteFile(t, first.path(kitPath), s.kit)
	begin := time.Now()
	output := first.follow(t, "swarmdr recover plan --verbose"+flags)
	wantContains(t, output, "service shop_db on "+s.name(s.db), "service shop_files on "+s.name(s.files))
	token := regexp.MustCompile(`--confirm \w+`).FindString(output)
	output += first.follow(t, "swarmdr recover run "+token+flags)
	t.Logf("recovered the swarm and its data in %.1f s", time.Since(begin).Seconds())

	got := s.read(t)
	wantBetween(t, "rows", before.rows, got.rows, after.rows)
	wantBetween(t, "lines of the log", before.log, got.log, after.log)
	if got.static != after.static {
		t.Errorf("the files are\n%s\nwant\n%s", got.static, after.static)
	}
	if specs := first.must(t, "docker", "service", "inspect", "--format", "{{json .Spec}}", "shop_db", "shop_files"); regexp.MustCompile(`swarmdr\.(held|data)`).MatchString(specs) {
		t.Errorf("a service is still held:\n%s", specs)
	}

	const tasks = "docker stack ps --quiet --filter desired-state=running shop | sort"
	s.hosts[s.db].follow(t, inDB+"psql -U postgres -c 'INSERT INTO orders DEFAULT VALUES' app")
	s.hosts[s.files].follow(t, "echo new >>"+uploads+"/log")
	got, running := s.read(t), first.follow(t, tasks)
	output += first.follow(t, "swarmdr recover run "+token+flags)
	if s.read(t) != got || first.follow(t, tasks) != running {
		t.Error("a second run has changed the data or replaced a task")
	}

	first.follow(t, "rm "+kitPath, "swarmdr agent run volumes")
	var list struct{ Backups []struct{ Service string } }
	require.NoError(t, json.Unmarshal([]byte(first.must(t, "sh", "-c", "swarmdr volume list -o json 2>/dev/null")), &list))
	counts := map[string]int{}
	for _, b := range list.Backups {
		counts[b.Service]++
	}
	for _, service := range []string{"shop_db", "shop_files"} {
		if n := counts[service]; n != 3 && n != 4 {
			t.Errorf("%s has %d backups, want two from before the loss, a new one, and perhaps the agent's own", service, n)
		}
	}
	for _, h := range s.hosts {
		output += h.must(t, "journalctl", "--no-pager", "--unit", "swarmdr*")
	}
	if regexp.MustCompile("SWMKEY|SWMTKN|AGE-SECRET|" + s.server.SecretKey).MatchString(output) {
		t.Error("a secret was printed or logged")
	}
}
