package node

import (
	"encoding/binary"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

func TestNFS4ACLExceedsMode(t *testing.T) {
	ace := func(flags uint32, name string) string {
		header, _ := binary.Append(nil, binary.BigEndian, []uint32{0, flags, 1, uint32(len(name))})
		return string(header) + name + "\x00\x00\x00"[:-len(name)&3]
	}
	start := "\x00\x00\x00\x03" + ace(0, "OWNER@") + ace(0, "EVERYONE@")
	for acl, want := range map[string]bool{
		"":                          false,
		start + ace(0x40, "GROUP@"): false,
		start + ace(0x3, "GROUP@"):  true,
		start + ace(0, "1000"):      true,
		start + ace(0, "1000")[:18]: true,
	} {
		if exceedsMode([]byte(acl)) != want {
			t.Errorf("%q: want %v", acl, want)
		}
	}
}

func TestLostACLsAreReported(t *testing.T) {
	const attribute = "system.posix_acl_access"
	const acl = "\x02\x00\x00\x00" + // u::rw,u:7:r,g::r,m::r,o::r
		"\x01\x00\x06\x00\xff\xff\xff\xff\x02\x00\x04\x00\x07\x00\x00\x00\x04\x00\x04\x00\xff\xff\xff\xff" +
		"\x10\x00\x04\x00\xff\xff\xff\xff\x20\x00\x04\x00\xff\xff\xff\xff"
	dir := t.TempDir()
	for _, name := range []string{"/app/a", "/app/b", "/app/later"} {
		require.WriteFile(t, dir+name, "rows")
		if unix.Setxattr(dir+name, attribute, []byte(acl), 0) != nil {
			tier.Missing(t, "a temporary directory with POSIX ACLs")
		}
	}
	measured, err := source{location: location{path: dir + "/app"}}.measure(time.Time{}, nil)
	require.NoError(t, err)
	var restored target
	restored.Path, restored.Measurement = "/app", measured
	require.NoError(t, unix.Unlink(dir+"/app/later"))
	w := restorer{worker: &worker{}}
	if w.warnOfLostACLs(restored, dir); len(w.result.RestoreWarnings) != 0 {
		t.Fatalf("no ACL is lost, but got %q", w.result.RestoreWarnings)
	}
	require.NoError(t, unix.Removexattr(dir+"/app/b", attribute))
	if w.warnOfLostACLs(restored, dir); len(w.result.RestoreWarnings) != 1 {
		t.Errorf("an ACL is lost, but got %q", w.result.RestoreWarnings)
	}
}
