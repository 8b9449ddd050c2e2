package restic_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/store/restic"
)

const password = "the-password"

func script(t *testing.T, text string) string {
	path := filepath.Join(t.TempDir(), "restic")
	require.NoError(t, os.WriteFile(path, []byte("#!/bin/sh\n"+text+"\n"), 0o700))
	return path
}

// Scripts stand in for the versions that are not installed.
func TestFind(t *testing.T) {
	for text, want := range map[string]string{
		"echo restic 0.14.0 compiled with go1.19": "",
		"echo restic 0.18.1-dev compiled":         "",
		"echo restic 1.0.0":                       "",
		"echo restic 0.9.6 compiled with go1.12":  "is version 0.9.6",
		"echo restic 0.13.1":                      "is version 0.13.1",
		"echo rustic 0.20.0":                      "does not print its version",
		"exit 1":                                  "does not print its version",
	} {
		_, err := restic.Find(t.Context(), script(t, text))
		if errors.Is(err, restic.ErrUnusable) != (want != "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", text, err, want)
		}
	}
	t.Setenv("PATH", t.TempDir())
	if _, err := restic.Find(t.Context(), ""); !errors.Is(err, restic.ErrUnusable) || !strings.Contains(err.Error(), "not installed") {
		t.Errorf("without restic: %v", err)
	}
}

// repository runs the real restic through a script that records its process ID, arguments and environment.
type repository struct{ restic.Repository }

func newRepository(t *testing.T) *repository {
	p, err := restic.Find(t.Context(), "")
	if err != nil {
		tier.Missing(t, "the command restic")
	}
	p.Path = script(t, `echo $$ > "$0.pid"; { echo "$@"; env; } >> "$0.log"; exec `+p.Path+` "$@"`)
	r := &repository{restic.Repository{Program: p, Backend: restic.Backend{URL: t.TempDir()}, Path: "repo", Password: password}}
	require.NoError(t, r.Init(t.Context()))
	return r
}

func (r *repository) want(t *testing.T, dir string, count int) {
	t.Helper()
	if all, _ := os.ReadDir(filepath.Join(r.String(), dir)); len(all) != count {
		t.Fatalf("the repository has %d %s, want %d", len(all), dir, count)
	}
}

// writeMuch returns once restic is reading, because a pipe holds less.
func writeMuch(_ context.Context, w io.Writer) error {
	_, err := w.Write(make([]byte, 1<<20))
	return err
}

func TestFilesWithTheOperatorsVariables(t *testing.T) {
	tier.Need(t, tier.Quick)
	for _, name := range []string{"RESTIC_REPOSITORY_FILE", "RESTIC_PASSWORD_COMMAND", "RESTIC_COMPRESSION"} {
		t.Setenv(name, "false")
	}
	r, from, to := newRepository(t), t.TempDir(), t.TempDir()
	require.WriteFile(t, filepath.Join(from, "file"), "content")
	s, err := r.Backup(t.Context(), restic.Files{Paths: []string{from}}, "test")
	require.NoError(t, err)
	require.NoError(t, r.Restore(t.Context(), s.ID, nil, to))
	if got, _ := os.ReadFile(filepath.Join(to, from, "file")); string(got) != "content" || s.Bytes != 7 {
		t.Errorf("restored %q from %+v", got, s)
	}
	r.Password += "-wrong"
	if err := r.Restore(t.Context(), s.ID, nil, to); err == nil || !strings.Contains(err.Error(), "wrong password") || strings.Contains(err.Error(), password) {
		t.Errorf("with a wrong password: %v", err)
	}
	if log, err := os.ReadFile(r.Program.Path + ".log"); err != nil || bytes.Contains(log, []byte(password)) {
		t.Errorf("the password is in the arguments or the environment: %v", err)
	}
}

func TestListOfMissingSnapshot(t *testing.T) {
	tier.Need(t, tier.Quick)
	r, from := newRepository(t), t.TempDir()
	s, err := r.Backup(t.Context(), restic.Files{Paths: []string{from}}, "test")
	require.NoError(t, err)
	require.NoError(t, r.List(t.Context(), s.ID, []string{"/other"}, func(restic.Entry) {}))
	require.NoError(t, r.Forget(t.Context(), []string{s.ID}, false))
	if err := r.List(t.Context(), s.ID, []string{from}, func(restic.Entry) {}); err == nil {
		t.Error("a missing snapshot is listed as empty")
	}
}

func TestStreams(t *testing.T) {
	tier.Need(t, tier.Quick)
	r, errDump := newRepository(t), errors.New("the dump has failed")
	_, err := r.BackupStream(t.Context(), "test", func(ctx context.Context, w io.Writer) error { return errors.Join(writeMuch(ctx, w), errDump) })
	if !errors.Is(err, errDump) {
		t.Errorf("a failed stream: %v", err)
	}
	r.want(t, "snapshots", 0)
	r.want(t, "locks", 0)

	s, err := r.BackupStream(t.Context(), "test", writeMuch)
	require.NoError(t, err)
	var got bytes.Buffer
	require.NoError(t, r.Dump(t.Context(), s.ID, &got))
	if got.Len() != 1<<20 || s.Bytes != 1<<20 {
		t.Errorf("got %d bytes from %+v", got.Len(), s)
	}

	_, err = r.BackupStream(t.Context(), "test", func(ctx context.Context, w io.Writer) error {
		err := writeMuch(ctx, w)
		text, _ := os.ReadFile(r.Program.Path + ".pid")
		if pid, _ := strconv.Atoi(strings.TrimSpace(string(text))); err == nil && pid > 0 {
			err = syscall.Kill(pid, syscall.SIGKILL)
		}
		return err
	})
	if err == nil {
		t.Error("a killed restic has made a backup")
	}
	r.want(t, "snapshots", 1)
	r.want(t, "locks", 1)
	require.NoError(t, r.Forget(t.Context(), []string{s.ID}, true))
	r.want(t, "snapshots", 0)
	r.want(t, "locks", 0)
}

// The real restic runs without root's right to read every file. Its messages are delayed, so that the
// file can be removed after restic has failed to read it.
func TestUnreadableFile(t *testing.T) {
	tier.NeedRootUser(t)
	tier.NeedCommands(t, "setpriv")
	r, dir := newRepository(t), t.TempDir()
	file, program := filepath.Join(dir, "file"), r.Program.Path
	require.NoError(t, os.WriteFile(file, []byte("content"), 0))
	time.Sleep(1100 * time.Millisecond) // a newer file counts as created again
	backUp := func(then string) error {
		r.Program.Path = script(t, `setpriv --bounding-set -dac_override,-dac_read_search `+program+` "$@" 2> "$0.err"; code=$?; `+then+`; cat "$0.err" >&2; exit $code`)
		_, err := r.Backup(t.Context(), restic.Files{Paths: []string{dir}}, "test")
		return err
	}
	if err := backUp("touch " + file); err == nil || !strings.Contains(err.Error(), file) {
		t.Errorf("a file that is being written to and cannot be read: %v", err)
	}
	if err := backUp("rm " + file); err != nil {
		t.Errorf("a file that was removed: %v", err)
	}
}

// A file in place of a directory makes each upload fail.
func TestRetriesAreReported(t *testing.T) {
	tier.Need(t, tier.Quick)
	r := newRepository(t)
	require.NoError(t, os.RemoveAll(filepath.Join(r.String(), "data")))
	require.WriteFile(t, filepath.Join(r.String(), "data"), "")
	ctx, cancel := context.WithCancelCause(t.Context())
	r.Retrying = func(message string) { cancel(errors.New(message)) }
	if _, err := r.Backup(ctx, restic.Files{Paths: []string{t.TempDir()}}, "test"); ctx.Err() == nil || !strings.Contains(err.Error(), "not a directory") {
		t.Errorf("got %v, want the message of a retry", err)
	}
}

func TestCAFileAddsToSystemRoots(t *testing.T) {
	roots := filepath.Join(t.TempDir(), "roots.pem")
	require.WriteFile(t, roots, "system")
	t.Setenv("SSL_CERT_FILE", roots)
	program := script(t, `while [ "$1" != --cacert ]; do shift; done; cat "$2" >"$0.ca"`)
	r := restic.Repository{Program: restic.Program{Path: program}, Backend: restic.Backend{CA: []byte("own")}, Password: password}
	require.NoError(t, r.Init(t.Context()))
	if got, _ := os.ReadFile(program + ".ca"); string(got) != "own\nsystem" {
		t.Errorf("restic gets the certificates %q", got)
	}
}

// Without CAP_CHOWN, root fails as it does under root_squash.
func TestRestoreMayLoseOwner(t *testing.T) {
	tier.NeedRoot(t)
	tier.NeedCommands(t, "setpriv")
	r := newRepository(t)
	dir := t.TempDir()
	require.WriteFile(t, dir+"/rows", "1")
	require.NoError(t, errors.Join(os.Chown(dir, 7, 7), os.Chown(dir+"/rows", 7, 7)))
	s, err := r.Backup(t.Context(), restic.Files{Paths: []string{dir}}, "swarmdr")
	require.NoError(t, err)
	r.Program.Path = script(t, `exec setpriv --bounding-set -chown --inh-caps -chown `+r.Program.Path+` "$@"`)
	r.MayLoseOwner = func(path string) bool { return path != dir+"/rows" }
	if r.Restore(t.Context(), s.ID, nil, t.TempDir()) == nil {
		t.Error("the file has lost its owner without an error")
	}
	r.MayLoseOwner = func(string) bool { return true }
	isReadBack := true
	r.NotReadBack = func() { isReadBack = false }
	require.NoError(t, r.Restore(t.Context(), s.ID, nil, t.TempDir()))
	if canReadBack := r.Program.Version >= "0.17"; isReadBack != canReadBack {
		t.Errorf("restic %s has read the files back: %t", r.Program.Version, isReadBack)
	}
}
