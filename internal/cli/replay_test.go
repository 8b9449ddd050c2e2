package cli_test

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/cli"
	"github.com/swarmdr/swarmdr/internal/dev/test/deltatest"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/swarmgen"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
)

// TestCommandsReadDeltas has a secret that is created and removed between two snapshots,
// and one that is created after both.
func TestCommandsReadDeltas(t *testing.T) {
	tier.Need(t, tier.Quick)
	dir := t.TempDir()
	s := swarmgen.New(t, filepath.Join(dir, "swarm"), swarmgen.Options{})
	w := deltatest.New(t, s.Dir)
	config := fmt.Sprintf("host: unix://%s/none.sock\nstate_dir: %[1]s/state\nstores: [%s]\n", dir, w.Store.URL())
	require.NoError(t, os.WriteFile(dir+"/config.yaml", []byte(config), 0o600))
	t.Setenv("SWARMDR_CONFIG", dir+"/config.yaml")

	first := w.Backup()
	id := s.Secret("db-pass", []byte("hunter2"))
	created, then := w.Ship(first.Contents.Index), time.Now()
	s.RemoveSecret(id)
	w.Ship(created.Last)
	merge := w.Batch(first.Contents.Index)
	merge.Merged = true
	w.Put(w.Sealer(s.ClusterID()), merge)
	s.Snapshot(0)
	second := w.Backup()
	s.Secret("late", []byte("hunter2"))
	late := w.Ship(second.Contents.Index)

	fill := strings.NewReplacer("KEY", "-i "+w.IdentityFile, "THEN", then.Format(time.RFC3339Nano), "DIR", dir,
		"FIRST", string(first.Name), "CREATED", fmt.Sprint(created.Last), "LAST", fmt.Sprint(late.Last)).Replace
	want := func(code int, line string, words ...string) {
		t.Helper()
		var out bytes.Buffer
		got := cli.Main(strings.Fields(fill(line)), &terminal.Streams{In: strings.NewReader(""), Out: &out, Err: &out})
		t.Logf("%s\n%s", line, &out)
		for _, word := range words {
			if got != code || !strings.Contains(out.String(), fill(word)) {
				t.Errorf("%s: exit %d, want %d and %q", line, got, code, fill(word))
			}
		}
		if !strings.Contains(line, "export") && (strings.Contains(out.String(), "hunter2") || strings.Contains(out.String(), "aHVudGVy")) {
			t.Errorf("%s shows a secret", line)
		}
	}
	want(0, "snapshot list", "SHIPPED LOG OF", "CREATED-LAST")
	want(0, "snapshot list -l -o json", `"last_index": LAST`, `"sealed_sha256"`)
	want(0, "snapshot expire --keep-last 1", "base of the shipped log", "2 kept, 0 expired, 2 merged into others\n")
	want(0, "snapshot expire --keep-last 1 --delete", "; 2 removed", "\nRemoved 0 snapshots")
	want(0, "snapshot verify latest", "1 delta after it")
	want(0, "snapshot verify latest KEY", "replayed to index LAST of the shipped log")
	want(0, "snapshot verify latest KEY --at THEN", "FIRST: good", "1 secret,")
	want(0, "snapshot verify FIRST KEY", "0 secrets")
	want(0, "snapshot fetch latest KEY --at THEN --out DIR/then", "to index CREATED")
	want(0, "log state secrets --dir DIR/then", "db-pass")
	want(0, "log state secret late --snapshot latest KEY -o json", `"late"`)
	want(0, "log state secrets --snapshot FIRST KEY --at LAST", "late")
	want(0, "log show --snapshot latest KEY --since 20d --name db-pass", "db-pass: created", "db-pass: removed")
	want(0, "log show --snapshot latest KEY -o json", `"late"`)
	// The shipper saw the removal after THEN, but it may have been written before.
	for _, limit := range []string{"--since", "--until"} {
		want(0, "log show --snapshot latest KEY --op remove "+limit+" THEN", "db-pass: removed", "has no timestamp and was written between")
	}
	want(0, "log show --snapshot latest KEY --op remove --until THEN -o json", `"not_before":`, `"not_after":`)
	want(0, "log diff latest@THEN KEY", "db-pass", "late")
	want(0, "log export secret db-pass --snapshot latest KEY --at THEN --reveal --out -", "hunter2")
	want(1, "log state --snapshot latest KEY --at 9999", "that point in time is not retained", "ends at index LAST")
	want(2, "recover plan --dir DIR/swarm --at 5", "--at needs --snapshot")

	w.Damage(late)
	for _, line := range []string{"latest", "latest KEY --mark", "--all"} {
		want(5, "snapshot verify "+line, late.String()+": the delta is damaged")
	}
	want(0, "log state --snapshot latest KEY", "the shipped log ends at index")
}
