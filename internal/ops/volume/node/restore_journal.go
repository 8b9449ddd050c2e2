package node

import (
	"context"
	"maps"

	"github.com/swarmdr/swarmdr/internal/sys/durable"
)

// journal maps each path to the last restore that has taken it over. From then on, the path
// contains nothing but the data of that restore, which may be incomplete. It also maps each oldKey
// to where that restore keeps the earlier data, and each complete prefetchDir to its restic snapshot.
// It has a volumeKey for each volume that a restore has created on existing data, and maps each complete
// stagingDir that is not yet in use to its stagedValue.
type journal map[string]string

const journalFile = "volume-restores.json"

func (rs *restorer) oldKey(t target) string { return rs.RestoreID + " " + t.path }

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
