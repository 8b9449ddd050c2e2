package backups_test

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/labtest"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

const emulator = "qemu-aarch64"

// TestARM64 runs the arm64 build under qemu-user. It registers no binfmt handler, which would affect the whole machine. So
// the program cannot start itself, as cold backups, backups of volumes and drills do. dockerd and restic are native.
func TestARM64(t *testing.T) {
	tier.Need(t, tier.E2E)
	if runtime.GOARCH == "arm64" {
		t.Skip("all other tests run the arm64 build")
	}
	tier.NeedRoot(t)
	tier.NeedCommands(t, emulator, "restic")
	t.Parallel()
	exe := filepath.Join(t.TempDir(), "swarmdr")
	build := exec.Command("go", "build", "-pgo=off", "-buildvcs=false", "-o", exe, labtest.Command)
	build.Env = append(os.Environ(), "CGO_ENABLED=0", "GOARCH=arm64")
	build.Stderr = t.Output()
	require.NoError(t, build.Run())
	for name, test := range map[string]func(emulated){
		"vectors": emulated.testSnapshots, "deltas": emulated.testDeltas, "timelines": emulated.testTimelines,
		"kit": emulated.testKit, "volumes": emulated.testVolumes,
	} {
		t.Run(name, func(t *testing.T) {
			e := emulated{T: t, exe: exe, dir: t.TempDir()}
			require.NoError(t, os.CopyFS(e.dir, os.DirFS(e2e.Root+"/testfixtures/"+name)))
			e.trust("")
			test(e)
		})
	}
	t.Run("backup", func(t *testing.T) { testEmulatedBackup(t, exe) })
}

// emulated runs the arm64 build in dir, which is a copy of one folder of the fixtures.
type emulated struct {
	*testing.T
	exe, dir string
}

func (e emulated) read(name string) string {
	e.Helper()
	data, err := os.ReadFile(filepath.Join(e.dir, name))
	require.NoError(e, err)
	return string(data)
}

func (e emulated) trust(signers string) {
	list := strings.Join(strings.Fields(signers), ", ")
	require.WriteFile(e, e.dir+"/config.yaml", fmt.Sprintf("state_dir: %s/state\ntrusted_signers: [%s]\n", e.dir, list))
}

// run wants an exit code, and returns stdout. The network namespace is empty, because the fixtures contain addresses.
func (e emulated) run(code int, store, command string) string {
	e.Helper()
	flags := []string{"--config", "config.yaml", "--store", "file://" + filepath.Join(e.dir, store)}
	cmd := exec.CommandContext(e.Context(), emulator, slices.Concat([]string{e.exe}, strings.Fields(command), flags)...)
	cmd.Dir = e.dir
	cmd.Env = append(os.Environ(), "DOCKER_HOST=unix://"+e.dir+"/absent.sock")
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET}
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if cmd.ProcessState.ExitCode() != code {
		e.Errorf("swarmdr %s on %s: %v, want exit code %d\n%s%s", command, store, err, code, out, &stderr)
	}
	return string(out)
}

func (e emulated) wantMatch(out, pattern string) {
	e.Helper()
	if !regexp.MustCompile(pattern).MatchString(out) {
		e.Errorf("want %q in:\n%s", pattern, out)
	}
}

// testSnapshots reads each good vector, and a bad one for each of the hash, the cipher, the checksum and the signature.
func (e emulated) testSnapshots() {
	bad := []string{"flipped-byte", "flipped-byte-described", "zstd-checksum", "changed-text"}
	files, _ := filepath.Glob(e.dir + "/*/vector.json")
	if len(files) == 0 {
		e.Fatal("there are no vectors")
	}
	for _, file := range files {
		name := filepath.Base(filepath.Dir(file))
		var v map[string]string
		require.NoError(e, json.Unmarshal([]byte(e.read(name+"/vector.json")), &v))
		e.trust(e.read(v["verifier"]))
		command := "snapshot verify " + v["name"]
		for field, flag := range map[string]string{"identity": "--identity", "passphrase": "--identity-passphrase-file", "unlock_key": "--unlock-key-file"} {
			if v[field] != "" {
				command += " " + flag + " " + v[field]
			}
		}
		if v["error"] == "" {
			e.wantMatch(e.run(0, name+"/store", command), "decrypted and replayed .* 2 secrets")
		} else if slices.Contains(bad, name) {
			e.run(5, name+"/store", command)
		}
	}
}

// wantSecrets takes the names of all secrets in the stored log, in their order.
func (e emulated) wantSecrets(flags string, want ...string) {
	e.Helper()
	e.trust(e.read("signing.pub"))
	_, rows, _ := strings.Cut(e.run(0, "store", "log state secrets --snapshot latest -i identity.txt "+flags), "\n")
	var got []string
	for row := range strings.Lines(rows) {
		got = append(got, strings.Fields(row)[1])
	}
	if !slices.Equal(got, want) {
		e.Errorf("with %q, the secrets are %v, want %v", flags, got, want)
	}
}

func (e emulated) testDeltas() {
	e.wantSecrets("--at 5", "old-token")
	e.wantSecrets("", "db-password", "last-write")
}

func (e emulated) testTimelines() {
	for line := range strings.Lines(e.read("points.txt")) {
		switch fields := strings.Fields(line); {
		case fields[0] == "latest":
			e.wantSecrets("", fields[2:]...)
		case fields[1] != "ambiguous":
			e.wantSecrets("--at "+fields[0], fields[2:]...)
		}
	}
}

func (e emulated) testKit() {
	const noSnapshot = 6 // the store has only the kit's records
	for _, kit := range []string{"kit.txt", "encrypted-kit.txt --kit-passphrase-file passphrase.txt"} {
		out := e.run(noSnapshot, "store", "kit check --kit "+kit)
		e.wantMatch(out, `(?s)m1 at 192\.0\.2\.1:2377.*/m1\S+ +trusted.*/m2\S+ +trusted.*/m3\S+ +revoked`)
	}
}

func (e emulated) testVolumes() {
	for _, c := range []struct{ release, service, file, want string }{
		{"d41151aa", "files", "uploads/2026/photo", "photo\n"},
		{"ad237dbe", "shop", "data/db/shop.sqlite", e.read("ad237dbe/files/shop/db/shop.sqlite")},
		{"ad237dbe", "db", "dump", e.read("ad237dbe/files/dump.sql")},
	} {
		clusters, err := os.ReadDir(filepath.Join(e.dir, c.release, "volume-index"))
		require.NoError(e, err)
		e.run(0, c.release, fmt.Sprintf("volume restore %s --target out --any-signer -i %s/identity.txt --cluster %s",
			c.service, c.release, clusters[0].Name()))
		if e.read("out/"+c.file) != c.want {
			e.Errorf("%s of service %s from release %s differs", c.file, c.service, c.release)
		}
	}
}

// testEmulatedBackup has the native build verify a backup by the arm64 build. The lab's namespaces have no route out.
func testEmulatedBackup(t *testing.T, exe string) {
	f := e2e.NewLoneFixture(t, lab.Options{Managers: 1, Autolock: true})
	f.Succeed("m1", "printf canary | docker secret create token -")
	f.Programs = map[string]string{"m1": emulator}
	var m e2e.Manifest
	f.Decode(f.On("m1", append([]string{exe}, f.BackupArgs("--mode", "hot")...)...), &m)
	f.Programs = nil
	source := []string{"--store", f.Store(), "-i", f.Identity()}
	f.WantPrinted("m1", append([]string{"snapshot", "verify", m.Name}, source...), "decrypted and replayed")
	secret := filepath.Join(f.Dir, "token")
	f.On("m1", append([]string{"log", "export", "secret", "token", "--reveal", "--out", secret, "--snapshot", m.Name}, source...)...)
	if got := f.Read(secret); got != "canary" {
		t.Errorf("the secret in the backup is %q", got)
	}
}
