package node

import (
	"encoding/binary"
	"fmt"
	"slices"

	"golang.org/x/sys/unix"

	"github.com/swarmdr/swarmdr/internal/store/restic"
)

// restic and cp silently drop an ACL that the target does not support. NFS 4 has no POSIX ACLs, and a local disk has
// no NFS 4 ACLs.
const (
	uncopiedACLsWarning = "The backup of %s lacks ACLs, because the local copy during the pause cannot store them. " +
		"Save them separately, for example with `nfs4_getfacl -R`."
	lostACLsWarning = "Warning: %s has lost ACLs. Files and directories with an ACL: %d at the time of the backup, %d after the restore. " +
		"Check who has access, and set the ACLs again."
)

// hasACL reports whether a file has an ACL that says more than its mode. It follows no symbolic link.
func hasACL(path string) bool {
	if size, _ := unix.Llistxattr(path, nil); size <= 0 { // most files need only this call
		return false
	}
	return len(readAttribute(path, "system.posix_acl_access")) > 0 || len(readAttribute(path, "system.posix_acl_default")) > 0 ||
		exceedsMode(readAttribute(path, restic.NFS4ACL))
}

// readAttribute returns nothing if it cannot read the attribute.
func readAttribute(path, name string) []byte {
	size, _ := unix.Lgetxattr(path, name, nil)
	if size <= 0 {
		return nil
	}
	value := make([]byte, size)
	size, _ = unix.Lgetxattr(path, name, value)
	return value[:max(size, 0)]
}

// exceedsMode reports whether an NFS 4 ACL names a user or a group, or passes an entry on to new files. The ACL is in XDR:
// a count, and for each entry its type, flags, mask and padded name.
func exceedsMode(acl []byte) bool {
	const countBytes, headerBytes, inheritFlags = 4, 16, 0x3
	for at := countBytes; at+headerBytes <= len(acl); {
		flags, length := binary.BigEndian.Uint32(acl[at+4:]), binary.BigEndian.Uint32(acl[at+12:])
		name := acl[at+headerBytes:]
		name = name[:min(length, uint32(len(name)))]
		if flags&inheritFlags != 0 || !slices.Contains([]string{"OWNER@", "GROUP@", "EVERYONE@"}, string(name)) {
			return true
		}
		at += headerBytes + (len(name)+3)&^3
	}
	return false
}

func (l *localCopy) lacksACLs() bool {
	return device(l.dir) != device(l.path) &&
		slices.ContainsFunc(l.paths, func(path string) bool { return hasACL(path) && !hasACL(l.at(path)) })
}

// warnOfLostACLs compares the files that were downloaded below dir with the measurement of their backup.
func (rs *restorer) warnOfLostACLs(t target, dir string) {
	path, err := inSnapshot(dir, t.Path)
	if t.ACLs == 0 || err != nil { // stage reports the error
		return
	}
	got, _ := tally(path)              // what was counted is a lower bound
	later := max(t.Files-got.files, 0) // the measurement follows the copy
	if got.acls > 0 && got.acls+later >= t.ACLs {
		return
	}
	rs.result.RestoreWarnings = append(rs.result.RestoreWarnings, fmt.Sprintf(lostACLsWarning, t.Data, t.ACLs, got.acls))
}
