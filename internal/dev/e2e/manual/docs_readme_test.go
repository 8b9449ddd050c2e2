package manual_test

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// TestLabDocument follows docs/lab.md, which must end in a recovered swarm.
func TestLabDocument(t *testing.T) {
	tier.Need(t, tier.E2E)
	r := e2e.NewReader(t, lab.Options{Managers: 1}, "m1")
	r.Words["/var/lib/swarmdr/lab"] = r.Rehearsal
	recovered := false
	r.Befores["swarmdr lab down"] = func() {
		out, _ := r.Shell("m1", r.Fill("swarmdr lab exec m1 -- docker node ls"))
		recovered = strings.Count(out, "Reachable") == 2 && strings.Count(out, "Leader") == 1
	}
	r.Follow(e2e.ClaimedBy(t, "TestLabDocument"))
	if !recovered {
		t.Error("the rehearsal does not end with three managers")
	}
}

// TestBackupByHand follows docs/backups.md on the two hosts that it names.
func TestBackupByHand(t *testing.T) {
	tier.Need(t, tier.E2E)
	r := e2e.NewReader(t, lab.Options{Managers: 3, Workers: 1, Autolock: true}, "m3")
	newcomer(r)
	r.Follow(e2e.ClaimedBy(t, "TestBackupByHand"))
}

// newcomer provides only what the document has set up so far: no configuration has a key or store, and
// the hosts share no files. Each host has one directory as both its /root and its /var/lib/swarmdr.
func newcomer(r *e2e.Reader) {
	r.Helper()
	hosts := map[string]string{"": "m3", "the manager": "m3", "the machine with the identity": "w1"}
	delete(r.Words, "/root/unlock.key")
	delete(r.Words, "file unlock.key")
	home := func(host string) string { return filepath.Join(r.Dir, host) }
	for _, host := range []string{"m3", "w1"} {
		r.Check(os.Mkdir(home(host), 0o700))
		own := regexp.MustCompile(`(?m)^unlock_key_file: .*\n`).ReplaceAllString(r.Read(r.Node(host).ConfigFile()), "")
		r.Write(home(host)+"/config.yaml", fmt.Sprintf("%sstores: [%q]\n", own, "file://"+home(host)+"/snapshots"))
	}
	r.SSHKeys()
	r.StartSSHD("m3")
	r.Check(os.WriteFile(r.Dir+"/scp", []byte("#!/bin/sh\nexec /usr/bin/scp -S "+r.Dir+"/ssh \"$@\"\n"), 0o700))
	for _, dir := range []string{"/root/", "/var/lib/swarmdr/"} {
		r.Words["root@10.0.0.3:"+dir] = "root@" + r.Node("m3").Address.String() + ":" + home("m3") + "/"
	}
	r.Move = func(host string) {
		if hosts[host] == "" {
			r.Fatalf("which host is %q?", host)
		}
		r.Here, r.Home = hosts[host], home(hosts[host])
		r.Config = r.Home + "/config.yaml"
		r.Words["/root/"], r.Words["/var/lib/swarmdr"] = r.Home+"/", r.Home
	}
}

// TestEverydayDocument follows docs/autolock.md and docs/raft-log.md.
func TestEverydayDocument(t *testing.T) {
	tier.Need(t, tier.E2E)
	r := e2e.NewReader(t, lab.Options{Managers: 1, Autolock: true}, "m1")
	r.Populate("m1")
	r.Follow(e2e.ClaimedBy(t, "TestEverydayDocument"))
}
