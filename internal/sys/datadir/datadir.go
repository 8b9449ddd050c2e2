// Package datadir decides whether a directory has the data of a service.
package datadir

import (
	"io/fs"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/sys/mounts"
)

// StagingName is the directory inside a mount into which a restore downloads.
const StagingName = ".swarmdr-restore"

// LostAndFound is the directory that a new file system has.
const LostAndFound = "lost+found"

// DeletedOnNFS is the pattern of the names under which Linux keeps a deleted file on NFS while it is open.
// Such a file cannot be renamed on that client, and stays if the client dies.
var DeletedOnNFS = ".nfs" + strings.Repeat("[0-9a-f]", 24)

// IsDeletedOnNFS reports whether the last element of a path matches DeletedOnNFS.
func IsDeletedOnNFS(path string) bool {
	if !strings.Contains(path, ".nfs") { // Match would parse the whole pattern for each file
		return false
	}
	matches, _ := filepath.Match(DeletedOnNFS, filepath.Base(path)) // the pattern is valid
	return matches
}

// IsData is false for the directory entries that a new file system, an interrupted restore or an NFS client leaves.
func IsData(name string) bool {
	return name != StagingName && name != LostAndFound && !IsDeletedOnNFS(name)
}

// Exists reports whether a path is a file, or has one below it. Directories alone are no data, because
// provisioning and Docker create them for their mounts. Nor are the paths in except, which must have no
// symbolic links. It returns fs.ErrNotExist for a missing path.
func Exists(path string, except ...string) (found bool, err error) {
	if path, err = filepath.EvalSymlinks(path); err != nil {
		return false, err
	}
	err = filepath.WalkDir(path, func(name string, e fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case slices.Contains(except, name) && e.IsDir():
			return fs.SkipDir
		case slices.Contains(except, name), !e.IsDir() && IsDeletedOnNFS(name):
		case !e.IsDir():
			found = true
			return fs.SkipAll
		case name != path && !IsData(e.Name()):
			return fs.SkipDir
		}
		return nil
	})
	return found, err
}

// ExistsBesideNAS is Exists for a path that may be the top of a share. It ignores the directories of a NAS there.
func ExistsBesideNAS(path string) (bool, error) {
	path, err := filepath.EvalSymlinks(path)
	if err != nil {
		return false, err
	}
	var except []string
	for _, name := range mounts.NASDirectories {
		except = append(except, filepath.Join(path, name))
	}
	return Exists(path, except...)
}

var globCharacter = regexp.MustCompile(`[\\*?\[]`)

// ExistsCommand is ExistsBesideNAS for a host without swarmdr. The command prints something if there is data.
// path must be absolute.
func ExistsCommand(path string) []string {
	path = filepath.Clean(path)
	command := []string{"env", "LC_ALL=C", "find", "-H", path}
	for _, name := range mounts.NASDirectories {
		command = append(command, "-path", globCharacter.ReplaceAllString(filepath.Join(path, name), `\$0`), "-prune", "-o")
	}
	return append(command,
		"-name", DeletedOnNFS, "-prune", "-o", "!", "-type", "d", "-print", "-quit",
		"-o", "(", "-name", StagingName, "-o", "-name", LostAndFound, ")", "-prune",
	)
}
