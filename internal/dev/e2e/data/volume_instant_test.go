package data_test

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/s3test"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
)

// program has scripts that run both in a task and on restored files. Its mounts are $D/data and $D/more, and $T is
// for temporary files.
type program struct {
	// commands are those that its image needs. server is where make setup has installed them, if not from Debian.
	commands, server string
	// write stores the numbers 1, 2 and so on, and prints each that was acknowledged. check runs the program's own
	// check, and prints the stored numbers.
	start, ready, write, check string
}

// eachNumber repeats a script that stores $n.
func eachNumber(script string) string {
	return `n=0; while sleep 0.1; do n=$((n + 1)); { ` + script + `; } >/dev/null || exit; echo $n; done`
}

const (
	mysqld  = `mysqld --no-defaults --user=root --datadir=$D/data --innodb-redo-log-capacity=8M --innodb-buffer-pool-size=16M --performance-schema=OFF`
	inMySQL = `mysql --no-defaults --user=root --socket=$T/socket --batch --skip-column-names -e `
	inMongo = `mongo --quiet --norc --eval `
	inForge = `sqlite3 -cmd '.timeout 60000' $D/data/forge.db `
	inGit   = `git -c user.name=a -c user.email=a@example.com --git-dir=$D/more `
)

var programs = map[string]program{
	"etcd": {
		commands: "etcd etcdctl", server: "etcd",
		start: `exec etcd --data-dir $D/data --snapshot-count 50 --listen-peer-urls http://127.0.0.1:2380 ` +
			`--listen-client-urls http://127.0.0.1:2379 --advertise-client-urls http://127.0.0.1:2379`,
		ready: `etcdctl get 1`,
		write: eachNumber(`until etcdctl put $n $n; do :; done`),
		check: `etcdctl snapshot save $T/db >&2 && etcdctl snapshot status $T/db >&2 && etcdctl get --from-key '' --print-value-only`,
	},
	"mongodb": {
		commands: "mongod mongo", server: "mongodb",
		start: `exec mongod --dbpath $D/data --nounixsocket --wiredTigerCacheSizeGB 0.25 --syncdelay 5 --setParameter diagnosticDataCollectionEnabled=false ` +
			`--wiredTigerEngineConfigString 'log=(file_max=2MB,prealloc=false)'`,
		ready: inMongo + `'db.t.findOne()'`,
		write: inMongo + `'for (n = 1; ; n++) { assert.writeOK(db.t.insert({_id: n}, {writeConcern: {j: true}})); print(n); sleep(50) }'`,
		check: inMongo + `'assert(db.t.validate({full: true}).valid); db.t.find().forEach(row => print(row._id))'`,
	},
	"mysql": {
		commands: "mysqld mysql", server: "mysql",
		start: `[ -d $D/data/mysql ] || ` + mysqld + ` --initialize-insecure; exec ` + mysqld + ` --socket=$T/socket --pid-file=$T/pid --skip-networking --mysqlx=OFF`,
		ready: inMySQL + `'SELECT 1'`,
		write: inMySQL + `'CREATE DATABASE app; CREATE TABLE app.t (n int PRIMARY KEY, text text)'; ` +
			eachNumber(inMySQL+`"INSERT INTO app.t VALUES ($n, repeat(uuid(), 20))"`),
		check: inMySQL + `'CHECK TABLE app.t EXTENDED' | grep -q 'status.OK$' && ` + inMySQL + `'SELECT n FROM app.t'`,
	},
	"forge": {
		commands: "git sqlite3",
		start:    `exec sleep infinity`, ready: `:`,
		write: inGit + `init --quiet --template= && ` + inForge + `'CREATE TABLE t (n, id)'; ` + eachNumber(
			`tree=$(printf '100644 blob %s\tfile\n' $(echo $n | `+inGit+`hash-object -w --stdin) | `+inGit+`mktree) && `+
				`id=$(`+inGit+`commit-tree $tree ${id:+-p $id} -m $n) && `+inGit+`update-ref HEAD $id && `+inForge+`"INSERT INTO t VALUES ($n, '$id')"`),
		check: inGit + `fsck --strict >&2 && ` + inForge + `'PRAGMA integrity_check' | grep -qx ok && ` +
			inGit + `merge-base --is-ancestor $(` + inForge + `'SELECT id FROM t ORDER BY n DESC LIMIT 1') HEAD && ` + inForge + `'SELECT n FROM t'`,
	},
	"unrecognized": {
		start: `exec sleep infinity`, ready: `:`,
		write: eachNumber(`echo $n >>$D/data/journal && echo $n >$D/more/new && mv $D/more/new $D/more/last`),
		check: `ahead=$(($(tail -n 1 $D/data/journal) - $(cat $D/more/last))) && [ $ahead = 0 -o $ahead = 1 ] && cat $D/data/journal`,
	},
}

func (p program) path(t *testing.T) string {
	if p.server == "" {
		tier.NeedCommands(t, strings.Fields(p.commands)...)
		return "/bin:/usr/bin"
	}
	return s3test.Command(t, p.server+"/bin") + ":/bin:/usr/bin"
}

// importImage makes the image swarmdr/NAME of this machine's programs, at the same paths.
func (p program) importImage(v *e2e.VolumeRig, node, name string) {
	path := p.path(v.T)
	v.Succeed(node, fmt.Sprintf(`programs=$(PATH=%s type -P sh sleep cat grep mv tail %s)
		libraries=$(ldd $programs | grep -o '/[^ ]*\.so[^ ]*' | xargs realpath --no-symlinks | sort -u)
		tar -ch --no-recursion /tmp $programs $libraries | docker import -c 'ENV T=/tmp PATH=%[1]s' - swarmdr/%[3]s`, path, p.commands, name))
}

// checkFiles runs the bare program on the files of a backup, and returns the output of its check.
func (p program) checkFiles(v *e2e.VolumeRig, b volumes.Backup) (string, int) {
	dir := v.TempDir()
	defer os.RemoveAll(dir)
	v.Must("volume", "restore", b.Service, "--identity", v.Identity(), "--at", b.Finished.Format(time.RFC3339Nano), "--target", dir)
	return v.Shell("m1", p.bareCheck(v.T, dir))
}

func (p program) bareCheck(t *testing.T, dir string) string {
	return fmt.Sprintf(`export D=%s T=%[1]s HOME=%[1]s PATH=%s
		(%s) >$T/log 2>&1 &
		trap 'kill -KILL $!; wait' EXIT
		until %s >/dev/null 2>&1; do kill -0 $! && [ $SECONDS -lt 200 ] || { tail $T/log >&2; exit 1; }; sleep 0.5; done
		%s`, dir, p.path(t), p.start, p.ready, p.check)
}

// instantBackup is a backup with the last number that was acknowledged before it.
type instantBackup struct {
	volumes.Backup
	acknowledged int
}

// TestInstantsOfPrograms makes several backups of each program under writes, with no label, and checks each of them.
func TestInstantsOfPrograms(t *testing.T) {
	tier.Need(t, tier.E2E)
	v := newRigOnExt4(t, lab.Options{Managers: 1})
	v.Configure("retention: {last: 100}")
	for name, p := range programs {
		p.importImage(v, "m1", name)
		v.Succeed("m1", fmt.Sprintf("docker service create --detach --no-resolve-image --stop-signal KILL --name %s "+
			"--mount src=%[1]s,dst=/data --mount src=%[1]s-more,dst=/more swarmdr/%[1]s sh -c %s", name, sanitize.ShellWord(p.start)))
		v.Must("volume", "policy", "--exclude", "image:swarmdr/"+name)
	}
	v.Must("volume", "policy", "--set", "*:pause.max=1m") // an overloaded machine would rightly give up
	setUpAll(v)
	for name, p := range programs {
		v.AwaitInTask(name, p.ready)
	}
	for name, p := range programs {
		v.InTask(name, "--detach", "{ "+p.write+"; } >/tmp/acknowledged")
	}

	var wg sync.WaitGroup
	for name, all := range makeInstants(v, e2e.Rounds()) {
		wg.Go(func() {
			t.Run(name, func(t *testing.T) { checkInstants(&e2e.VolumeRig{Fixture: v.With(t), Configs: v.Configs}, name, all) })
		})
	}
	wg.Wait()
}

// makeInstants repeats a backup that says that it is no instant, because no setting gives an unrecognized program more
// than one second.
func makeInstants(v *e2e.VolumeRig, count int) map[string][]instantBackup {
	instants, pending := map[string][]instantBackup{}, slices.Sorted(maps.Keys(programs))
	for round := 0; len(pending) > 0; round++ {
		if round == 3*count {
			v.Fatalf("after %d backups, %v have fewer than %d instants", round, pending, count)
		}
		acknowledged := map[string]int{}
		for _, name := range pending {
			last, err := strconv.Atoi(strings.TrimSpace(v.AwaitInTask(name, "tail -n 1 /tmp/acknowledged | grep .")))
			v.Check(err)
			acknowledged[name] = last
		}
		v.Must(append([]string{"volume", "backup"}, pending...)...)
		for _, name := range pending {
			switch b := backups(v, name)[0]; {
			case b.Instant:
				instants[name] = append(instants[name], instantBackup{b, acknowledged[name]})
			case b.NotInstant == "":
				v.Fatalf("the backup of %s is no instant, and does not say why", name)
			default:
				v.Logf("repeating the backup of %s, because %s", name, b.NotInstant)
			}
		}
		pending = slices.DeleteFunc(pending, func(name string) bool { return len(instants[name]) == count })
	}
	return instants
}

// checkInstants restores the last backup into the service, and the others into directories.
func checkInstants(v *e2e.VolumeRig, name string, all []instantBackup) {
	p, layered := programs[name], 0
	for i, b := range slices.Backward(all) {
		var out string
		var code int
		if i == len(all)-1 {
			v.Must(v.Confirmed(name, "--keep-old", "--wait", "3m", "--at", b.Finished.Format(time.RFC3339Nano))...)
			v.AwaitInTask(name, p.ready)
			out, code = v.InTask(name, "", p.check)
		} else {
			out, code = p.checkFiles(v, b.Backup)
		}
		if stored := countNumbers(out); code != 0 || stored < b.acknowledged {
			v.Errorf("the check of backup %d exits with %d and finds the numbers up to %d, but %d was acknowledged before it", i, code, stored, b.acknowledged)
		}
		if i > 0 && b.acknowledged <= all[i-1].acknowledged {
			v.Errorf("nothing was written before backup %d", i)
		}
		if slices.ContainsFunc(b.Parts, func(p volumes.Part) bool { return p.ChangesSnapshot != "" }) {
			layered++
		}
	}
	v.Logf("%d of %d backups have a second snapshot", layered, len(all))
	if layered == 0 {
		v.Error("no restore has laid two snapshots together")
	}
}

// countNumbers returns n if the text has exactly the numbers from 1 to n, and otherwise -1.
func countNumbers(text string) int {
	words := strings.Fields(text)
	for i := range words {
		if !slices.Contains(words, strconv.Itoa(i+1)) {
			return -1
		}
	}
	return len(words)
}
