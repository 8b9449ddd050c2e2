package nodetest

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"golang.org/x/crypto/scrypt"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/store/restic"
)

const initVariable = "SWARMDR_TEST_RESTIC_INIT"

var findRestic = sync.OnceValues(func() (restic.Program, error) { return restic.Find(context.Background(), "") })

// FastRestic returns a script that runs the restic in PATH, but creates repositories with a cheap key. Each run of
// restic would otherwise spend half a second on scrypt.
func FastRestic(t testing.TB) string {
	tier.Need(t, tier.Quick)
	program, err := findRestic()
	if err != nil {
		tier.Missing(t, "the command restic")
	}
	return wrapRestic(t, program)
}

// CurrentRestic returns a value for volumes.restic that runs the current version, which make e2e installs.
func CurrentRestic(t testing.TB) string {
	tier.Need(t, tier.E2E)
	program, err := restic.Find(t.Context(), cmp.Or(os.Getenv("SWARMDR_SERVERS"), "/var/cache/swarmdr/servers")+"/restic")
	if err != nil {
		tier.Missing(t, "a current restic: make setup")
	}
	return wrapRestic(t, program)
}

func wrapRestic(t testing.TB, program restic.Program) string {
	self, err := os.Executable()
	require.NoError(t, err)
	path := filepath.Join(t.TempDir(), "restic")
	script := fmt.Sprintf("#!/bin/sh\ncase \"$*\" in\nversion) echo restic %s;;\n*' init') %s=1 exec '%s' \"$@\";;\n*) exec '%s' \"$@\";;\nesac\n", program.Version, initVariable, self, program.Path)
	// Another test could fork while this process has the file open for writing, which makes it busy.
	write := exec.Command("sh", "-c", `printf %s "$1" >"$0" && chmod +x "$0"`, path, script)
	require.NoError(t, write.Run())
	return path
}

// Main runs the tests of a package that uses New.
func Main(m *testing.M) {
	HandleResticInit()
	// Code that starts its own executable would otherwise run all tests again, and leave their mounts when it is killed.
	if len(os.Args) > 1 && !strings.HasPrefix(os.Args[1], "-") {
		fmt.Fprintf(os.Stderr, "%s is a test program, but was started as swarmdr %s\n", os.Args[0], os.Args[1])
		os.Exit(2)
	}
	os.Exit(m.Run())
}

// HandleResticInit creates a repository and exits if the script of FastRestic has started this process.
func HandleResticInit() {
	if os.Getenv(initVariable) == "" {
		return
	}
	flag := func(name string) string { return os.Args[slices.Index(os.Args, name)+1] }
	if err := initRepository(flag("--repo"), flag("--password-file")); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	os.Exit(0)
}

// initRepository follows the section "Keys, Encryption and MAC" of restic's design document.
func initRepository(dir, passwordFile string) error {
	if !filepath.IsAbs(dir) {
		return errors.New("this is no directory")
	}
	password, err := os.ReadFile(passwordFile)
	if err != nil {
		return err
	}
	master := random(64)
	type object = map[string]any
	salt := random(64)
	derived, err := scrypt.Key(password, salt, 2, 1, 1, 64)
	if err != nil {
		return err
	}
	keys := encrypt(derived, object{"encrypt": master[:32], "mac": object{"k": master[32:48], "r": master[48:]}})
	key, _ := json.Marshal(object{"kdf": "scrypt", "N": 2, "r": 1, "p": 1, "salt": salt, "data": keys})
	config := encrypt(master, object{"version": 1, "id": fmt.Sprintf("%x", random(32)), "chunker_polynomial": "3da3358b4dc173"})
	return errors.Join(os.MkdirAll(filepath.Join(dir, "keys"), 0o700),
		os.WriteFile(filepath.Join(dir, "keys", restic.ID(key)), key, 0o600),
		os.WriteFile(filepath.Join(dir, "config"), config, 0o600))
}

func random(size int) []byte {
	b := make([]byte, size)
	_, _ = rand.Read(b) // it never fails
	return b
}

func encrypt(key []byte, value any) []byte {
	text, _ := json.Marshal(value)
	return restic.Encrypt(key, text)
}
