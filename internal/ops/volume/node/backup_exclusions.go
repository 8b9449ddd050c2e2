package node

import (
	"path/filepath"
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/restic"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/datadir"
	"github.com/swarmdr/swarmdr/internal/sys/mounts"
)

// JournalSuffixes lead from the path of a database to its files.
var JournalSuffixes = []string{"", "-wal", "-journal"}

// maxShielded keeps restic's command line short. With more databases to shield, a root is copied without exclusions.
const maxShielded = 2000

// prepareRoots finds the databases of each root, and the patterns that apply to it. The node searches by itself,
// because JSON cannot name every file, and a volume may have any number of databases.
func (b *backup) prepareRoots() {
	for _, root := range outermost(b.sources) {
		root.databases = map[string]bool{}
		root.patterns = slices.DeleteFunc(slices.Clone(b.ExcludeFiles), func(pattern string) bool { return b.hidesMount(root, pattern) })
		for _, s := range b.sources {
			if root.contains(s.path) && (len(root.patterns) > 0 || b.Method != workload.Live) {
				root.addDatabases(s)
			}
		}
		if len(root.shielded) > maxShielded {
			root.patterns, root.shielded = nil, nil
			b.step("copying all of %s, because its databases are too many to keep the exclusions out of them", root.Data)
		}
		b.sources[slices.IndexFunc(b.sources, func(s source) bool { return s.path == root.path })] = root
	}
}

func isLocalTree(path string) bool {
	table := mounts.Read()
	return !slices.ContainsFunc(append(table.Below(path), table.Of(path)), func(m mounts.Mount) bool { return !mounts.IsLocal(m.Kind) })
}

func (b *backup) hidesMount(root source, pattern string) bool {
	return slices.ContainsFunc(b.sources, func(s source) bool {
		return len(s.path) > len(root.path) && volumes.IsWithin(s.path, root.path) && workload.MatchesFile([]string{pattern}, s.path[len(root.path)+1:])
	})
}

// addDatabases records the databases in inner, except any that is excluded as a whole.
func (s *source) addDatabases(inner source) {
	found := Found{Path: inner.path}
	found.search(inner.own, nil)
	for _, d := range found.Databases {
		path := filepath.Join(inner.path, d.Path)
		if s.matches(path) {
			continue
		}
		for _, suffix := range JournalSuffixes {
			s.databases[path+suffix] = true
			if len(s.patterns) > 0 && (s.matches(path+suffix) || (suffix == "" && isDir(path))) {
				s.shielded = append(s.shielded, path+suffix)
			}
		}
	}
}

func (s source) matches(path string) bool {
	return len(s.patterns) > 0 && path != s.path && workload.MatchesFile(s.patterns, path[len(s.path)+1:])
}

func (s source) isInDatabase(path string) bool {
	for ; len(path) >= len(s.path) && len(s.databases) > 0 && path != "/"; path = filepath.Dir(path) {
		if s.databases[path] {
			return true
		}
	}
	return false
}

// list returns the entries of a root that files selects.
func (s source) list() (listing, error) { return list(s.path, s.excludes) }

func (s source) excludes(path string) bool {
	return slices.Contains(s.own, path) || s.withholds(path) || datadir.IsDeletedOnNFS(path) || (s.matches(path) && !s.isInDatabase(path))
}

func (s source) withholds(path string) bool {
	return slices.ContainsFunc(s.withheld, func(pattern string) bool {
		matches, _ := filepath.Match(pattern, path) // the patterns are valid
		return matches
	})
}

// files returns what restic reads for a root. Of its patterns, the last match counts.
func (s source) files() restic.Files {
	files := restic.Files{Paths: []string{s.path}}
	for _, pattern := range s.patterns {
		if !filepath.IsAbs(pattern) {
			pattern = "/**/" + pattern
		}
		files.Exclude = append(files.Exclude, restic.Literal(s.path)+strings.TrimSuffix(pattern, "/"))
	}
	for _, path := range s.shielded {
		files.Exclude = append(files.Exclude, "!"+restic.Literal(path))
	}
	for _, path := range s.own {
		files.Exclude = append(files.Exclude, restic.Literal(path))
	}
	files.Exclude = append(files.Exclude, s.withheld...)
	if !s.isFreeOfNFS { // this pattern makes restic up to 80 % slower
		files.Exclude = append(files.Exclude, datadir.DeletedOnNFS)
	}
	return files
}
