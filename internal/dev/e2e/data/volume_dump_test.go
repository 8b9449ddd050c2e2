package data_test

import (
	"crypto/sha256"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/s3test"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// proxiedBucket is a bucket of MinIO that the nodes reach through a proxy.
type proxiedBucket struct {
	*s3test.Server
	name string
}

// useBucket makes a bucket the only store. before is called for each request of the nodes.
func useBucket(v *e2e.VolumeRig, more string, before func(*http.Request)) proxiedBucket {
	server := s3test.MinIO(v.T)
	target, err := url.Parse(server.Endpoint)
	v.Check(err)
	forward := httputil.NewSingleHostReverseProxy(target)
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		before(r)
		forward.ServeHTTP(w, r)
	}))
	v.Cleanup(proxy.Close)
	forwardTo(v.Fixture, proxy.URL)
	b := proxiedBucket{server, server.Bucket(v.T)}
	for name, base := range v.Configs {
		v.Write(v.Node(name).ConfigFile(), fmt.Sprintf("%sstores: [{url: 's3://%s', endpoint: '%s', credentials_file: %s}]\nrecipients: [%s]\n%s\n",
			base, b.name, proxy.URL, server.CredentialsFile, v.Recipient, more))
	}
	return b
}

// TestDumpsThroughStallingStore makes ten dumps of random sizes in each round. Each command exits while restic waits
// for the store for longer than dockerd keeps the output. Half of the commands run without a shell.
func TestDumpsThroughStallingStore(t *testing.T) {
	e2e.OnOldestAndNewest(t, false, func(t *testing.T, c e2e.SwarmCase) {
		const services = 10
		v := e2e.NewVolumeRig(t, c.Lab(1, 0))
		bucket := useBucket(v, "", func(r *http.Request) {
			if r.Method == http.MethodPut && strings.Contains(r.URL.Path, "/locks/") {
				time.Sleep(3 * time.Second)
			}
		})
		v.ImportShellImage()
		for i := range services {
			dump := []string{`cat /data/rows`, `["/bin/cat", "/data/rows"]`}[i%2]
			v.CreateService(fmt.Sprint("db", i), "--label 'swarmdr.backup.dump="+dump+"' --label swarmdr.backup.restore=cat "+
				"--label swarmdr.backup.dump.mounts=/data --label swarmdr.backup.compare=false "+e2e.ShellImage)
		}
		seed := rand.Uint64()
		t.Logf("seed %d", seed)
		random := rand.New(rand.NewPCG(seed, 0))
		for range e2e.Rounds() {
			want := map[string][32]byte{}
			for i := range services {
				name, size := fmt.Sprint("db", i), 1<<20+random.IntN(3<<20) // around the sizes of the buffers
				if random.IntN(4) == 0 {
					size = 1 + random.IntN(1<<random.IntN(26))
				}
				file := filepath.Join(v.VolumeDir("m1", name), "rows")
				v.Succeed("m1", fmt.Sprintf("head -c %d /dev/urandom >%s", size, file))
				want[name] = sha256.Sum256([]byte(v.Read(file)))
			}
			v.Must("volume", "backup")
			for name, digest := range want {
				b := backups(v, name)[0]
				dump := exec.Command("restic", "--no-cache", "--no-lock", "--repo", "s3:"+bucket.Endpoint+"/"+bucket.name+"/"+b.Repository, "dump", b.Dump, "/dump")
				dump.Env = append(os.Environ(), "AWS_ACCESS_KEY_ID="+bucket.AccessKey, "AWS_SECRET_ACCESS_KEY="+bucket.SecretKey,
					"RESTIC_PASSWORD_FILE="+filepath.Join(v.LoadConfig(v.Node("m1").ConfigFile()).StateDir, "volume.key"))
				if stored := v.MustRun(dump); sha256.Sum256([]byte(stored)) != digest || !b.DumpComplete {
					t.Errorf("the dump of %s differs, or has no evidence: %d bytes are stored", name, len(stored))
				}
			}
		}
	})
}

// TestRequestsOfManyServices counts the requests of a run in which each of 30 services gets a new backup
// and loses an old one. Commit d41151aa needs 1,828 here, and 30 prunes.
func TestRequestsOfManyServices(t *testing.T) {
	tier.Need(t, tier.E2E)
	const services, maxRequests = 30, 1300
	v := e2e.NewVolumeRig(t, lab.Options{Managers: 1})
	var mutex sync.Mutex
	counts, total := map[string]int{}, 0
	useBucket(v, "retention: {last: 1}", func(r *http.Request) {
		mutex.Lock()
		defer mutex.Unlock()
		kind := regexp.MustCompile(`locks|keys|config|snapshots|volume-index|index|/data|location`).FindString(r.URL.RequestURI())
		counts[r.Method+" "+kind]++
		total++
	})
	for i := range services {
		v.CreateService(fmt.Sprint("app", i), lab.TaskImage)
	}
	for run := range 2 {
		for i := range services {
			v.Write(filepath.Join(v.VolumeDir("m1", fmt.Sprint("app", i)), "rows"), fmt.Sprint(run, i))
		}
		mutex.Lock()
		counts, total = map[string]int{}, 0
		mutex.Unlock()
		out, stderr, code := v.Try("m1", "volume", "backup")
		if removed, prunes := strings.Count(out, "Removed 1 expired"), strings.Count(stderr, "removing expired data"); code != 0 || removed != run*services || prunes != run {
			t.Fatalf("exit %d with %d removed backups and %d prunes:\n%s%s", code, removed, prunes, stderr, out)
		}
	}
	mutex.Lock()
	defer mutex.Unlock()
	t.Logf("%d requests: %v", total, counts)
	if total > maxRequests {
		t.Errorf("want at most %d", maxRequests)
	}
}
