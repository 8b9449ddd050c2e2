package restic

import (
	"context"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"
)

// restic restores files as one if they had several names, and the same device and inode number. Different files have those on a
// share that spans several file systems of its server. The snapshot has the right contents of each, and shows their other times.

// findFalseLinks returns the paths that restic has linked below dir although they differ. It divides them into rounds, in each
// of which only the names of one file have the same inode number.
func (r *Repository) findFalseLinks(ctx context.Context, id, dir string) (rounds [][]string, err error) {
	inodes := linkedFiles(dir)
	if len(inodes) == 0 {
		return nil, nil
	}
	entries, err := r.ListExactly(ctx, id, nil)
	entries = slices.DeleteFunc(entries, func(e Entry) bool { return inodes[e.Path] == 0 })
	files := map[uint64][]Entry{}
	for _, e := range entries {
		if inode := inodes[e.Path]; !slices.ContainsFunc(files[inode], e.isSameFile) {
			files[inode] = append(files[inode], e)
		}
	}
	for _, e := range entries {
		different := files[inodes[e.Path]]
		if len(different) == 1 {
			continue
		}
		round := slices.IndexFunc(different, e.isSameFile)
		if round == len(rounds) {
			rounds = append(rounds, nil)
		}
		rounds[round] = append(rounds[round], e.Path)
	}
	return rounds, err
}

func (e Entry) isSameFile(other Entry) bool {
	return e.Size == other.Size && e.Modified.Equal(other.Modified) && e.Changed.Equal(other.Changed)
}

// linkedFiles returns the inode numbers of the readable files below dir that have several names, by their paths in the snapshot.
func linkedFiles(dir string) map[string]uint64 {
	dir = filepath.Clean(dir)
	inodes := map[string]uint64{}
	_ = filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		var st syscall.Stat_t
		if err == nil && e.Type().IsRegular() && syscall.Lstat(path, &st) == nil && st.Nlink > 1 {
			inodes[path[len(dir):]] = st.Ino
		}
		return nil
	})
	return inodes
}

// verifyWithout repeats a restore without some files.
func (r *Repository) verifyWithout(ctx context.Context, id string, only []string, dir string, omitted []string) error {
	only = slices.Clone(only)
	if len(only) == 0 {
		only = []string{"/"}
	}
	for _, path := range omitted {
		only = append(only, "!"+path)
	}
	if err := removeContents(dir); err != nil {
		return err
	}
	return r.restorePaths(ctx, id, only, dir)
}

// restoreApart replaces the files of each round in a separate run of restic.
func (r *Repository) restoreApart(ctx context.Context, id string, rounds [][]string, dir string) error {
	for _, paths := range rounds {
		for _, path := range paths {
			if err := os.RemoveAll(filepath.Join(dir, path)); err != nil {
				return err
			}
		}
		if err := r.restorePaths(ctx, id, paths, dir); err != nil {
			return err
		}
	}
	return nil
}
