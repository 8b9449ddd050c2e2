package volumes

import (
	"context"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/restic"
	"github.com/swarmdr/swarmdr/internal/sys/units"
	"github.com/swarmdr/swarmdr/internal/sys/words"
)

// The names of the databases whose files shrink in normal operation.
const (
	SQLite  = "SQLite"
	LevelDB = "LevelDB or RocksDB"
	Redis   = "Redis"
)

// Part is one volume or bind mount of a backup.
type Part struct {
	workload.Data
	// Snapshot is the part's restic snapshot, and Path is its path in that snapshot. Both are empty
	// if only the dump has its data.
	Snapshot string `json:"snapshot,omitempty"`
	Path     string `json:"path,omitempty"`
	// ChangesSnapshot is a second restic snapshot, with what has changed since Snapshot was begun. It may have files at Path.
	ChangesSnapshot string `json:"later_snapshot,omitempty"`
	// Paused is a path in ChangesSnapshot, or else in Snapshot, whose files belong on top of those in Path.
	Paused string `json:"paused,omitempty"`
	// Kept is a file in ChangesSnapshot. It lists the paths that a restore keeps of Snapshot, each ended by a zero byte. Without
	// it, a restore keeps all.
	Kept string `json:"kept,omitempty"`
	// Database names a database in the mount. LiveDatabase means that one was copied live.
	Database     string `json:"database,omitempty"`
	LiveDatabase bool   `json:"live_database,omitempty"`
	// Shared means that the path is on a file system that other nodes have too.
	Shared bool `json:"shared,omitempty"`
	// Ambiguous means that the nodes may have different shares under this name, so that no other copy replaces this one.
	Ambiguous bool `json:"ambiguous,omitempty"`
	// Nested means that the snapshot is the copy of a directory above Path.
	Nested bool `json:"nested,omitempty"`
	// File is true if a single file was mounted.
	File bool `json:"file,omitempty"`
	// Dumped is the directory in the mount that a restore leaves empty, because the dump replaces it.
	Dumped string `json:"dumped,omitempty"`
	// Target is the path in the container.
	Target string `json:"target,omitempty"`
	Measurement
	// Idle means that no task used the data. UsedSince and UsedUntil are the starts of the first run and
	// the last backup in the latest period in which one did.
	Idle      bool      `json:"idle,omitempty"`
	UsedSince time.Time `json:"used_since,omitzero"`
	UsedUntil time.Time `json:"used_until,omitzero"`
}

// Measurement describes the data on its node. It is zero in the records of earlier versions.
type Measurement struct {
	// Files counts all but directories, and Size is the sum of their sizes in bytes.
	Files int64 `json:"files,omitempty"`
	Size  int64 `json:"size,omitempty"`
	// WAL is the part of them that is the WAL of PostgreSQL. A base backup has only what it needs of that.
	WAL Amount `json:"wal,omitzero"`
	// Transient is the part of them that is logs, caches, and temporary or session data. Earlier versions have not measured it.
	Transient *Amount `json:"transient,omitempty"`
	// AsBefore is what they would be with the ExcludedFiles of the last good backup, if those were different.
	AsBefore *Amount `json:"as_before,omitempty"`
	// DatabaseLogs is what the logs of other databases add to Files and Size. Earlier versions have not measured it.
	// DatabaseLogsAsBefore is what they add to AsBefore.
	DatabaseLogs         *Amount `json:"database_logs,omitempty"`
	DatabaseLogsAsBefore Amount  `json:"database_logs_as_before,omitzero"`
	// NAS is what the recycle bins and snapshots of a file server would add, up to MaxNASFiles. It is set if the data includes the
	// top of a share. Earlier versions have counted these files as data.
	NAS *Amount `json:"nas,omitempty"`
	// DatabaseCreated is when the oldest file of a database was created, if that is known.
	DatabaseCreated time.Time `json:"database_created,omitzero"`
	// Servers identifies the directories of database servers. An identity changes when its directory is initialized again.
	Servers []string `json:"servers,omitempty"`
	// UserDatabases identifies the databases that users have created in those servers. Earlier versions have not listed them.
	UserDatabases []string `json:"user_databases,omitempty"`
	// Modified is the newest modification time of a file.
	Modified time.Time `json:"modified,omitzero"`
	// Allocated is the disk space in bytes. Owner describes the top directory.
	Allocated int64 `json:"allocated,omitempty"`
	Owner     Owner `json:"owner,omitzero"`
	// ACLs counts the files and directories with an ACL that says more than their mode. Earlier versions have not measured it.
	ACLs int64 `json:"acls,omitempty"`
	// Changed counts the files and directories that have changed during a live copy.
	Changed int64 `json:"changed,omitempty"`
	// FileSystem identifies the file system, and Created is when Docker created the volume.
	FileSystem string    `json:"file_system,omitempty"`
	Created    time.Time `json:"created,omitzero"`
	// Measured follows the clock of the node, which remembers it. Releases up to 103ffecc have not recorded it.
	Measured time.Time `json:"measured,omitzero"`
	// Restore is the ID of the last restore that has filled the mount. See NewRestoreID.
	Restore string `json:"restore,omitempty"`
}

// UsualBlockSize is the unit in which most file systems allocate space, in bytes.
const UsualBlockSize = 4096

// Padding estimates the bytes that the files need beyond their Size, because each takes whole blocks.
func (m Measurement) Padding(blockSize int64) int64 {
	return min(max(m.Allocated-m.Size, 0), m.Files*blockSize)
}

// Describe returns the number and the size of the files.
func (m Measurement) Describe() string {
	return words.Count(m.Files, "file", "files") + " with " + units.Size(m.Size)
}

// IsUnchanged compares the number, the size and the newest time of the files.
func (m Measurement) IsUnchanged(old Measurement) bool {
	return !old.Modified.IsZero() && old.Modified.Equal(m.Modified) && old.Files == m.Files && old.Size == m.Size
}

// exFATTime matches the type and the birth time at the start of a FileSystem. exFAT shows the time of the mount there.
var exFATTime = regexp.MustCompile(`^2011bab0 \d+`)

// HasFileSystemOf reports whether two measurements were made on the same file system.
func (m Measurement) HasFileSystemOf(other Measurement) bool {
	return exFATTime.ReplaceAllString(m.FileSystem, "exfat") == exFATTime.ReplaceAllString(other.FileSystem, "exfat")
}

// MaxNASFiles limits the measuring, because the snapshots of a share may have its files hundreds of times.
const MaxNASFiles = 1000

// Amount is a number of files, without directories, and the sum of their sizes in bytes.
type Amount struct {
	Files int64 `json:"files"`
	Size  int64 `json:"size"`
}

// Owner is the owner and the mode of a directory.
type Owner struct {
	UID  uint32 `json:"uid"`
	GID  uint32 `json:"gid"`
	Mode uint32 `json:"mode"`
}

// HasFiles reports whether a restore writes files into the mount.
func (p Part) HasFiles() bool { return p.Snapshot != "" && p.Dumped != WholeMount }

// Paths returns where its files are in Snapshot.
func (p Part) Paths() []string {
	if p.Paused == "" || p.ChangesSnapshot != "" {
		return []string{p.Path}
	}
	return []string{p.Path, p.Paused}
}

// ChangesPaths returns where its files may be in ChangesSnapshot, in the order in which a restore adds them.
func (p Part) ChangesPaths() []string {
	return slices.DeleteFunc([]string{p.Path, p.Paused}, func(name string) bool { return name == "" })
}

// ReadKept returns the paths in Kept that belong to the part, or nil if it has no such list.
func (p Part) ReadKept(ctx context.Context, r *restic.Repository) (map[string]bool, error) {
	if p.Kept == "" {
		return nil, nil
	}
	var list strings.Builder
	if err := r.Read(ctx, p.ChangesSnapshot, p.Kept, &list); err != nil {
		return nil, err
	}
	kept := map[string]bool{}
	for name := range strings.SplitSeq(list.String(), "\x00") {
		if IsWithin(name, p.Path) {
			kept[name] = true
		}
	}
	return kept, nil
}

// IsLoadedInto reports whether the load of a dump may write to d. That applies to each part, unless
// some are known to be replaced by the dump.
func IsLoadedInto(method workload.Method, parts []Part, d workload.Data) bool {
	replaced := slices.DeleteFunc(slices.Clone(parts), func(p Part) bool { return p.Dumped == "" && p.Snapshot != "" })
	return method == workload.Dump && (len(replaced) == 0 || slices.ContainsFunc(replaced, func(p Part) bool { return p.Data == d }))
}
