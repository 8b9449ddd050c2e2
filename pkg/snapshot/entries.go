package snapshot

import (
	"context"
	"strings"
	"time"
)

// Entry summarizes the listed objects of one snapshot name. An entry with a manifest is a snapshot. A
// manifest without an archive is a damaged snapshot; an archive without a manifest is an orphan from a
// killed backup.
type Entry struct {
	Name     Name `json:"name"`
	Manifest bool `json:"manifest"`
	Archive  bool `json:"archive"`
	// Size is the size of the archive in bytes, 0 without one.
	Size int64 `json:"size"`
	// Modified is when the last of the objects was written, by the store's clock.
	Modified time.Time `json:"modified"`
	// Protected is true if there is a keep marker, see Protect; Bad if there is a
	// bad marker, see Record.
	Protected bool `json:"protected,omitempty"`
	Bad       bool `json:"bad,omitempty"`
}

// Entries lists the objects whose names begin with prefix, oldest first for each
// manager. It makes one pass and reads no object. A prefix longer than a
// snapshot name finds nothing. If the store fails, Entries returns its error and
// no partial list.
func Entries(ctx context.Context, s Store, prefix string) ([]Entry, error) {
	if longerThanName(prefix) {
		return nil, nil
	}
	var entries []Entry
	for o, err := range listWithoutDeltas(ctx, s, prefix) {
		if err != nil {
			return nil, storeError(s, err)
		}
		name, suffix, ok := splitObject(o.Name)
		if !ok {
			continue
		}
		if n := len(entries); n == 0 || entries[n-1].Name != name {
			entries = append(entries, Entry{Name: name})
		}
		entries[len(entries)-1].add(suffix, o)
	}
	return entries, nil
}

// longerThanName reports whether prefix goes beyond a snapshot name. A listing with such a prefix
// would make one object look like the whole snapshot.
func longerThanName(prefix string) bool {
	parts := strings.SplitN(prefix, "/", 3)
	return len(parts) == 3 && len(parts[2]) > len(timeLayout)
}

func (e *Entry) add(suffix string, o Object) {
	switch suffix {
	case manifestSuffix:
		e.Manifest = true
	case archiveSuffix:
		e.Archive = true
		e.Size = o.Size
	case keepSuffix:
		e.Protected = true
	case badSuffix:
		e.Bad = true
	}
	e.Modified = later(e.Modified, o.Modified)
}

// List returns the names of all snapshots whose name begins with prefix, oldest
// first for each manager. It reads no object.
func List(ctx context.Context, s Store, prefix string) ([]Name, error) {
	entries, err := Entries(ctx, s, prefix)
	if err != nil {
		return nil, err
	}
	var names []Name
	for _, e := range entries {
		if e.Manifest {
			names = append(names, e.Name)
		}
	}
	return names, nil
}
