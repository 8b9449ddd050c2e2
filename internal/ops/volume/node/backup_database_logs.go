package node

import (
	"bytes"
	"encoding/binary"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/store/restic"
)

// databaseLogs match the files that grow and shrink with the load of a database, and not with its contents. A name
// counts only if its marker exists, which is relative to the file's directory. PostgreSQL has isWAL.
var databaseLogs = []struct {
	name   *regexp.Regexp
	marker string
}{
	{regexp.MustCompile(`^(.+)-(wal|shm|journal)$`), "$1"},     // SQLite
	{regexp.MustCompile(`^(.+)\.\d{6,}(\.idx)?$`), "$1.index"}, // binary and relay logs of MySQL and MariaDB
	{regexp.MustCompile(`^(ib_logfile\d+|#ib_redo\d+(_tmp)?|temp_\d+\.ibt)$`), "."},
	{regexp.MustCompile(`^(undo_?\d+|ibtmp1|aria_log\.\d+|galera\.cache|gcache\.page\.\d+|.+\.(log|err))$`), "ibdata1"},
	{regexp.MustCompile(`^WiredTiger((Log|Preplog|Tmplog)\.\d+|HS\.wt)$`), "."}, // MongoDB
	{regexp.MustCompile(`^metrics\..+$`), "../diagnostic.data"},
	{regexp.MustCompile(`^(\d{6,}\.log|MANIFEST-\d+|LOG(\.old.*)?)$`), "CURRENT"}, // LevelDB and RocksDB
	{regexp.MustCompile(`^(translog-\d+\.(tlog|ckp)|tlog\.\d{19})$`), "."},        // Elasticsearch and Solr
	{regexp.MustCompile(`^[0-9a-f]{16}-[0-9a-f]{16}\.wal$`), "../snap/db"},        // etcd, which uses BoltDB
}

func isDatabaseLog(path string) bool {
	dir, name := filepath.Split(path)
	for _, log := range databaseLogs {
		if log.name.MatchString(name) && pathExists(dir+log.name.ReplaceAllString(name, log.marker)) {
			return true
		}
	}
	return false
}

// pendingGrowth returns the bytes by which a checkpoint of a SQLite WAL would grow its database, or 0 for another file.
// A small database may have all its rows in the WAL. See "The Write-Ahead Log" in SQLite's "Database File Format".
func pendingGrowth(path string) (growth int64) {
	const headerSize, frameHeaderSize = 32, 24
	name, hasSuffix := strings.CutSuffix(path, "-wal")
	database, err := os.Lstat(name)
	if !hasSuffix || err != nil || database.Size() == 0 {
		return 0
	}
	f, err := os.OpenFile(path, safeReadFlags, 0)
	if err != nil {
		return 0
	}
	defer f.Close()
	header := make([]byte, headerSize)
	if _, err := f.ReadAt(header, 0); err != nil || !bytes.HasPrefix(header, []byte{0x37, 0x7f, 0x06}) {
		return 0
	}
	pageSize := int64(binary.BigEndian.Uint32(header[8:]))
	salt := header[16:24]
	frame := make([]byte, frameHeaderSize)
	for offset := int64(headerSize); ; offset += frameHeaderSize + pageSize {
		if _, err := f.ReadAt(frame, offset); err != nil || !bytes.Equal(frame[8:16], salt) {
			return growth
		}
		if pages := binary.BigEndian.Uint32(frame[4:]); pages > 0 { // the frame ends a transaction
			growth = int64(pages)*pageSize - database.Size()
		}
	}
}

// databaseCreated returns when the oldest file of the databases was created, or zero. It ignores directories, which
// outlive their contents.
func (s source) databaseCreated() (oldest time.Time) {
	for path := range s.databases {
		entries, _ := filepath.Glob(restic.Literal(path) + "/*") // the pattern is valid
		for _, file := range append(entries, path) {
			created := birthTime(file)
			isOlder := oldest.IsZero() || created.Before(oldest)
			if isOlder && !created.IsZero() && s.contains(file) && !isDir(file) {
				oldest = created
			}
		}
	}
	return oldest
}
