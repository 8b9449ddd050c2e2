package backup_test

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/nodetest"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/dev/test/volumetest"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	volumebackup "github.com/swarmdr/swarmdr/internal/ops/volume/backup"
	volumerestore "github.com/swarmdr/swarmdr/internal/ops/volume/restore"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/await"
)

const (
	postgresUser     = 65534
	postgresPassword = "SECRET it's"
)

// postgresWorld has real servers without containers. They listen on Unix sockets or on loopback.
type postgresWorld struct {
	*world
	node *nodetest.Node
	bin  string
	// variables are those of the task's container.
	variables []string
}

// postgresEngine is a dockerd whose containers see the files of this machine.
type postgresEngine struct {
	*nodetest.Node
	w *postgresWorld
}

func (e postgresEngine) ContainerState(context.Context, string) (engine.ContainerState, error) {
	return engine.ContainerState{Root: "/proc/self/root"}, nil
}

func (e postgresEngine) Exec(ctx context.Context, id string, argv []string, in io.Reader, out io.Writer) error {
	command := append([]string{"env", "-i", "PATH=" + e.w.bin + ":/usr/bin:/bin"}, e.w.variables...)
	return e.Node.Exec(ctx, id, append(command, argv...), in, out)
}

func newPostgresWorld(t *testing.T, version int) *postgresWorld {
	tier.Need(t, tier.E2E)
	tier.NeedRoot(t)
	bin := fmt.Sprintf("%s/postgresql-%d/bin", cmp.Or(os.Getenv("SWARMDR_SERVERS"), "/var/cache/swarmdr/servers"), version)
	if _, err := os.Stat(bin); err != nil {
		tier.Missing(t, "testfixtures/setup.sh e2e, with micromamba")
	}
	w := &postgresWorld{world: newWorld(t, "n1"), bin: bin}
	w.node = w.Nodes["n1"]
	w.node.Engine = postgresEngine{w.node, w}
	require.NoError(t, os.Chmod(filepath.Dir(w.node.Binds), 0o755))
	nodetest.MountDisk(t, "ext4", w.node.Binds)
	w.Write(w.node.Dir, files{"password": postgresPassword})
	w.variables = []string{"POSTGRES_USER=owner", "POSTGRES_PASSWORD_FILE=" + w.node.Dir + "/password"}
	w.SetPolicy(workload.AllData, volumebackup.PolicyChange{Set: []string{"db:pause.max=1ms"}})
	return w
}

// dir returns a directory that belongs to the server, on the disk of the mounts.
func (w *postgresWorld) dir(name string) string {
	path := filepath.Join(w.node.Binds, name)
	require.NoError(w, os.MkdirAll(path, 0o755))
	require.NoError(w, os.Chown(path, postgresUser, postgresUser))
	return path
}

func (w *postgresWorld) deployOn(dirs ...string) {
	var mounts []workload.Mount
	for _, dir := range dirs {
		mounts = append(mounts, volumetest.BindAt(dir, dir))
	}
	w.Deploy("db", nil, mounts...)
}

// baseBackup makes a backup of the service db, and wants it to be a good base backup.
func (w *postgresWorld) baseBackup() *volumes.Backup {
	w.Helper()
	b := w.BackUp("")[0].Backup
	if b.Method != volumes.BaseBackup || len(b.Suspect)+len(b.Unsafe) > 0 || b.Parts[0].LiveDatabase {
		w.Fatalf("got the backup %+v", b)
	}
	return b
}

// These texts are in the arguments of the live upload of a base backup, and in those of its later snapshot.
const liveUpload, walUpload = "postmaster.pid", "volume-staged"

// during runs work once, before restic begins the next upload whose arguments contain a text.
func (w *postgresWorld) during(text string, work func()) {
	dir := w.TempDir()
	script := fmt.Sprintf(`#!/bin/sh
case "$*" in *' backup '*'%s'*) touch %[2]s/begun; until [ -e %[2]s/done ]; do sleep 0.05; done; esac
exec '%s' "$@"
`, text, dir, w.node.Host.Config.Volumes.Restic)
	w.node.Host.Config.Volumes.Restic = writeProgram(w.T, script)
	var wg sync.WaitGroup
	w.Cleanup(wg.Wait)
	wg.Go(func() {
		defer w.Write(dir, files{"done": ""})
		err := await.Until(w.Context(), 20*time.Millisecond, func() (bool, error) {
			_, err := os.Stat(dir + "/begun")
			return err == nil, nil
		})
		if err != nil {
			w.Errorf("there was no upload with %s", text)
			return
		}
		work()
	})
}

// writeProgram lets another process write the file, which would be busy if a test forked while this one has it open.
func writeProgram(t *testing.T, script string) string {
	path := filepath.Join(t.TempDir(), "program")
	require.NoError(t, exec.Command("sh", "-c", `printf %s "$1" >"$0" && chmod +x "$0"`, path, script).Run())
	return path
}

type postgresServer struct {
	w           *postgresWorld
	dir, socket string
	// host replaces the socket for its clients.
	host string
	// stop ends the server as a crash does.
	stop func()
}

func (w *postgresWorld) serverIn(dir string) *postgresServer {
	socket, err := os.MkdirTemp("", "pg") //nolint:usetesting // the path of a socket must be short
	require.NoError(w, err)
	w.Cleanup(func() { require.NoError(w, os.RemoveAll(socket)) })
	require.NoError(w, os.Chown(socket, postgresUser, postgresUser))
	return &postgresServer{w: w, dir: dir, socket: socket}
}

func (s *postgresServer) command(program string, args ...string) *exec.Cmd {
	cmd := exec.Command(filepath.Join(s.w.bin, program), args...)
	cmd.Dir = "/"
	cmd.Env = []string{"PGHOST=" + cmp.Or(s.host, s.socket), "PGPORT=6543", "PGUSER=owner", "PGDATABASE=postgres", "PGPASSWORD=" + postgresPassword}
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: postgresUser, Gid: postgresUser}}
	return cmd
}

func (s *postgresServer) run(program string, args ...string) string {
	s.w.Helper()
	out, err := s.command(program, args...).CombinedOutput()
	if err != nil {
		s.w.Fatalf("%s: %v\n%s", program, err, out)
	}
	return strings.TrimSpace(string(out))
}

func (s *postgresServer) sql(statements ...string) string {
	s.w.Helper()
	args := []string{"-XqAt", "--set", "ON_ERROR_STOP=1"}
	for _, statement := range statements {
		args = append(args, "-c", statement)
	}
	return s.run("psql", args...)
}

// newServer initializes and starts a server whose small WAL is recycled quickly.
func (w *postgresWorld) newServer(dir string, flags ...string) *postgresServer {
	s := w.serverIn(dir)
	w.Write(s.socket, files{"password": postgresPassword})
	require.NoError(w, os.Chmod(s.socket+"/password", 0o644))
	s.run("initdb", append(flags, "--no-sync", "--wal-segsize=1", "--auth=scram-sha-256", "--username=owner", "--pwfile="+s.socket+"/password", dir)...)
	s.start()
	return s
}

func (s *postgresServer) start(settings ...string) {
	s.w.Helper()
	args := []string{"-D", s.dir, "-k", s.socket, "-h", "", "--min_wal_size=2MB", "--max_wal_size=4MB", "--shared_buffers=4MB", "--fsync=off"}
	cmd := s.command("postgres", append(args, settings...)...)
	log, err := os.Create(s.socket + "/log")
	require.NoError(s.w, err)
	defer log.Close()
	cmd.Stderr = log
	require.NoError(s.w, cmd.Start())
	exited := make(chan struct{})
	go func() {
		_ = cmd.Wait() // stop makes it fail
		close(exited)
	}()
	s.stop = func() {
		_ = cmd.Process.Signal(syscall.SIGQUIT) // it may have exited
		<-exited
	}
	s.w.Cleanup(s.stop)
	for s.command("pg_isready").Run() != nil {
		select {
		case <-exited:
			text, _ := os.ReadFile(log.Name())
			s.w.Fatalf("the server has exited:\n%s", text)
		case <-time.After(50 * time.Millisecond):
		}
	}
}

func (s *postgresServer) await(condition string) {
	s.w.Helper()
	for begin := time.Now(); s.sql("SELECT "+condition) != "t"; time.Sleep(50 * time.Millisecond) {
		if time.Since(begin) > time.Minute {
			s.w.Fatalf("it is not true that %s", condition)
		}
	}
}

func (s *postgresServer) wantNoSession() {
	s.w.Helper()
	s.await("NOT EXISTS (SELECT FROM pg_replication_slots) AND NOT EXISTS (SELECT FROM pg_stat_activity WHERE application_name = 'swarmdr')")
}

// write adds rows to the table t until the server stops. It also changes old pages, and keeps the WAL and the checkpoints moving.
func (s *postgresServer) write() {
	cmd := s.command("psql", "-Xq")
	cmd.Stdin = strings.NewReader(`INSERT INTO t SELECT coalesce(max(n), 0) + 1, md5(random()::text) FROM t \;
		UPDATE t SET text = md5(text) WHERE n = (SELECT (random() * max(n))::int FROM t) \;
		SELECT pg_switch_wal() WHERE random() < 0.03 \watch 0.02` + "\n")
	require.NoError(s.w, cmd.Start())
	s.w.Cleanup(func() {
		_ = cmd.Process.Kill() // it exits with the server
		_ = cmd.Wait()
	})
	s.await("count(*) > 0 FROM t")
}

const createTable = "CREATE TABLE t (n int PRIMARY KEY, text text)"

// rows returns -1 if the table has a gap.
func (s *postgresServer) rows() int {
	s.w.Helper()
	n, err := strconv.Atoi(s.sql("SELECT CASE WHEN count(*) = coalesce(max(n), 0) THEN count(*) ELSE -1 END FROM t"))
	require.NoError(s.w, err)
	return n
}

// restore starts the server on the newest backup, and checks it.
func (s *postgresServer) restore(acknowledged int) {
	s.w.Helper()
	s.stop()
	s.w.MustRestore("db", volumerestore.Options{KeepOld: true})
	s.start()
	if got := s.rows(); got < acknowledged {
		s.w.Errorf("the restore has %d rows, but %d were acknowledged", got, acknowledged)
	}
	s.sql("SELECT bt_index_check('t_pkey', true)")
	if _, err := os.Stat(s.w.bin + "/pg_amcheck"); err == nil { // it came with version 14
		s.run("pg_amcheck", "--heapallindexed", "postgres")
	}
	s.wantNoSession()
}
