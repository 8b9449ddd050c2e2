package volumes

import (
	"context"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/file"
	"github.com/swarmdr/swarmdr/internal/store/restic"
)

// byHand runs the commands of docs/restore-by-hand.md, and returns the directory that they have filled.
func (m *manager) byHand(b *Backup, verifier string) (dir, out string, err error) {
	text, err := os.ReadFile("../../../docs/restore-by-hand.md")
	require.NoError(m, err)
	_, section, _ := strings.Cut(string(text), "\n## The data of a service\n")
	script, root := "", m.TempDir()
	for _, block := range regexp.MustCompile("(?s)\n```sh\n(.*?)```").FindAllStringSubmatch(section, -1) {
		script += block[1]
	}
	require.WriteFile(m.T, filepath.Join(root, "identity.txt"), m.identity+"\n")
	require.WriteFile(m.T, filepath.Join(root, "signing.pub"), verifier+"\n")
	own := strings.NewReplacer("/mnt/backup", m.dir, "CLUSTER/SERVICE/NODE/TIME", "c/"+b.Name(), "/root", root)
	output, err := exec.Command("bash", "-c", own.Replace(script)).CombinedOutput()
	return filepath.Join(root, "restore"), string(output), err
}

func TestRestoreVolumeByHand(t *testing.T) {
	tier.Need(t, tier.Quick)
	program, err := restic.Find(t.Context(), "")
	if err != nil {
		tier.Missing(t, "the command restic")
	}
	m, volume := newManager(t, t.TempDir()), t.TempDir()
	r := restic.Repository{Program: program, Backend: restic.Backend{URL: m.dir}, Path: RepositoryPath("c", "w1", password), Password: password}
	require.NoError(t, r.Init(t.Context()))
	require.WriteFile(t, filepath.Join(volume, "file"), "rows")
	files, err := r.Backup(t.Context(), restic.Files{Paths: []string{volume}}, "test")
	require.NoError(t, err)
	dump, err := r.BackupStream(t.Context(), "test", func(_ context.Context, w io.Writer) error { _, err := io.WriteString(w, "rows"); return err })
	require.NoError(t, err)
	for restored, b := range map[string]*Backup{
		"files" + volume + "/file": m.backup(day, workload.Live, Contents{Parts: []Part{{Data: pg, Snapshot: files.ID, Path: volume}}}),
		"dump":                     m.backup(day.Add(time.Hour), workload.Dump, Contents{Parts: []Part{{Data: pg}}, Dump: dump.ID}),
	} {
		require.NoError(t, Put(t.Context(), file.New(m.dir), b, m.signer))
		dir, out, err := m.byHand(b, m.verifier)
		if got, _ := os.ReadFile(filepath.Join(dir, restored)); err != nil || string(got) != "rows" || !strings.HasSuffix(strings.TrimSpace(out), b.Parts[0].Path) {
			t.Errorf("%s has %q: %v\n%s", restored, got, err, out)
		}
		if _, out, err := m.byHand(b, newManager(t, m.dir).verifier); err == nil {
			t.Errorf("the record of another signer was accepted:\n%s", out)
		}
	}
}

// TestRestoreInstantByHand has a live copy with an outdated file and a deleted one.
func TestRestoreInstantByHand(t *testing.T) {
	program, err := restic.Find(t.Context(), "")
	if err != nil {
		tier.Missing(t, "the command restic")
	}
	tier.NeedCommands(t, "jq")
	m, volume, staged := newManager(t, t.TempDir()), t.TempDir(), t.TempDir()
	r := restic.Repository{Program: program, Backend: restic.Backend{URL: m.dir}, Path: RepositoryPath("c", "w1", password), Password: password}
	require.NoError(t, r.Init(t.Context()))
	for _, name := range []string{"caf\xe9 \n", "changed", "gone/file"} {
		require.WriteFile(t, filepath.Join(volume, name), "live ")
	}
	require.WriteFile(t, filepath.Join(staged, "data/changed"), "paused")
	require.WriteFile(t, filepath.Join(staged, "kept"), volume+"\x00"+volume+"/caf\xe9 \n\x00")
	live, err := r.Backup(t.Context(), restic.Files{Paths: []string{volume}}, "test")
	require.NoError(t, err)
	later, err := r.Backup(t.Context(), restic.Files{Paths: []string{staged}}, "test")
	require.NoError(t, err)
	part := Part{Data: pg, Snapshot: live.ID, Path: volume, ChangesSnapshot: later.ID, Paused: staged + "/data", Kept: staged + "/kept"}
	b := m.backup(day, workload.Pause, Contents{Parts: []Part{part}})
	require.NoError(t, Put(t.Context(), file.New(m.dir), b, m.signer))
	dir, out, err := m.byHand(b, m.verifier)
	got, catErr := exec.Command("sh", "-c", `cat "$0"/*`, filepath.Join(dir, "files", volume)).CombinedOutput()
	if err != nil || catErr != nil || string(got) != "live paused" {
		t.Errorf("the files have %q: %v\n%s", got, err, out)
	}
}
