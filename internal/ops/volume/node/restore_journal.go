package node

import (
	"context"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/durable"
)

// journal maps each path to the last restore that has taken it over. From then on, the path
// contains nothing but the data of that restore, which may be incomplete. It also maps each oldKey
// to where that restore keeps the earlier data, and each complete prefetchDir to its restic snapshot.
// It has a volumeKey for each volume that a restore has created on existing data, and maps each complete
// stagingDir that is not yet in use to its stagedValue. Each sourceKey has the time of the last restore, the
// directoryID of what it has filled, and its backup.
type journal map[string]string

const journalFile = "volume-restores.json"

func (rs *restorer) oldKey(t target) string { return rs.RestoreID + " " + t.path }

func sourceKey(path string) string { return "source " + path }

func (j journal) noteSource(path, backup string) {
	j[sourceKey(path)] = time.Now().UTC().Format(time.RFC3339Nano) + " " + directoryID(path) + " " + backup
}

// directoryID is empty for a mounted file, which the restore puts into place only after its note.
func directoryID(path string) string {
	if info, err := os.Lstat(path); err != nil || !info.IsDir() {
		return ""
	}
	return birthTime(path).Format(time.RFC3339Nano)
}

// lastSource returns the newest restore of a path, or of a directory above it. Releases up to 103ffecc have noted none.
func (j journal) lastSource(path string) (backup string, at time.Time) {
	for ; path != "/"; path = filepath.Dir(path) {
		text, rest, _ := strings.Cut(j[sourceKey(path)], " ")
		name, isSameDirectory := strings.CutPrefix(rest, directoryID(path)+" ") // the operator may have moved the old one back
		if taken, _ := time.Parse(time.RFC3339Nano, text); isSameDirectory && taken.After(at) {
			backup = name
			at = taken
		}
	}
	return backup, at
}

func (w *worker) readJournal() (journal, error) {
	all := journal{}
	stored, err := durable.ReadJSON[journal](statePath(w.Host, journalFile), "restored paths")
	if stored != nil {
		maps.Copy(all, *stored)
	}
	return all, err
}

// saveJournal writes the changes that this request has made to j. Other restores may have changed other paths meanwhile.
func (rs *restorer) saveJournal(j journal) error {
	lock, err := durable.Lock(context.Background(), statePath(rs.Host, journalLock))
	if err != nil {
		return err
	}
	defer lock.Close()
	all, err := rs.readJournal()
	if err != nil {
		return err
	}
	maps.DeleteFunc(all, func(key, _ string) bool { return rs.savedJournal[key] != "" && j[key] == "" })
	for key, value := range j {
		if value != rs.savedJournal[key] {
			all[key] = value
		}
	}
	if err := durable.WriteJSON(statePath(rs.Host, journalFile), all); err != nil {
		return err
	}
	rs.savedJournal = maps.Clone(j)
	return nil
}
