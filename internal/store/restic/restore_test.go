package restic_test

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/store/restic"
)

func currentRestic(t *testing.T) restic.Program {
	tier.Need(t, tier.E2E)
	current, err := restic.Find(t.Context(), cmp.Or(os.Getenv("SWARMDR_SERVERS"), "/var/cache/swarmdr/servers")+"/restic")
	if _, noStrace := exec.LookPath("strace"); err != nil || noStrace != nil {
		tier.Missing(t, "strace and a current restic: make setup")
	}
	return current
}

// TestRestoreUnderSELinux imitates SELinux: the files have labels beforehand, and strace refuses their removal.
func TestRestoreUnderSELinux(t *testing.T) {
	current := currentRestic(t)
	const inherited, saved = "system_u:object_r:var_t:s0\x00", "system_u:object_r:container_file_t:s0\x00"
	labels := map[string]string{"/plain": inherited, "/two\nlines": inherited, "/labelled": saved}
	r := newRepository(t)
	source := t.TempDir()
	for name := range labels {
		require.WriteFile(t, source+name, "rows")
	}
	require.NoError(t, os.Link(source+"/plain", source+"/second"))
	require.NoError(t, os.Symlink("plain", source+"/symlink"))
	require.NoError(t, unix.Setxattr(source+"/labelled", restic.SELinuxLabel, []byte(saved), 0))
	s, err := r.Backup(t.Context(), restic.Files{Paths: []string{source}}, "test")
	require.NoError(t, err)
	for _, c := range []struct{ name, before, inject, want string }{
		{name: "restored"},
		{name: "another error", inject: "-e inject=symlinkat:error=EIO", want: "input/output error"},
		{name: "damaged", before: `case "$*" in *--dry-run*) cp -p plain was; printf ROWS > plain; touch -r was plain; esac`, want: "differ from the backup"},
		{name: "a second error after the label error", inject: "-P $PWD/plain -e inject=fchmodat:error=EIO", want: "input/output error"},
	} {
		t.Run(c.name, func(t *testing.T) {
			dir := t.TempDir()
			require.NoError(t, os.MkdirAll(dir+source, 0o700))
			for name := range labels {
				require.WriteFile(t, dir+source+name, "")
				require.NoError(t, unix.Setxattr(dir+source+name, restic.SELinuxLabel, []byte(inherited), 0))
			}
			r.Program.Version = current.Version
			r.Program.Path = script(t, fmt.Sprintf("cd %s\n%s\nexec strace -f -o /dev/null -e inject=lremovexattr:error=EACCES %s %s \"$@\"",
				dir+source, c.before, c.inject, current.Path))
			err := r.Restore(t.Context(), s.ID, nil, dir)
			if (err == nil) != (c.want == "") || !strings.Contains(fmt.Sprint(err), c.want) {
				t.Fatalf("got %v, want %q", err, c.want)
			}
			for name, want := range labels {
				label := make([]byte, len(want))
				_, _ = unix.Getxattr(dir+source+name, restic.SELinuxLabel, label)
				if text, _ := os.ReadFile(dir + source + name); err == nil && (string(text) != "rows" || string(label) != want) {
					t.Errorf("%q has %q and the label %q", name, text, label)
				}
			}
		})
	}
}

// A script stands in for the restic after 0.20.0, which is not released. It prints what commit 3f72cdf0f prints.
func TestQuotedPaths(t *testing.T) {
	r := newRepository(t)
	r.Program.Version = "0.20.1"
	r.Program.Path = script(t, `case "$*" in
		*restore*--overwrite*) ;;
		*restore*--dry-run*) echo '{"message_type":"summary"}';;
		*restore*) printf '%s\n' 'ignoring error for "/a\xff": xattr.LRemove /t/a security.selinux: permission denied' 'Fatal: There were 1 errors' >&2; exit 1;;
		*--json*) printf '%s\n' '{}' '{"type":"file","path":"/a\ufffd"}' '{"type":"file","path":"/b\nc"}' '{"type":"file","path":"/d"}';;
		*) printf '%s\n' '"/a\xff"' '"/b\nc"' /d;;
	esac`)
	entries, err := r.ListExactly(t.Context(), "id", nil)
	require.NoError(t, err)
	if len(entries) != 3 || entries[0].Path != "/a\xff" || entries[1].Path != "/b\nc" || entries[2].Path != "/d" {
		t.Errorf("got %+v", entries)
	}
	require.NoError(t, r.Restore(t.Context(), "id", nil, t.TempDir()))
}

// A script prints restic's messages, because only a real NFS mount causes them.
func TestRestoreKeepsImposedAttributes(t *testing.T) {
	for message, isHarmless := range map[string]bool{
		"LRemove /to/mnt system.nfs4_acl: invalid argument":          true,
		"LRemove /to/mnt security.selinux: permission denied":        true,
		"LRemove /to/mnt system.nfs4_acl: input/output error":        false,
		"LRemove /to/mnt system.posix_acl_access: permission denied": false,
		"LSet /to/mnt system.nfs4_acl: invalid argument":             false,
	} {
		path := script(t, `case "$*" in *"--exclude-xattr system.nfs4_acl"*) exit;; *--dry-run*) exec echo '{"message_type":"summary"}'; esac
printf 'ignoring error for /mnt: xattr.`+message+`\nFatal: There were 1 errors\n' >&2; exit 1`)
		for _, version := range []string{"0.17.3", "0.18.1"} {
			r := restic.Repository{Program: restic.Program{Path: path, Version: version}}
			if err := r.Restore(t.Context(), "id", nil, "/to"); (err == nil) != isHarmless {
				t.Errorf("%s with restic %s: got %v", message, version, err)
			}
		}
	}
}

// strace imitates SMB, on which Linux cannot set the time of a symbolic link.
func TestRestoreWithoutTimeOfLink(t *testing.T) {
	current := currentRestic(t)
	r := newRepository(t)
	source := t.TempDir()
	require.WriteFile(t, source+"/file", "rows")
	require.NoError(t, os.Symlink("missing", source+"/link"))
	s, err := r.Backup(t.Context(), restic.Files{Paths: []string{source}}, "test")
	require.NoError(t, err)
	r.Program.Version = current.Version
	for name, isHarmless := range map[string]bool{"/link": true, "/file": false} {
		dir := t.TempDir()
		r.Program.Path = script(t, fmt.Sprintf(`exec strace -f -o /dev/null -P %s -e inject=utimensat:error=EOPNOTSUPP %s "$@"`, dir+source+name, current.Path))
		if err := r.Restore(t.Context(), s.ID, nil, dir); (err == nil) != isHarmless {
			t.Errorf("without the time of %s: got %v", name, err)
		}
		if target, err := os.Readlink(dir + source + "/link"); target != "missing" {
			t.Errorf("the link is not restored: %v", err)
		}
	}
}

// strace imitates SMB, on which the second name of an open file cannot be opened.
func TestBackupGivesResticsReason(t *testing.T) {
	current := currentRestic(t)
	file := t.TempDir() + "/rows"
	require.WriteFile(t, file, "rows")
	time.Sleep(1100 * time.Millisecond) // a newer file counts as replaced during the backup
	r := newRepository(t)
	for _, program := range []string{r.Program.Path, current.Path} {
		r.Program.Path = script(t, fmt.Sprintf(`exec strace -f -o /dev/null -P %s -e inject=openat:error=EINVAL %s "$@"`, file, program))
		_, err := r.Backup(t.Context(), restic.Files{Paths: []string{filepath.Dir(file)}}, "test")
		if text := fmt.Sprint(err); !strings.HasPrefix(text, "restic cannot read "+file) || !strings.HasSuffix(text, ": invalid argument") {
			t.Errorf("got %v", err)
		}
	}
}

// strace imitates a file system that confirms a write, and loses it.
func TestRestoreReadsBack(t *testing.T) {
	currentRestic(t) // for strace
	r := newRepository(t)
	source := t.TempDir()
	require.WriteFile(t, source+"/file", "rows")
	s, err := r.Backup(t.Context(), restic.Files{Paths: []string{source}}, "test")
	require.NoError(t, err)

	dir := t.TempDir()
	r.Program.Path = script(t, fmt.Sprintf(`exec strace -f -o /dev/null -P %s -e inject=pwrite64:retval=4 %s "$@"`, dir+source+"/file", r.Program.Path))
	if err := r.Restore(t.Context(), s.ID, nil, dir); err == nil {
		t.Error("a write that has not reached the file is no error")
	}
}
