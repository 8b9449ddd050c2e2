package data_test

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/minio/minio-go/v7"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/s3test"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// TestBucketPolicies gives each policy of the manual to a user of a MinIO, and does what the manual promises for it.
func TestBucketPolicies(t *testing.T) {
	tier.Need(t, tier.E2E)
	t.Run("default", func(t *testing.T) {
		r := newPolicyRig(t)
		keys := r.server.User(t, r.policies.Default)
		r.wantWarnings(r.setUp("m1", keys, "--new-kit", r.kit))
		r.wantWarnings(r.setUp("w1", keys))
		r.backUpAndRestoreData()
		r.expireSnapshots(keys)
	})
	t.Run("roles", func(t *testing.T) {
		const mayNotDelete, objectsStay = "on a host that may", "test objects"
		r := newPolicyRig(t)
		manager := r.server.User(t, r.policies.Manager)
		r.wantWarnings(r.setUp("m1", manager, "--new-kit", r.kit, "--schedule", "hot,verify,volumes"), mayNotDelete, objectsStay, "backups of data need")
		r.wantWarnings(r.setUp("m1", r.server.User(t, r.policies.ManagerWithData)), mayNotDelete, objectsStay)

		r.WantExit(6, "delete below that prefix", "w1", r.setupArgs(manager)...)
		cluster := strings.TrimSpace(r.Succeed("m1", "docker info --format '{{.Swarm.Cluster.ID}}'"))
		worker := r.server.User(t, strings.ReplaceAll(r.policies.Worker, "CLUSTER", cluster))
		r.wantWarnings(r.setUp("w1", worker))
		r.backUpAndRestoreData()
		r.expireSnapshots(r.server.User(t, r.policies.Expire))

		reader := r.server.User(t, r.policies.Reader)
		r.Must("drill", "--volumes", "--kit", r.kit, "--credentials-file", reader)
		r.Must("volume", "restore", "on-w1", "--target", t.TempDir(), "--kit", r.kit, "--credentials-file", reader)
		for _, keys := range []string{worker, reader} {
			r.Fails("need no more permissions", "store", "check", "--store", r.url, "--credentials-file", keys)
		}
	})
}

// policyRig has a manager and a worker, each with the data of one service, and a bucket with versions.
type policyRig struct {
	*e2e.VolumeRig
	server           *s3test.Server
	policies         s3test.Policies
	bucket, url, kit string
}

func newPolicyRig(t *testing.T) *policyRig {
	r := &policyRig{VolumeRig: newFastRig(t, lab.Options{Managers: 1, Workers: 1}), server: s3test.MinIO(t)}
	r.bucket = r.server.VersionedBucket(t)
	r.url = "s3://" + r.bucket + "/prod"
	r.kit = filepath.Join(r.Dir, "kit.txt")
	r.policies = s3test.ReadPolicies(t, e2e.Root+"/docs", r.bucket)
	forwardTo(r.Fixture, r.server.Endpoint)
	for node, config := range r.Configs {
		r.Write(r.Node(node).ConfigFile(), regexp.MustCompile(`(?m)^unlock_key_file: .*\n`).ReplaceAllString(config, ""))
		r.CreateService("on-"+node, "--constraint node.hostname=="+node+" "+lab.TaskImage)
	}
	manager := r.Node("m1").ConfigFile()
	r.Write(manager, r.Read(manager)+"retention: {last: 1}\n")
	return r
}

func (r *policyRig) setupArgs(keys string) []string {
	return []string{"setup", "--no-agent", "--volumes", "all", "--store", r.url, "--endpoint", r.server.Endpoint, "--credentials-file", keys}
}

// setUp returns the warnings.
func (r *policyRig) setUp(node, keys string, flags ...string) []string {
	var result struct{ Warnings []string }
	r.Decode(r.On(node, append(append(r.setupArgs(keys), "-o", "json"), flags...)...), &result)
	r.Logf("the setup of %s warns:\n%s", node, strings.Join(result.Warnings, "\n"))
	return result.Warnings
}

// wantWarnings compares the warnings about permissions with a part of each expected one.
func (r *policyRig) wantWarnings(warnings []string, want ...string) {
	r.Helper()
	for _, text := range warnings {
		switch {
		case strings.Contains(text, "DeleteObjectVersion") || strings.Contains(text, "lifecycle"):
			r.Errorf("setup advises what the manual forbids: %s", text)
		case len(want) > 0 && strings.Contains(text, want[0]):
			want = want[1:]
		case regexp.MustCompile(`(?i)denied|allow|delete`).MatchString(text):
			r.Errorf("unexpected warning: %s", text)
		}
	}
	if len(want) > 0 {
		r.Errorf("setup does not warn of %q", want)
	}
}

func (r *policyRig) backUpAndRestoreData() {
	r.Agents().StartAgent("w1")
	files := map[string]map[string]string{}
	for range 2 {
		for node := range r.Configs {
			files[node] = r.Fill(r.VolumeDir(node, "on-"+node))
		}
		r.Must("volume", "backup", "on-m1", "on-w1", "--allow-shrink")
	}
	if n := r.countObjects("/locks/"); n > 0 {
		r.Errorf("restic has left %d locks", n)
	}
	if n := r.countObjects("/snapshots/"); n != 4 {
		r.Errorf("the retention has left %d snapshots of restic, want a volume and an image for each node", n)
	}
	for node, want := range files {
		service := "on-" + node
		wantBackups(r.VolumeRig, service, 1)
		r.Empty(r.VolumeDir(node, service))
		r.Must(r.WithToken("volume", "restore", service, "--kit", r.kit, "--wait", "40s")...)
		r.WantFiles(r.VolumeDir(node, service), want)
	}
}

// expireSnapshots also runs the other commands of the machine that may delete.
func (r *policyRig) expireSnapshots(keys string) {
	store := []string{"--store", r.url, "--credentials-file", keys}
	r.Must("backup", "--mode", "hot")
	if out := r.Must(append([]string{"store", "check"}, store...)...); strings.Contains(out, " warn ") {
		r.Errorf("the check warns:\n%s", out)
	}
	r.Must(append([]string{"snapshot", "protect", "latest", "--reason", "test"}, store...)...)
	r.Must(append([]string{"snapshot", "expire", "--delete", "--allow-shrink"}, store...)...)
	if n := r.countObjects(".tar.zst.age"); n != 1 {
		r.Errorf("the retention has left %d snapshots", n)
	}
	r.Must("snapshot", "verify", "--all")
}

func (r *policyRig) countObjects(part string) (n int) {
	for o := range r.server.Client(r.T).ListObjectsIter(r.Context(), r.bucket, minio.ListObjectsOptions{Recursive: true}) {
		r.Check(o.Err)
		if strings.Contains(o.Key, part) {
			n++
		}
	}
	return n
}
