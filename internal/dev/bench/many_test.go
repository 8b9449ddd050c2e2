package bench

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// restics are the oldest version, which Debian has, and the one that swarmdr advises.
var restics = []struct{ name, path string }{
	{"oldest", "/usr/bin/restic"},
	{"current", cmp.Or(os.Getenv("SWARMDR_SERVERS"), "/var/cache/swarmdr/servers") + "/restic"},
}

// BenchmarkUnchangedServices backs up services that have not changed, each with a volume of 200 kB. It pairs them
// with one plain restic.
func BenchmarkUnchangedServices(b *testing.B) {
	v := newManyBench(b)
	count := 0
	for _, services := range []int{20, 50, 150} {
		for ; count < services; count++ {
			v.sh(fmt.Sprintf(`s=v%d; docker volume create $s; head -c 200000 /dev/urandom >"$data"/../../$s/_data/rows
				docker service create --detach --no-resolve-image --stop-signal KILL --name $s --mount src=$s,dst=/data %s`, count, lab.TaskImage))
		}
		v.sh(`while docker service ls | grep -q ' 0/1 '; do sleep 1; done`)
		for _, restic := range restics {
			own, plain := v.backupBy(restic.path), v.plainRestic(fmt.Sprint(restic.name, services), restic.path, `"$data"/../../v*/_data`)
			b.Run(fmt.Sprint(services, "/", restic.name), func(b *testing.B) { v.in(b).repeatUnchanged(own, plain) })
		}
	}
}

// BenchmarkUnchangedFiles backs up a volume with 200,000 small files that have not changed.
func BenchmarkUnchangedFiles(b *testing.B) {
	v := newManyBench(b)
	v.sh(`docker service create --quiet --no-resolve-image --name files --mount src=files,dst=/data ` + lab.TaskImage)
	v.writeSmallFiles()
	for _, restic := range restics {
		own, plain := v.backupBy(restic.path), v.plainRestic(restic.name, restic.path, `"$data"`)
		b.Run(restic.name, func(b *testing.B) { v.in(b).repeatUnchanged(own, plain) })
	}
}

func (v *volumeBench) writeSmallFiles() {
	for i := range 200_000 {
		require.WriteFile(v.B, filepath.Join(v.data, fmt.Sprintf("user%d/cur/%d.M%[2]d.host:2,S", i/1000, i)), strings.Repeat(fmt.Sprintln("mail", i), 20))
	}
}

func newManyBench(b *testing.B) *volumeBench {
	v := newVolumeBench(b)
	v.sh(`docker service rm files`)
	v.requestAllData()
	return v
}

// backupBy returns a script that backs up all services. Each restic has its own state and store.
func (v *volumeBench) backupBy(restic string) string {
	name := strings.ReplaceAll("swarmdr"+restic, "/", "-")
	v.sh(fmt.Sprintf(`mkdir -p ./%[1]s/store; sed "s|^state_dir: .*|state_dir: $PWD/%[1]s/state|; s|$PWD/store|$PWD/%[1]s/store|" "$SWARMDR_CONFIG" >./%[1]s/config.yaml
		echo 'volumes: {restic: %[2]s}' >>./%[1]s/config.yaml`, name, restic))
	return fmt.Sprintf(`swarmdr volume backup --config "$PWD"/%s/config.yaml >log 2>&1 || { cat log >&2; exit 1; }`, name)
}

// plainRestic returns a script that backs up paths with one run of restic.
func (v *volumeBench) plainRestic(name, restic, paths string) string {
	command := restic + " --quiet --repo plain-" + name
	v.sh(command + " init")
	return command + " backup " + paths
}

// repeatUnchanged runs each script once, and then measures them in turn. The second one is the peer.
func (v *volumeBench) repeatUnchanged(scripts ...string) {
	b := v.B
	for _, script := range scripts {
		v.sh(script)
	}
	costs := make([]cost, len(scripts))
	for b.Loop() {
		for i, script := range scripts {
			v.sh(`sync`)
			costs[i].addChildren(func() { v.sh(script) })
		}
	}
	for i, c := range costs {
		prefix := []string{"", "peer-"}[i]
		b.ReportMetric(c.wall.Seconds()/float64(b.N), prefix+"s")
		b.ReportMetric(c.cpu.Seconds()/float64(b.N), prefix+"cpu-s")
	}
	costs[1].report(b, costs[0], "of-peer")
}
