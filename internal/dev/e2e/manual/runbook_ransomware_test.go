package manual_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// runbookRansomware simulates an attacker who can do everything in the bucket except remove locked
// versions. The manager's directory is encrypted, one snapshot is deleted, and the newest is
// overwritten. w1 left the swarm earlier, and is the clean machine.
func runbookRansomware(t *testing.T) {
	r := newRunbook(t, "ransomware", "w1", lab.Options{Managers: 1, Workers: 1, Autolock: true})
	r.Leave("w1")
	r.RemoveDown("m1", 1)
	s := s3(r, "m1", "w1")
	yaml := "stores: [{" + s.yaml + "}]\nrecipients: [" + r.Recipient + "]\n"
	configure(r, "m1", yaml)
	r.Words["KITFILE"], r.Words["SIGNERS"] = filepath.Join(r.Dir, "kit.txt"), "m1"
	r.On("m1", "kit", "create", "-i", r.Identity(), "--out", r.Words["KITFILE"])
	r.Populate("m1")
	r.On("m1", "backup", "--mode", "hot")
	r.Secrets("m1", "acked", 3)
	v := e2e.VolumeRigOf(r.Fixture)
	v.CreateService("files", lab.TaskImage)
	files := v.Fill(v.VolumeDir("m1", "files"))
	v.Must("volume", "backup")
	r.On("m1", "backup", "--mode", "hot")
	configure(r, "w1", yaml+"trusted_signers: ["+r.Verifier("m1")+"]\n")
	good := newestSnapshot(r)
	r.Words["SNAPSHOT"], r.Words["TIMESTAMP"] = good, aSecondPasses()
	r.Words["SERVICE"] = "files"
	v.Write(v.VolumeDir("m1", "files")+"/program", "encrypted by the attackers")
	v.Must("volume", "backup")
	attack(r, s, good)

	r.Kill("m1")
	r.Lose([]string{"m1"})
	symptom(r, "m1", "docker node ls")
	symptom(r, "w1", "swarmdr snapshot verify --all")
	rclone(r, s)
	r.Words["STORE"] = "file://" + filepath.Join(r.Dir, "rescued")
	r.Words["LOST"], r.Words["ADDRESS"] = "m1", r.Node("w1").Address.String()
	r.Words["KEYFILE"] = filepath.Join(r.Dir, "unlock.key")
	r.Write(r.Words["KEYFILE"], r.UnlockKey()+"\n")

	r.At("Confirm the problem", "swarmdr snapshot verify").Code = 5
	r.At("What to do", "rclone lsf").Said = []string{good + ".json"}
	r.At("What to do", "swarmdr snapshot verify --all").Said = []string{"Checked 2 snapshots and skipped 0; found 0 gaps or forks"}
	r.At("What to do", "swarmdr log state secret").Said = []string{"acked-2"}
	r.At("What to do", "swarmdr volume files").Said = []string{"/data/program"}
	withKit := fmt.Sprintf("swarmdr snapshot verify %s --store %s --kit %s", good, r.Words["STORE"], r.Words["KITFILE"])
	wantKitAccepts := func(want bool) {
		if _, code := r.Shell("w1", withKit); (code == 0) != want {
			t.Errorf("%s: exit %d", withKit, code)
		}
	}
	r.At("What to do", "swarmdr recover plan").Before = func() { wantKitAccepts(true) }
	r.At("What to do", "swarmdr key rotate").After = func() {
		key, err := os.ReadFile(r.Words["KEYFILE"])
		r.Check(err)
		r.Write(r.Lab.UnlockKeyFile(), string(key)) // which the configuration names
	}
	r.At("What to do", "swarmdr kit revoke").Said = []string{"2 snapshots lose trust"}
	r.At("Verify the result", "swarmdr quorum").Code = 1 // a single manager
	r.At("Verify the result", "docker secret ls").Said = []string{"acked-0", "acked-2"}
	r.At("Verify the result", "swarmdr snapshot show").Said = []string{"locked"}
	r.Follow()
	wantKitAccepts(false)
	v.WantFiles(v.VolumeDir("w1", "files"), files)
}

// aSecondPasses returns a time, in whole seconds, that separates all earlier events from all later
// events.
func aSecondPasses() string {
	moment := time.Now().Add(time.Second).Truncate(time.Second)
	time.Sleep(time.Until(moment.Add(100 * time.Millisecond)))
	return moment.UTC().Format(time.RFC3339)
}

// attack overwrites a snapshot, and deletes the others.
func attack(r *e2e.Runbook, s s3Stores, overwritten string) {
	r.Helper()
	c := s.server.Client(r.T)
	for o := range c.ListObjectsIter(r.Context(), s.bucket, minio.ListObjectsOptions{Recursive: true, WithVersions: true}) {
		r.Check(o.Err)
		isLocked := !strings.Contains(o.Key, "/volume-data/") // restic's objects have only their versions
		if isLocked && c.RemoveObject(r.Context(), s.bucket, o.Key, minio.RemoveObjectOptions{VersionID: o.VersionID}) == nil {
			r.Errorf("a locked version of %s could be removed", o.Key)
		}
		if !strings.Contains(o.Key, overwritten) {
			r.Check(c.RemoveObject(r.Context(), s.bucket, o.Key, minio.RemoveObjectOptions{}))
		} else if strings.HasSuffix(o.Key, ".age") {
			note := strings.NewReader("pay")
			_, err := c.Client.PutObject(r.Context(), s.bucket, o.Key, note, note.Size(), minio.PutObjectOptions{})
			r.Check(err)
		}
	}
}

// rclone has the configuration that the runbook shows, with this server.
func rclone(r *e2e.Runbook, s s3Stores) {
	r.Helper()
	shown := e2e.Blocks(r.Section("What to do"), "ini")
	if len(shown) != 1 {
		r.Fatalf("%d configurations of rclone", len(shown))
	}
	own := strings.NewReplacer("https://s3.example.com", s.endpoint, "READER", s.server.AccessKey,
		"SECRET", s.server.SecretKey, "swarm-backups/prod", s.bucket+"/swarm").Replace(shown[0])
	config := filepath.Join(r.Dir, "rclone.conf")
	r.Write(config, own)
	r.Write(filepath.Join(r.Dir, "rclone"), "#!/bin/sh\nexec env -i /usr/bin/rclone --config "+config+" \"$@\"\n")
	r.Shell("w1", "chmod +x rclone")
}
