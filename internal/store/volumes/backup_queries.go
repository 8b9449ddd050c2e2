package volumes

import (
	"cmp"
	"crypto/rand"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

// NewestFirst returns the backups in that order, and the undamaged copy of each before the others.
func NewestFirst(all []*Backup) []*Backup {
	return slices.SortedStableFunc(slices.Values(all), func(a, b *Backup) int {
		return cmp.Or(b.Started.Compare(a.Started), undamagedFirst(a, b))
	})
}

func undamagedFirst(a, b *Backup) int {
	switch {
	case a.Damaged == b.Damaged:
		return 0
	case a.Damaged:
		return 1
	}
	return -1
}

// NewRestoreID returns an ID for a restore of b. The node reports it with later backups, which are
// then compared with b.
func NewRestoreID(b *Backup) string { return rand.Text() + "@" + b.Name() }

// RestoredBackup returns the name of the backup in an ID from NewRestoreID. Released records have this format.
func RestoredBackup(restoreID string) (name string) {
	_, name, _ = strings.Cut(restoreID, "@")
	return name
}

// HasBuiltInDump reports whether swarmdr has chosen a logical dump by itself.
func (b *Backup) HasBuiltInDump() bool { return b.BuiltInDump != "" && b.Dump != "" }

// Usage returns the part of d with its period of use. Earlier versions backed up only data in use.
func (b *Backup) Usage(d workload.Data) (p Part, found bool) {
	if p, found = b.Part(d); found && !p.Idle {
		p.UsedUntil = b.Started
	}
	return p, found
}

// LastUse returns the start of the last backup at which a task used some of the data on the node of b. It is zero if
// none is known to have used it.
func (b *Backup) LastUse() (last time.Time) {
	if len(b.Parts) == 0 {
		return b.Started
	}
	for _, p := range b.Parts {
		if p, _ = b.Usage(p.Data); p.UsedUntil.After(last) {
			last = p.UsedUntil
		}
	}
	return last
}

// WasUsed is false if the node only had files under the names of the service's data.
func (b *Backup) WasUsed() bool { return !b.LastUse().IsZero() }

// HasWhole reports whether a part of the backup has a usable copy of d, which may be a path inside it.
func (b *Backup) HasWhole(p Part, d workload.Data) bool {
	isOmitted := slices.ContainsFunc(b.Omitted, func(o Omission) bool { return o.Data == p.Data })
	isUnsafe := p.LiveDatabase && len(b.Unsafe) > 0
	switch {
	case isOmitted, isUnsafe:
		return false
	case p.Data == d:
		return true
	case p.Kind != workload.Bind, d.Kind != workload.Bind, !p.HasFiles():
		return false
	}
	inner := path.Clean(d.Source)
	outer := path.Clean(p.Source)
	return IsWithin(inner, outer) && !workload.MatchesFile(b.ExcludedFiles, strings.TrimPrefix(inner[len(outer):], "/"))
}

// IsWithin reports whether a clean path is dir, or is below it.
func IsWithin(name, dir string) bool {
	return dir != "" && strings.HasPrefix(name+"/", strings.TrimSuffix(dir, "/")+"/")
}

// NodeOf returns the node ID in the name of a backup.
func NodeOf(name string) string { return path.Base(path.Dir(name)) }
