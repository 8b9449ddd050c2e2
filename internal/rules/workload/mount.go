package workload

import (
	"path"
	"slices"
	"strings"
)

// Mount is a mount of a service's containers.
type Mount struct {
	Type   string // volume, bind, tmpfs, cluster, ...
	Source string
	// Target is the path in the container.
	Target   string
	ReadOnly bool
	// Subpath is the directory of a volume that is mounted in place of the whole volume.
	Subpath string
	// Driver and Options describe a volume. An empty driver is "local". The options may contain a
	// password, so no result of the model includes them.
	Driver  string
	Options map[string]string
	// IsChosenShare means that the volume is on a share, and that the policy backs it up. Only a Model sets it.
	IsChosenShare bool
}

// The kinds of Data.
const (
	Volume = "volume"
	Bind   = "bind"
)

// Data is a volume or a path on the node that runs a task.
type Data struct {
	Kind string `json:"kind"`
	// Source is the name of the volume, or the path on the host. It may be a template.
	Source string `json:"source"`
}

func (d Data) String() string {
	if d.Kind == Bind {
		return "path " + d.Source
	}
	return d.Kind + " " + d.Source
}

// LocalData returns the mounts whose files a node can back up. The spec cannot show that a bound path or an existing
// volume leads to a share, so see [Model.TiedData] for those that tie a task to its node.
func (s Service) LocalData() []Data {
	var all []Data
	for _, m := range s.Mounts {
		if d := (Data{m.Type, m.Source}); m.isLocalData() && !slices.Contains(all, d) {
			all = append(all, d)
		}
	}
	return all
}

// belongsToTask reports whether a template gives the mount another name for each new task.
func (m Mount) belongsToTask() bool {
	return strings.Contains(m.Source, ".Task.ID") || strings.Contains(m.Source, ".Task.Name")
}

func (m Mount) isLocalData() bool {
	if m.belongsToTask() {
		return false
	}
	switch m.Type {
	case Bind:
		return !IsSystemPath(m.Source)
	case Volume:
		// Each new task gets a new anonymous volume, even on the same node.
		return m.Source != "" && (m.Driver == "" || m.Driver == "local") && (m.IsChosenShare || isLocalDevice(m.Options))
	}
	return false
}

// BoundDirectory returns the directory that a volume with these options binds, or "".
func BoundDirectory(options map[string]string) string {
	for flag := range strings.SplitSeq(options["o"], ",") {
		if flag == "bind" || flag == "rbind" {
			return options["device"]
		}
	}
	return ""
}

// isLocalDevice reads the options of the local driver, which are mount(8) options.
func isLocalDevice(options map[string]string) bool {
	if kind := strings.ToLower(options["type"]); kind == "tmpfs" || (strings.HasPrefix(kind, "fuse") && kind != "fuseblk") || IsSharedFileSystem(kind) {
		return false
	}
	return options["device"] == "" || !strings.Contains(options["o"], "bind") || !IsSystemPath(options["device"])
}

// IsSharedFileSystem reports whether a file system type, as mount(8) names it, is a network or cluster file system.
func IsSharedFileSystem(kind string) bool {
	return slices.Contains([]string{
		"nfs", "nfs4", "cifs", "smb3", "smbfs", "ceph", "glusterfs", "lustre", "gfs2", "ocfs2", "beegfs",
		"ceph-fuse", "sshfs", "s3fs", "rclone", "juicefs", "seaweedfs", "mfs", "lizardfs",
	}, strings.TrimPrefix(kind, "fuse."))
}

// IsSystemPath reports whether every host has the path, and a container mounts it to see the
// host that it runs on, as a proxy or a monitoring agent does.
func IsSystemPath(name string) bool {
	name = path.Clean(name)
	switch name {
	case "/", "/etc/localtime", "/etc/timezone", "/etc/hostname", "/etc/hosts", "/etc/machine-id", "/etc/os-release",
		"/etc/resolv.conf", "/etc/ssl/certs", "/usr/bin/docker", "/var/lib/docker", "/var/lib/docker/containers",
		"/var/lib/docker/volumes", "/var/log":
		return true
	}
	if strings.HasPrefix(name, "/dev/shm/") || strings.HasPrefix(name, "/run/media/") {
		return false
	}
	return slices.ContainsFunc([]string{"/dev/", "/proc/", "/sys/", "/run/", "/var/run/", "/lib/modules/", "/usr/share/zoneinfo/"},
		func(dir string) bool { return strings.HasPrefix(name+"/", dir) })
}

// IsHostPath is like IsSystemPath, but includes the paths in which a service keeps data only by mistake. Only a label
// can request their backup.
func IsHostPath(name string) bool {
	name = path.Clean(name)
	return IsSystemPath(name) || slices.Contains([]string{
		"/bin", "/boot", "/etc", "/etc/group", "/etc/passwd", "/etc/shadow", "/lib", "/sbin", "/tmp", "/usr", "/usr/bin", "/usr/lib", "/var", "/var/lib", "/var/tmp",
	}, name) || strings.HasPrefix(name+"/", "/var/log/journal/") || strings.HasPrefix(name+"/", "/var/log/audit/")
}

// ReadsHostLogs reports whether a mount of this path only shows a container the logs of others, as for a log shipper.
// Such a mount counts as a host path.
func ReadsHostLogs(name string, readOnly bool) bool {
	return readOnly && IsBelowHostLogs(name)
}

// IsBelowHostLogs is false for /var/log itself.
func IsBelowHostLogs(name string) bool { return strings.HasPrefix(path.Clean(name), "/var/log/") }
