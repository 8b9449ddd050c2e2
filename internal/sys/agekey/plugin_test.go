package agekey_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"filippo.io/age"
	"filippo.io/age/plugin"
	"golang.org/x/sys/unix"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

func softPair(t *testing.T, pin string) (recipient, identity string) {
	id, err := age.GenerateX25519Identity()
	require.NoError(t, err)
	return plugin.EncodeRecipient("soft", []byte(id.Recipient().String())), plugin.EncodeIdentity("soft", []byte(id.String()+" "+pin))
}

func encryptTo(t *testing.T, recipients ...string) []byte {
	to, err := snapshot.ParseRecipients(recipients)
	require.NoError(t, err)
	var file bytes.Buffer
	w, err := to.Encrypt(&file)
	require.NoError(t, err)
	require.NoError(t, w.Close())
	return file.Bytes()
}

func identities(t *testing.T, lines ...string) *snapshot.Identities {
	ids, err := snapshot.OpenIdentities(strings.NewReader(strings.Join(lines, "\n")), nil)
	require.NoError(t, err)
	return ids
}

func wantError(t *testing.T, err, want error) {
	t.Helper()
	if !errors.Is(err, want) {
		t.Errorf("got %v, want %v", err, want)
	}
}

func TestPlugin(t *testing.T) {
	dir := t.TempDir()
	out, err := exec.Command("go", "build", "-o", dir, "../../dev/test/age-plugin-soft").CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	t.Setenv("PATH", dir+string(filepath.ListSeparator)+os.Getenv("PATH"))
	recipient, identity := softPair(t, "")
	_, other := softPair(t, "")
	missing := plugin.EncodeIdentity("missing", []byte{1})
	file := encryptTo(t, recipient, agePair(t).public)

	_, err = identities(t, missing, other, identity).Decrypt(bytes.NewReader(file))
	require.NoError(t, err)
	_, err = identities(t, other).Decrypt(bytes.NewReader(file))
	wantError(t, err, snapshot.ErrNoIdentity)
	_, err = identities(t, missing).Decrypt(bytes.NewReader(file))
	wantError(t, err, snapshot.ErrPlugin)

	key, err := unlock.GenerateKey()
	require.NoError(t, err)
	escrow, err := key.Escrow([]string{recipient})
	require.NoError(t, err)
	require.NoError(t, unlock.CheckEscrowFor(escrow, key, []string{recipient}))
	wantError(t, unlock.CheckEscrowFor(escrow, key, []string{agePair(t).public}), unlock.ErrNotEscrow)
	got, err := identities(t, identity).OpenEscrow(escrow)
	require.NoError(t, err)
	if got.Fingerprint() != key.Fingerprint() {
		t.Error("the escrow has another key")
	}
	_, err = identities(t, missing).OpenEscrow(escrow)
	wantError(t, err, snapshot.ErrPlugin)
	_, err = key.Escrow([]string{plugin.EncodeRecipient("missing", []byte{1})})
	wantError(t, err, snapshot.ErrPlugin)

	for typed, want := range map[string]string{"": "this process has no terminal", "4711\r": "<nil>", "0815\r": "wrong PIN", "\x03": "canceled"} {
		out, screen := decryptInSession(t, typed)
		if strings.Count(out, want) != 2 || strings.Contains(screen, "4711") || strings.Count(screen, "Enter PIN") != min(1, len(typed)) {
			t.Errorf("after typing %q, want %q twice, and one prompt at most:\n%s\n%q", typed, want, out, screen)
		}
	}
}

// TestPluginChild is the process that decryptInSession starts.
func TestPluginChild(t *testing.T) {
	if os.Getenv("PLUGIN_CHILD") == "" {
		t.Skip("TestPlugin runs it")
	}
	recipient, identity := softPair(t, "4711")
	ids := identities(t, identity)
	for range 2 {
		_, err := ids.Decrypt(bytes.NewReader(encryptTo(t, recipient)))
		fmt.Println(err)
	}
}

// decryptInSession decrypts two files in a new session, which has a terminal if something is typed.
func decryptInSession(t *testing.T, typed string) (out, screen string) {
	child := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestPluginChild$", "-test.timeout=1m")
	var stdout, shown strings.Builder
	child.Env, child.Stdout, child.SysProcAttr = append(os.Environ(), "PLUGIN_CHILD=1"), &stdout, &syscall.SysProcAttr{Setsid: true, Setctty: typed != ""}
	if typed == "" {
		require.NoError(t, child.Run())
		return stdout.String(), ""
	}
	master, tty := openPTY(t)
	child.Stdin = tty
	require.NoError(t, child.Start())
	require.NoError(t, tty.Close())
	for !strings.Contains(shown.String(), "Enter PIN") {
		_, err := io.CopyN(&shown, master, 1)
		require.NoError(t, err)
	}
	_, err := master.WriteString(typed)
	require.NoError(t, err)
	_, _ = io.Copy(&shown, master) // it fails when the child has exited
	require.NoError(t, child.Wait())
	return stdout.String(), shown.String()
}

func openPTY(t *testing.T) (master, tty *os.File) {
	master, err := os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0)
	require.NoError(t, err)
	t.Cleanup(func() { master.Close() })
	n, err := unix.IoctlGetUint32(int(master.Fd()), unix.TIOCGPTN)
	require.NoError(t, err)
	require.NoError(t, unix.IoctlSetPointerInt(int(master.Fd()), unix.TIOCSPTLCK, 0))
	tty, err = os.OpenFile(fmt.Sprintf("/dev/pts/%d", n), os.O_RDWR|unix.O_NOCTTY, 0)
	require.NoError(t, err)
	return master, tty
}
