package drills_test

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
	"github.com/swarmdr/swarmdr/internal/docker/sandbox"
	"github.com/swarmdr/swarmdr/internal/ops/drill"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

// drillServices returns the results by service.
func drillServices(v *e2e.VolumeRig, want int, flags ...string) map[string]drill.ServiceResult {
	v.Helper()
	out, stderr, code := v.Try("m1", append([]string{"drill", "--kit", v.Dir + "/kit.txt", "--dockerd", v.Node("m1").Dockerd, "-o", "json"}, flags...)...)
	v.WantNoPassword(out + stderr)
	var r drill.Report
	if err := json.Unmarshal([]byte(out), &r); err != nil || code != want {
		v.Fatalf("exit %d, want %d\n%s%s", code, want, stderr, r.Text())
	}
	v.Logf("%s%s", stderr, r.Summary(""))
	results := map[string]drill.ServiceResult{}
	for _, s := range r.Started {
		results[s.Service] = s
		if s.Result == health.Failed && !strings.Contains(r.Error, s.Service) {
			v.Errorf("the verdict does not name %s: %s", s.Service, r.Error)
		}
	}
	return results
}

func wantResult(v *e2e.VolumeRig, all map[string]drill.ServiceResult, service, result, reason string) {
	v.Helper()
	if got := all[service]; got.Result != result || !strings.Contains(got.Reason, reason) || result == health.Passed && (got.DataAgeMS <= 0 || got.MS <= 0) {
		v.Errorf("service %s: %+v, want %s and %q", service, got, result, reason)
	}
}

// TestDrillFindsBadBackups has backups whose hashes are all correct.
func TestDrillFindsBadBackups(t *testing.T) {
	tier.Need(t, tier.E2E)
	v := e2e.NewVolumeRig(t, lab.Options{Managers: 1})
	v.Configure("")
	v.ImportImage("swarmdr/postgres:1")
	v.Succeed("m1", "docker network create --driver overlay back")
	const (
		dump    = "pg_dump -U postgres --format=custom app"
		restore = "until pg_isready -q -h 127.0.0.1; do sleep 0.2; done; pg_restore --dbname=app --single-transaction -U "
		check   = "psql -U postgres -Atc 'SELECT count(*) FROM orders' app | grep -x 9000"
	)
	all := map[string]map[string]string{
		"dumped":     {workload.DumpLabel: dump, workload.RestoreLabel: restore + "postgres", workload.CheckLabel: check},
		"truncated":  {workload.DumpLabel: dump + " >/tmp/dump; head -c 50000 /tmp/dump", workload.RestoreLabel: restore + "postgres"},
		"wrong-user": {workload.DumpLabel: dump, workload.RestoreLabel: restore + "nobody"},
		"copied":     {workload.CheckLabel: "psql -h dumped -U postgres -c 'TABLE orders' app && " + check},
		"damaged":    nil,
		"empty":      {workload.CheckLabel: check},
	}
	for name, labels := range all {
		v.CreateWith(name, labels, fmt.Sprintf(e2e.PostgresTask, name))
	}
	for name := range all {
		rows := map[bool]int{false: 9000}[name == "empty"]
		v.AwaitInTask(name, fmt.Sprintf("psql -h 127.0.0.1 -U postgres -c 'CREATE TABLE orders AS SELECT md5(n::text) FROM generate_series(1, %d) n' -c CHECKPOINT app", rows))
	}
	v.Write(v.VolumeDir("m1", "damaged")+"/global/pg_control", strings.Repeat("x", 8192))
	v.CreateKit()
	v.Must("volume", "backup")
	v.Must("backup", "--mode", "hot")

	got := drillServices(v, 5, "--services", "--start-timeout", "30s")
	wantResult(v, got, "dumped", health.Passed, "")
	wantResult(v, got, "copied", health.Passed, "")
	wantResult(v, got, "truncated", health.Failed, "load the dump")
	wantResult(v, got, "wrong-user", health.Failed, "load the dump")
	wantResult(v, got, "damaged", health.Failed, "does not keep running")
	wantResult(v, got, "empty", health.Failed, "check command")
	if strings.Contains(got["wrong-user"].Reason, "nobody") {
		t.Errorf("the report quotes a command: %s", got["wrong-user"].Reason)
	}
	v.Fails(`role "nobody" does not exist`, "drill", "--kit", v.Dir+"/kit.txt", "--service", "wrong-user", "--logs")

	v.Must("drill", "--kit", v.Dir+"/kit.txt")
	s := v.ReadStatus("m1")
	if s.Exit == 0 || !s.HasPassedDrill("copied") || !s.HasPassedDrill("dumped") || !s.Reports("service damaged has failed its last drill") {
		t.Errorf("after a drill without services, status exits with code %d and has %+v\n%s", s.Exit, s.ServiceDrills(), s.Findings())
	}
}

// TestDrillLeavesProductionAlone runs a task that writes to its mounts, and calls each address of the real swarm.
func TestDrillLeavesProductionAlone(t *testing.T) {
	tier.Need(t, tier.E2E)
	e2e.OnOldestAndNewest(t, false, func(t *testing.T, c e2e.SwarmCase) {
		v := e2e.NewVolumeRig(t, c.Lab(1, 0))
		dir, scratch, marker := v.HostDir(), v.HostDir(), "sleep "+fmt.Sprint(100000+rand.N(900000))
		v.Configure("volumes: {bind_paths: [" + dir + "]}")
		v.ImportShellImage()
		v.Write(dir+"/file", "production\n")
		v.Succeed("m1", "printf word | docker secret create word - && printf setting | docker config create setting - && docker network create --driver overlay back")
		calls := countCalls(v, "m1", ":8099")
		reach := fmt.Sprintf(`for a in %s 127.0.0.1 172.17.0.1 172.18.0.1; do (echo >/dev/tcp/$a/8099 || echo >/dev/tcp/$a/2377) 2>/dev/null && exit 1; done`, v.Node("m1").Address)
		check, _ := json.Marshal([]string{"bash", "-c", `[[ $(cat /bound/file /run/secrets/word /setting) == production?wordsetting ]] || exit 1; ` +
			`echo drill | cat >/bound/new >/data/new; [[ $(cat /proc/net/route) != *eth?$'\t'00000000* ]] || exit 1; ` + reach + "; exit 0"})
		const mounts = "--mount src=%s,dst=/data "
		v.CreateWith("writer", map[string]string{workload.CheckLabel: string(check)}, fmt.Sprintf(mounts, "writer")+"--mount type=bind,src="+dir+",dst=/bound --secret word --config setting "+
			"--mount type=bind,src=/etc/localtime,dst=/etc/localtime,ro --network back --endpoint-mode dnsrr swarmdr/shell:1 "+marker)
		memory, err := sandbox.AvailableMemory()
		v.Check(err)
		// CAP_SYS_TIME is bit 25.
		const needsTime = `--label 'swarmdr.drill.check=["bash","-c","while read k v; do [[ $k == CapBnd: ]] && exit $(( !(0x$v >> 25 & 1) )); done </proc/self/status"]'`
		v.CreateService("nice", "--cap-add SYS_NICE "+e2e.ShellImage)
		refused := map[string][2]string{
			"socket":     {"--mount type=bind,src=" + strings.TrimPrefix(v.Node("m1").DockerHost(), "unix://") + ",dst=/socket --label swarmdr.backup.mounts=/data", "the Docker socket"},
			"system":     {"--mount type=bind,src=/proc,dst=/host,ro", "the system path /proc"},
			"privileged": {"--cap-add SYS_TIME " + needsTime, "capabilities"},
			"large":      {fmt.Sprint("--reserve-memory ", memory/10*9), "of memory"},
			"left-out":   {"--label swarmdr.drill=false", "label"},
		}
		for name, c := range refused {
			v.CreateService(name, c[0]+" "+e2e.ShellImage)
		}
		v.CreateService("unhealthy", "--health-cmd 'test ! -e /data/broken' --health-interval 1s --health-retries 900 "+e2e.ShellImage)
		v.Write(v.VolumeDir("m1", "unhealthy")+"/broken", "")
		v.CreateKit()
		v.Must("volume", "backup")
		v.Must("backup", "--mode", "hot")
		stored := func() string {
			out, _ := v.Shell("m1", "cd "+strings.TrimPrefix(v.Store(), "file://")+" && find . -type f ! -path '*drill*' -printf '%p %T@\\n' | sort; docker ps -aq; docker images -aq")
			return out
		}
		before, files := stored(), v.ListFiles(dir)

		cgroup := killDrill(v, marker, scratch)
		got := drillServices(v, 5, "--services", "--scratch", scratch, "--start-timeout", "15s")
		wantResult(v, got, "writer", health.Passed, "")
		wantResult(v, got, "nice", health.Passed, "")
		wantResult(v, got, "unhealthy", health.Failed, "health check")
		for name, c := range refused {
			wantResult(v, got, name, health.NotTested, c[1])
		}
		wantResult(v, drillServices(v, 1, "--service", "socket"), "socket", health.NotTested, "the Docker socket")
		v.Fails("no such service", "drill", "--kit", v.Dir+"/kit.txt", "--service", "wirter")

		v.WantFiles(dir, files)
		cgroups, _ := sandbox.Cgroups(cgroup)
		loops, _ := v.Shell("m1", "grep -ls "+scratch+" /sys/block/loop*/loop/backing_file; ls -A "+scratch+" "+v.VolumeDir("m1", "writer")+" | grep -v '^/\\|^$'")
		if after := stored(); after != before || calls.Load() > 0 || len(cgroups) > 0 || loops != "" {
			t.Errorf("%d calls have arrived, and these are left: %v %s\n%s", calls.Load(), cgroups, loops, cmp.Diff(before, after))
		}
	})
}

// countCalls listens on a node, and proves that a call is counted.
func countCalls(v *e2e.VolumeRig, node, addr string) *atomic.Int32 {
	listener, err := e2e.ListenIn(v.Node(node).NetNS(), addr)
	v.Check(err)
	v.Cleanup(func() { listener.Close() })
	calls := &atomic.Int32{}
	go func() {
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			calls.Add(1)
			conn.Close()
		}
	}()
	v.Succeed(node, fmt.Sprintf("bash -c 'echo >/dev/tcp/%s/%s'", v.Node(node).Address, addr[1:]))
	v.WaitFor("the call", func() bool { return calls.CompareAndSwap(1, 0) })
	return calls
}

// killDrill sends SIGKILL to a drill while it runs a command, and returns the cgroup that this had.
func killDrill(v *e2e.VolumeRig, command, scratch string) (cgroup string) {
	find := func() string {
		files, _ := filepath.Glob("/proc/[0-9]*/cmdline")
		for _, file := range files {
			args, _ := os.ReadFile(file) // the process may have exited
			groups, _ := os.ReadFile(filepath.Dir(file) + "/cgroup")
			if found := regexp.MustCompile(`/swarmdr-drill-\w+`).Find(groups); found != nil && string(args) == strings.ReplaceAll(command+" ", " ", "\x00") {
				return string(found)
			}
		}
		return ""
	}
	out, _ := v.Shell("m1", fmt.Sprintf("%s drill --kit %s/kit.txt --service writer --start-timeout 20s --scratch %s >%[2]s/killed.log 2>&1 & echo $!", e2e.Exe, v.Dir, scratch))
	pid, err := strconv.Atoi(strings.TrimSpace(out))
	v.Check(err)
	v.WaitFor("the task in the drill", func() bool {
		if log := v.Read(v.Dir + "/killed.log"); strings.Contains(log, "swarmdr: ") {
			v.Fatal(log)
		}
		cgroup = find()
		return cgroup != ""
	})
	limit, _ := v.Shell("m1", fmt.Sprintf("cat /sys/fs/cgroup%s/memory.max /sys/fs/cgroup/memory%[1]s/memory.limit_in_bytes 2>/dev/null", cgroup))
	if !regexp.MustCompile(`^\d{8,12}\n$`).MatchString(limit) {
		v.Errorf("the tasks have the memory limit %q", limit)
	}
	v.Check(syscall.Kill(pid, syscall.SIGKILL))
	v.WaitFor("the task to end", func() bool { return find() == "" })
	return cgroup
}

// TestDrillPullsOnlyOnRequest has an image that only a registry has, and then too little space for it.
func TestDrillPullsOnlyOnRequest(t *testing.T) {
	tier.Need(t, tier.E2E)
	v := e2e.NewVolumeRig(t, lab.Options{Managers: 1})
	v.Configure("")
	v.ImportShellImage()
	v.ImportImage("swarmdr/postgres:1")
	const image = "127.0.0.1:5000/app:1"
	v.Write(v.Dir+"/registry.yaml", "{version: 0.1, storage: {inmemory: {}}, http: {addr: '127.0.0.1:5000'}}")
	v.Succeed("m1", "docker run -d --network host --stop-signal KILL -v $PWD/registry.yaml:/r.yaml swarmdr/postgres:1 docker-registry serve /r.yaml && docker tag swarmdr/shell:1 "+image)
	v.WaitFor("the push", func() bool { _, code := v.Shell("m1", "docker push -q "+image); return code == 0 })
	v.CreateService("app", "--stop-signal KILL "+image+" sleep infinity")
	v.CreateKit()
	v.Must("volume", "backup")
	v.Must("backup", "--mode", "hot")
	v.Succeed("m1", "docker service rm app")
	v.WaitFor("the removal of the image", func() bool { _, code := v.Shell("m1", "docker rmi "+image); return code == 0 })

	wantResult(v, drillServices(v, 1, "--services"), "app", health.NotTested, "Add --pull")
	wantResult(v, drillServices(v, 0, "--services", "--pull"), "app", health.Passed, "")
	small := v.HostDir()
	v.Check(syscall.Mount("small", small, "tmpfs", 0, "size=8m"))
	defer func() { v.Check(syscall.Unmount(small, syscall.MNT_DETACH)) }()
	wantResult(v, drillServices(v, 1, "--services", "--scratch", small), "app", health.NotTested, "scratch space")
}
