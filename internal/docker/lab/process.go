package lab

import (
	"bytes"
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
)

// Environment variables that mark the processes of a lab. Children inherit them:
// dockerd, containerd and shims have them, containers do not.
const (
	markLab  = "SWARMDR_LAB"
	markNode = "SWARMDR_LAB_NODE"
)

const (
	dockerdComm    = "dockerd"
	containerdComm = "containerd"
)

// process describes a process at one point in time. A zombie has no environment and so no marker
// variable. It counts as exited.
type process struct {
	pid, parent int
	start       string // ticks since boot; unique together with pid
	comm        string
	lab, node   string
	net         nsID
	cgroups     string // content of /proc/PID/cgroup
}

// nsID identifies a namespace by device and inode of its nsfs file.
type nsID struct{ dev, ino uint64 }

// processes returns all readable processes, or only those with one of the names. It skips processes
// that exit meanwhile.
func processes(names ...string) []process {
	entries, err := os.ReadDir("/proc")
	if err != nil {
		return nil
	}
	var all []process
	for _, e := range entries {
		pid, err := strconv.Atoi(e.Name())
		if err != nil {
			continue
		}
		if p, ok := readProcess(pid, names...); ok {
			all = append(all, p)
		}
	}
	return all
}

func readProcess(pid int, names ...string) (process, bool) {
	dir := filepath.Join("/proc", strconv.Itoa(pid))
	p, zombie := process{pid: pid}.readStat()
	if zombie || p.pid != pid || (len(names) > 0 && !slices.Contains(names, p.comm)) {
		return process{}, false
	}
	env, err := os.ReadFile(filepath.Join(dir, "environ"))
	if err != nil {
		return process{}, false
	}
	cgroups, err := os.ReadFile(filepath.Join(dir, "cgroup"))
	if err != nil {
		return process{}, false
	}
	p.lab, p.node = marks(env)
	p.cgroups = string(cgroups)
	p.net = namespaceID(filepath.Join(dir, "ns/net"))
	return p, true
}

// Indexes of fields in /proc/PID/stat after the comm (proc_pid_stat(5)).
const (
	statState  = 0
	statParent = 1
	statStart  = 19
)

// parseStat reads a /proc/PID/stat: "pid (comm) state ppid …". The comm may
// contain any byte, so its end is the last parenthesis.
func parseStat(stat []byte) (p process, zombie bool) {
	open := bytes.IndexByte(stat, '(')
	end := bytes.LastIndexByte(stat, ')')
	if open < 1 || end < open {
		return process{}, true
	}
	rest := strings.Fields(string(stat[end+1:]))
	if len(rest) <= statStart {
		return process{}, true
	}
	p.pid, _ = strconv.Atoi(strings.TrimSpace(string(stat[:open])))
	p.parent, _ = strconv.Atoi(rest[statParent])
	p.comm, p.start = string(stat[open+1:end]), rest[statStart]
	return p, rest[statState] == "Z" || rest[statState] == "X"
}

func marks(environ []byte) (lab, node string) {
	for entry := range bytes.SplitSeq(environ, []byte{0}) {
		key, value, _ := strings.Cut(string(entry), "=")
		switch key {
		case markLab:
			lab = value
		case markNode:
			node = value
		}
	}
	return lab, node
}

func namespaceID(path string) nsID {
	info, err := os.Stat(path)
	if err != nil {
		return nsID{}
	}
	st, ok := info.Sys().(*syscall.Stat_t)
	if !ok {
		return nsID{}
	}
	return nsID{dev: st.Dev, ino: st.Ino}
}

// alive reports whether p is still running. It also works for a process that is starting or exiting,
// which shows neither environment nor namespaces.
func (p process) alive() bool {
	now, zombie := p.readStat()
	return !zombie && now.start == p.start
}

// reaped reports whether nothing of p is left, not even a zombie.
func (p process) reaped() bool {
	now, _ := p.readStat()
	return now.start != p.start
}

func (p process) readStat() (now process, zombie bool) {
	stat, err := os.ReadFile(filepath.Join("/proc", strconv.Itoa(p.pid), "stat"))
	if err != nil {
		return process{}, true
	}
	return parseStat(stat)
}

// daemons returns the node's running dockerd and containerd, dockerd first.
func (n *Node) daemons() []process {
	found := slices.DeleteFunc(processes(dockerdComm, containerdComm), func(p process) bool {
		return p.lab != n.lab.dir || p.node != n.Name
	})
	slices.SortStableFunc(found, func(a, b process) int { return cmp.Compare(b.comm, a.comm) })
	return found
}

// processes returns all processes of the lab. A process belongs to the lab if it has the lab's marker
// variable, is in one of its network namespaces (such as a shell from Exec) or in one of its cgroups
// (such as a container without its shim), or descends from such a process.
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

// netNamespaces returns the namespaces of the nodes and their containers, which are mounted below the
// lab's directory. It may include other kinds of namespaces, which never match the network namespace
// of a process.
func (l *Lab) netNamespaces() []nsID {
	mounts, err := mountsBelow(l.dir)
	if err != nil {
		return nil
	}
	var ids []nsID
	for _, m := range mounts {
		if m.FSType == "nsfs" {
			ids = append(ids, namespaceID(m.Mountpoint))
		}
	}
	return ids
}
