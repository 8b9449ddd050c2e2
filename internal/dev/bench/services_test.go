package bench

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/labtest"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

const smallServices = 50

// BenchmarkRecoverServices recovers one server with 50 services, each with an image and a volume of its own. It pairs that
// with one plain restic for the volumes alone, and with a recovery that also has a volume of 5 GB.
func BenchmarkRecoverServices(b *testing.B) {
	v := newServicesBench(b)
	small := v.backUpAll()
	measure := func(name string, recoveries func(v *volumeBench, sums map[string]float64)) {
		b.Run(name, func(b *testing.B) {
			sums := map[string]float64{}
			for b.Loop() {
				recoveries(v.in(b), sums)
			}
			for unit, sum := range sums {
				b.ReportMetric(sum/float64(b.N), unit)
			}
		})
	}
	for _, restic := range slices.Backward(restics) {
		v.sh(`sed -i '/^volumes:/d' "$SWARMDR_CONFIG"; echo 'volumes: {restic: ` + restic.path + `}' >>"$SWARMDR_CONFIG"`)
		v.sh(v.plainRestic(restic.name, restic.path, `"$data"/../../s*/_data`))
		measure(restic.name, func(v *volumeBench, sums map[string]float64) {
			v.sh(`rm -rf restored; sync`)
			begin := time.Now()
			v.sh(restic.path + " --quiet --repo plain-" + restic.name + " restore latest --verify --target restored; sync")
			sums["peer-s"] += time.Since(begin).Seconds()
			v.recoverServices(sums, small)
		})
	}
	measure("5GB", func(v *volumeBench, sums map[string]float64) {
		v.sh(`test -e "$data"/film || head -c 5000000000 /dev/urandom >"$data"/film`)
		v.recoverServices(sums, v.backUpAll())
		v.sh(`test $(stat -c %s "$data"/film) = 5000000000`)
	})
}

func newServicesBench(b *testing.B) *volumeBench {
	v := newVolumeBench(b)
	v.requestAllData()
	v.sh(`mkdir image; cp ` + labtest.Build(b, "../e2e/testdata/task") + ` image/task`)
	for i := range smallServices {
		v.sh(fmt.Sprintf(`s=s%d; echo $s >image/name; tar -C image -c . | docker import - 127.0.0.1/$s
			docker volume create $s; head -c 1000000 /dev/urandom >"$data"/../../$s/_data/rows
			docker service create --detach --no-resolve-image --stop-signal KILL --name $s --mount src=$s,dst=/data 127.0.0.1/$s /task lab task`, i))
	}
	v.sh(`while docker service ls | grep -q ' 0/1 '; do sleep 1; done; cksum "$data"/../../s*/_data/rows >sums`)
	return v
}

func (v *volumeBench) requestAllData() {
	client, err := engine.Connect(v.node.DockerHost(), engine.Options{})
	require.NoError(v.B, err)
	defer client.Close()
	_, err = client.EditPolicy(v.Context(), func(p *workload.Policy) error {
		p.Volumes = workload.AllData
		return p.AddExclusion("image:" + lab.TaskImage)
	})
	require.NoError(v.B, err)
}

// backUpAll returns the flags that recover the present state.
func (v *volumeBench) backUpAll() string {
	v.sh(`swarmdr volume backup 2>/dev/null`)
	var m snapshot.Manifest
	require.NoError(v.B, json.Unmarshal(v.sh(`swarmdr backup --mode hot -o json`), &m))
	return " --identity identity.txt --snapshot " + string(m.Name)
}

// recoverServices empties the server, recovers it, and adds the measurements to sums.
func (v *volumeBench) recoverServices(sums map[string]float64, flags string) {
	v.sh(`docker swarm leave --force; until docker ps -aq | xargs -r docker rm -f 2>/dev/null; do sleep 1; done
		docker volume rm $(docker volume ls -q); docker rmi $(docker images -q '127.0.0.1/*'); rm -f "$state"/recover.json; sync`)
	var plan struct{ Token string }
	require.NoError(v.B, json.Unmarshal(v.sh("swarmdr recover plan -o json"+flags), &plan))
	var screen strings.Builder
	run := v.command("exec swarmdr recover run --confirm " + plan.Token + flags + " 2>&1")
	run.Stdout = &screen
	begin := time.Now()
	require.NoError(v.B, run.Start())
	peakMiB, err := watchTree(run.Process.Pid, run.Wait)
	sums["run-s"] += time.Since(begin).Seconds()
	v.Log(screen.String())
	require.NoError(v.B, err)
	sums["peak-MiB"] += peakMiB
	sums["lines"] += float64(strings.Count(screen.String(), "\n"))

	v.sh(`cksum "$data"/../../s*/_data/rows | cmp - sums`)
	starts := strings.Fields(string(v.sh(`docker inspect -f '{{.State.StartedAt}}' $(docker ps -q -f 'name=^s[0-9]') | sort`)))
	if len(starts) != smallServices {
		v.Fatalf("%d services run, want %d", len(starts), smallServices)
	}
	for unit, text := range map[string]string{"first-s": starts[0], "last-s": starts[smallServices-1]} {
		at, err := time.Parse(time.RFC3339Nano, text)
		require.NoError(v.B, err)
		sums[unit] += at.Sub(begin).Seconds()
	}
}

// watchTree returns the peak of treeMemory until wait returns.
func watchTree(pid int, wait func() error) (peakMiB float64, err error) {
	done := make(chan error, 1)
	go func() { done <- wait() }()
	for {
		select {
		case err := <-done:
			return peakMiB, err
		case <-time.After(100 * time.Millisecond):
			peakMiB = max(peakMiB, treeMemory(fmt.Sprint(pid)))
		}
	}
}

// treeMemory returns the anonymous resident memory of a process and its descendants, in MiB. Any of them may have just exited.
func treeMemory(pid string) (mib float64) {
	status, _ := os.ReadFile("/proc/" + pid + "/status")
	_, rest, _ := strings.Cut(string(status), "RssAnon:")
	_, _ = fmt.Sscan(rest, &mib)
	mib /= 1024
	lists, _ := filepath.Glob("/proc/" + pid + "/task/*/children")
	for _, list := range lists {
		children, _ := os.ReadFile(list)
		for child := range strings.FieldsSeq(string(children)) {
			mib += treeMemory(child)
		}
	}
	return mib
}
