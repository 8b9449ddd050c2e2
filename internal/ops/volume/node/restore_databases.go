package node

import (
	"context"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// IsServer reports whether a Database.Name belongs to a server, which replays its log after a restore of its files.
func IsServer(name string) bool {
	for _, m := range markers {
		if m.Name == name {
			return m.Server
		}
	}
	return false
}

const (
	standbyWarning = "Warning: PostgreSQL in %s is a standby. It may be ahead of a restored primary or lack its replication slot, " +
		"and then serves outdated or wrong rows. Rebuild it from the primary with pg_basebackup."
	archiveWarning = "Warning: PostgreSQL in %s archives its WAL, and will reuse the names of segments that the archive may have. " +
		"Point archive_command or archive_library at a new, empty archive now, and make a new base backup for that archive."
)

// warnOfPostgres reads the restored files and not the record, so that it covers the backups of all releases.
func (rs *restorer) warnOfPostgres(ctx context.Context, m Mount) error {
	if m.Database == "" {
		return nil
	}
	place, err := rs.locate(ctx, m)
	if err != nil {
		return err
	}
	found := Found{Path: place.path}
	found.search(nil, nil)
	for _, d := range found.Databases {
		if d.Name != PostgreSQL || d.Auxiliary {
			continue
		}
		s := postgresServer{dir: filepath.Join(place.path, d.Path)}
		s.root.path = place.path
		if pathExists(s.dir+"/standby.signal", s.dir+"/recovery.conf") {
			rs.result.RestoreWarnings = append(rs.result.RestoreWarnings, fmt.Sprintf(standbyWarning, m.Data))
		} else if s.archives() {
			rs.result.RestoreWarnings = append(rs.result.RestoreWarnings, fmt.Sprintf(archiveWarning, m.Data))
		}
	}
	return nil
}

// archiveMode matches a line of a configuration file, or an argument in postmaster.opts.
var archiveMode = regexp.MustCompile(`(?im)(?:^\s*|^[^#\n]* "(?:--|-c ?)?)archive[_-]mode\b[ \t=']*(\w+)`)

// archives reads the settings in the order of their precedence. If they are in another file, only the status
// files of the archiver in pg_wal show it.
func (s *postgresServer) archives() bool {
	for _, name := range []string{"postmaster.opts", "postgresql.auto.conf", "postgresql.conf"} {
		text, _ := s.read(name) // each may be missing
		if all := archiveMode.FindAllStringSubmatch(string(text), -1); all != nil {
			return !slices.Contains([]string{"off", "false", "no", "0"}, strings.ToLower(all[len(all)-1][1]))
		}
	}
	statuses, _ := readDir(s.dir+"/pg_wal/archive_status", 1) // the WAL may be in another mount
	return len(statuses) > 0
}
