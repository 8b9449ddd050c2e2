package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"

	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// runbookRansomware simulates an attacker who can do everything in the bucket except remove locked
// versions. The manager's directory is encrypted, one snapshot is deleted, and the newest is
// overwritten. w1 left the swarm earlier, and is the clean machine.
func runbookRansomware(t *testing.T) {
	r := newRunbook(t, "ransomware", "w1", lab.Options{Managers: 1, Workers: 1, Autolock: true})
	r.leave("w1")
	r.removeDown("m1", 1)
	s := r.s3("m1", "w1")
	yaml := "stores: [{" + s.yaml + "}]\nrecipients: [" + r.recipient + "]\n"
	r.configure("m1", yaml)
	r.words["KITFILE"], r.words["SIGNERS"] = filepath.Join(r.dir, "kit.txt"), "m1"
	r.on("m1", "kit", "create", "-i", r.identity(), "--out", r.words["KITFILE"])
	r.populate("m1")
	r.on("m1", "backup", "--mode", "hot")
	r.secrets("m1", "acked", 3)
	v := volumeRigOf(r.fixture)
	v.createService("files", lab.TaskImage)
	files := v.fill(v.volumeDir("m1", "files"))
	v.must("volume", "backup")
	r.on("m1", "backup", "--mode", "hot")
	r.configure("w1", yaml+"trusted_signers: ["+r.verifier("m1")+"]\n")
	good := r.newestSnapshot()
	r.words["SNAPSHOT"], r.words["TIMESTAMP"] = good, aSecondPasses()
	r.words["SERVICE"] = "files"
	v.write(v.volumeDir("m1", "files")+"/program", "encrypted by the attackers")
	v.must("volume", "backup")
	r.attack(s, good)

	r.kill("m1")
	r.lose([]string{"m1"})
	r.symptom("m1", "docker node ls")
	r.symptom("w1", "swarmdr snapshot verify --all")
	r.rclone(s)
	r.words["STORE"] = "file://" + filepath.Join(r.dir, "rescued")
	r.words["LOST"], r.words["ADDRESS"] = "m1", r.node("w1").Address.String()
	r.words["KEYFILE"] = filepath.Join(r.dir, "unlock.key")
	r.write(r.words["KEYFILE"], r.unlockKey()+"\n")

	r.at("Confirm the problem", "swarmdr snapshot verify").code = 5
	r.at("What to do", "rclone lsf").said = []string{good + ".json"}
	r.at("What to do", "swarmdr snapshot verify --all").said = []string{"Checked 2 snapshots and skipped 0; found 0 gaps or forks"}
	r.at("What to do", "swarmdr log state secret").said = []string{"acked-2"}
	r.at("What to do", "swarmdr volume ls").said = []string{"/data/program"}
	withKit := fmt.Sprintf("swarmdr snapshot verify %s --store %s --kit %s", good, r.words["STORE"], r.words["KITFILE"])
	wantKitAccepts := func(want bool) {
		if _, code := r.shell("w1", withKit); (code == 0) != want {
			t.Errorf("%s: exit %d", withKit, code)
		}
	}
	r.at("What to do", "swarmdr recover plan").before = func() { wantKitAccepts(true) }
	r.at("What to do", "swarmdr key rotate").after = func() {
		key, err := os.ReadFile(r.words["KEYFILE"])
		r.check(err)
		r.write(r.lab.UnlockKeyFile(), string(key)) // which the configuration names
	}
	r.at("What to do", "swarmdr kit revoke").said = []string{"2 snapshots lose trust"}
	r.at("Verify the result", "swarmdr quorum").code = 1 // a single manager
	r.at("Verify the result", "docker secret ls").said = []string{"acked-0", "acked-2"}
	r.at("Verify the result", "swarmdr snapshot show").said = []string{"locked"}
	r.follow()
	wantKitAccepts(false)
	v.wantFiles(v.volumeDir("w1", "files"), files)
}

// aSecondPasses returns a time, in whole seconds, that separates all earlier events from all later
// events.
func aSecondPasses() string {
	moment := time.Now().Add(time.Second).Truncate(time.Second)
	time.Sleep(time.Until(moment.Add(100 * time.Millisecond)))
	return moment.UTC().Format(time.RFC3339)
}

// attack overwrites a snapshot, and deletes the others.
func (r *runbook) attack(s s3Stores, overwritten string) {
	r.Helper()
	c := s.server.Client(r.T)
	for o := range c.ListObjectsIter(r.Context(), s.bucket, minio.ListObjectsOptions{Recursive: true, WithVersions: true}) {
		r.check(o.Err)
		isLocked := !strings.Contains(o.Key, "/volume-data/") // restic's objects have only their versions
		if isLocked && c.RemoveObject(r.Context(), s.bucket, o.Key, minio.RemoveObjectOptions{VersionID: o.VersionID}) == nil {
			r.Errorf("a locked version of %s could be removed", o.Key)
		}
		if !strings.Contains(o.Key, overwritten) {
			r.check(c.RemoveObject(r.Context(), s.bucket, o.Key, minio.RemoveObjectOptions{}))
		} else if strings.HasSuffix(o.Key, ".age") {
			note := strings.NewReader("pay")
			_, err := c.Client.PutObject(r.Context(), s.bucket, o.Key, note, note.Size(), minio.PutObjectOptions{})
			r.check(err)
		}
	}
}

// rclone has the configuration that the runbook shows, with this server.
func (r *runbook) rclone(s s3Stores) {
	r.Helper()
	shown := blocks(r.section("What to do"), "ini")
	if len(shown) != 1 {
		r.Fatalf("%d configurations of rclone", len(shown))
	}
	own := strings.NewReplacer("https://s3.example.com", s.endpoint, "READER", s.server.AccessKey,
		"SECRET", s.server.SecretKey, "swarm-backups/prod", s.bucket+"/swarm").Replace(shown[0])
	config := filepath.Join(r.dir, "rclone.conf")
	r.write(config, own)
	r.write(filepath.Join(r.dir, "rclone"), "#!/bin/sh\nexec env -i /usr/bin/rclone --config "+config+" \"$@\"\n")
	r.shell("w1", "chmod +x rclone")
}
