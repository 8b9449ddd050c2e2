package lab

import (
	"os"
	"slices"
	"strings"
)

// processes returns all processes of the lab. A process belongs to the lab if it
// has the lab's mark, is in one of its network namespaces (such as a shell from
// Exec) or in one of its cgroups (such as a container without its shim), or
// descends from such a process.
func (l *Lab) processes() []process {
	all := processes()
	inside := l.markedPIDs(all)
	for grown := true; grown; {
		grown = false
		for _, p := range all {
			if !inside[p.pid] && inside[p.parent] {
				inside[p.pid], grown = true, true
			}
		}
	}
	return slices.DeleteFunc(all, func(p process) bool { return !inside[p.pid] || p.pid == os.Getpid() })
}

func (l *Lab) markedPIDs(all []process) map[int]bool {
	namespaces := l.netNamespaces()
	inside := map[int]bool{}
	for _, p := range all {
		inside[p.pid] = p.lab == l.dir || slices.Contains(namespaces, p.net) ||
			strings.Contains(p.cgroups, l.cgroupPrefix())
	}
	return inside
}

// netNamespaces returns the namespaces mounted below the lab's directory, those
// of its nodes and of their containers. It may include other kinds of
// namespaces, which never match the network namespace of a process.
func (l *Lab) netNamespaces() []nsID {
	mounts, err := mountsBelow(l.dir)
	if err != nil {
		return nil
	}
	var ids []nsID
	for _, m := range mounts {
		if m.fsType == "nsfs" {
			ids = append(ids, namespaceID(m.point))
		}
	}
	return ids
}
