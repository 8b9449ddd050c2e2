package volumes

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

// A backup is suspect if it has a doubt. Each doubt has a kind, and is about one volume or path, or about the whole backup.
// Decisions use only these two fields. The sentences are for people and for earlier releases, whose records have nothing
// else: AllDoubts alone parses them.
//
// Doubts apply to pieces. The local parts of a backup are one piece, because they must match each other. Each part on a
// share is a piece of its own, because it outlives the node and other services copy it too. HasGood decides for a piece.
//
// A record without a good copy of a shared piece names the record that has one. Index.Newest loads that record too, so
// the last good copy is found even among the old backups of another service.

// DoubtKind classifies a Doubt. Readers must treat an unknown kind like Unverified.
type DoubtKind string

// The kinds of doubts.
const (
	// FilesShrunk may be normal for a mount. Shrunk is about a database or a dump.
	FilesShrunk DoubtKind = "files-shrunk"
	Shrunk      DoubtKind = "shrunk"
	// Moved means that the service has left the data on another node.
	Moved DoubtKind = "moved"
	// Replaced means that the data is gone, or that other data has taken its place.
	Replaced DoubtKind = "replaced"
	// MethodChanged means that a live copy has followed a consistent one.
	MethodChanged DoubtKind = "method-changed"
	// Open means that the audit of a recovery could not verify the data. No setting ends this doubt.
	Open DoubtKind = "open"
	// Unverified stands for any other reason.
	Unverified DoubtKind = "unverified"
)

// Doubt is a reason why a backup may not have what its service had before.
type Doubt struct {
	Kind DoubtKind `json:"kind"`
	// Data is zero if the doubt is about the whole backup.
	Data workload.Data `json:"data,omitzero"`
	// Text is a clause, such as "volume uploads has shrunk from 20 files to 0".
	Text string `json:"text"`
	// Earlier is the data that the service has mounted in place of Data before, if the node still has its files.
	Earlier workload.Data `json:"earlier,omitzero"`
}

// CopyName names the backup that has a copy of some data.
type CopyName struct {
	workload.Data
	Backup string `json:"backup"`
}

// AddDoubts makes a backup suspect, unless there are no doubts. comparedWith is the ID of the node with the last good backup.
func (b *Backup) AddDoubts(comparedWith string, doubts ...Doubt) {
	if len(doubts) == 0 {
		return
	}
	b.Doubts = slices.Concat(b.Doubts, doubts)
	b.Suspect = DescribeDoubts(b.Doubts)
	b.ComparedWith = cmp.Or(b.ComparedWith, comparedWith)
	b.Shrunk = nil
	for _, doubt := range b.Doubts {
		p, found := b.Part(doubt.Data)
		if !found || doubt.Kind != FilesShrunk {
			b.Shrunk = nil
			return
		}
		b.Shrunk = append(b.Shrunk, p.Target)
	}
}

// WithDoubts returns a copy that has these doubts in place of its own.
func (b *Backup) WithDoubts(doubts []Doubt) *Backup {
	with := *b
	with.Doubts = nil
	with.Suspect = nil
	with.Shrunk = nil
	with.AddDoubts(b.ComparedWith, doubts...)
	return &with
}

// DescribeDoubts returns each text once.
func DescribeDoubts(doubts []Doubt) (texts []string) {
	for _, doubt := range doubts {
		texts = append(texts, doubt.Text)
	}
	slices.Sort(texts)
	return slices.Compact(texts)
}

// HasOnlySentences reports whether a release up to 340655fe has called the backup suspect. It may not have compared each part.
func (b *Backup) HasOnlySentences() bool { return len(b.Suspect) > 0 && len(b.Doubts) == 0 }

// AllDoubts returns the doubts of a record of any release. b may be nil.
func (b *Backup) AllDoubts() (all []Doubt) {
	if b == nil {
		return nil
	}
	if !b.HasOnlySentences() {
		return b.Doubts
	}
	for _, text := range b.Suspect { // the records of early releases have only these sentences
		doubt := Doubt{Kind: Unverified, Text: text}
		switch {
		case strings.HasPrefix(text, "the service has moved"):
			doubt.Kind = Moved
		case strings.HasPrefix(text, "the method has changed"):
			doubt.Kind = MethodChanged
		case len(b.Shrunk) > 0:
			doubt.Kind = FilesShrunk
		}
		for _, p := range b.Parts {
			if strings.HasPrefix(text, p.Data.String()+" ") && len(p.Source) > len(doubt.Data.Source) {
				doubt.Data = p.Data
			}
		}
		all = append(all, doubt)
	}
	return all
}

// DoubtsAbout returns the doubts that apply to the piece with d. b may be nil.
func (b *Backup) DoubtsAbout(d workload.Data) (all []Doubt) {
	p, _ := b.Part(d)
	for _, doubt := range b.AllDoubts() {
		other, _ := b.Part(doubt.Data)
		isAboutAll := doubt.Data == workload.Data{} || b.HasOnlySentences()
		if isAboutAll || p.IsOnePieceWith(other) {
			all = append(all, doubt)
		}
	}
	return all
}

// IsOnePieceWith reports whether two parts of a backup are judged together.
func (p Part) IsOnePieceWith(other Part) bool {
	areLocal := !p.Shared && !other.Shared
	return p.Data == other.Data || areLocal || p.IsOneDatabaseWith(other)
}

// IsOneDatabaseWith reports whether two different parts of a backup may belong to one database.
func (p Part) IsOneDatabaseWith(other Part) bool {
	haveSameKind := p.Database != "" && p.Database != SQLite && p.Database == other.Database
	areDumped := p.Dumped != "" && other.Dumped != ""
	return p.Data != other.Data && (haveSameKind || areDumped)
}

// Sparing returns the data that can be restored without any of spared, and without a part of the same database.
func (b *Backup) Sparing(all, spared []workload.Data) []workload.Data {
	return slices.DeleteFunc(slices.Clone(all), func(d workload.Data) bool {
		return slices.ContainsFunc(spared, func(other workload.Data) bool { return d == other || b.MustMatch(d, other) })
	})
}

// MustMatch reports whether two different mounts can only be restored together, because one database may span them.
func (b *Backup) MustMatch(d, other workload.Data) bool {
	isOneDump := d != other && IsLoadedInto(b.Method, b.Parts, d) && IsLoadedInto(b.Method, b.Parts, other)
	return isOneDump || b.CopyOf(d).IsOneDatabaseWith(b.CopyOf(other).Part)
}

// HasGood reports whether the backup has a copy of d that is not in doubt. Local data counts only in a backup without any
// doubt, because a restore takes it from such a backup.
func (b *Backup) HasGood(d workload.Data) bool {
	p, found := b.Part(d)
	if p.Shared {
		return len(b.DoubtsAbout(d)) == 0
	}
	return found && len(b.Suspect) == 0
}

// HasOnly reports whether the backup is suspect, and all its doubts are of one kind.
func (b *Backup) HasOnly(kind DoubtKind) bool {
	all := b.AllDoubts()
	return len(all) > 0 && !slices.ContainsFunc(all, func(doubt Doubt) bool { return doubt.Kind != kind })
}

// LacksOnlyPause reports whether a backup is suspect only because its database did not fit into the pause. Its
// data is not lost, so no message may advise a restore.
func (b *Backup) LacksOnlyPause() bool { return b.HasOnly(MethodChanged) && len(b.Omitted) > 0 }

// withLastGood adds the backups that have the last good copies of shared data.
func (x *Index) withLastGood(ctx context.Context, newest []*Backup, fits func(*Backup) bool) ([]*Backup, error) {
	all := newest
	isLoaded := map[string]bool{}
	for _, b := range newest {
		isLoaded[b.Name()] = true
	}
	for _, b := range newest {
		names, err := x.lastGoodNames(ctx, b, newest, fits)
		if err != nil {
			return all, err
		}
		for _, name := range names {
			if isLoaded[name] {
				continue
			}
			isLoaded[name] = true
			copies := x.Copies(ctx, name)
			if entries := x.entriesOf(name); len(copies) == 0 && len(entries) > 0 && entries[0].failed != nil {
				return all, entries[0].failed
			}
			if len(copies) > 0 && fits(copies[0]) {
				all = append(all, copies...)
			}
		}
	}
	return all, nil
}

// lastGoodNames returns the names in b.LastGood. For a record of an earlier release, it searches the backups of the services
// that have left the copying to another.
func (x *Index) lastGoodNames(ctx context.Context, b *Backup, newest []*Backup, fits func(*Backup) bool) (names []string, err error) {
	for _, named := range b.LastGood {
		names = append(names, named.Backup)
	}
	if !b.HasOnlySentences() {
		return names, nil
	}
	for _, p := range b.Parts {
		for _, other := range newest {
			if !p.Shared || !slices.Contains(other.Excluded, p.Data) {
				continue
			}
			found, err := x.load(ctx, other.Service, true, func(old *Backup) bool { return old.HasGood(p.Data) && fits(old) })
			if err != nil {
				return nil, err
			}
			for _, old := range found {
				names = append(names, old.Name())
			}
		}
	}
	return names, nil
}
