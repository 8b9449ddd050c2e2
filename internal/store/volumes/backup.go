// Package volumes is the index of the backups of volumes in a store.
//
//	volume-data/CLUSTER/HOST/KEY/…               a restic repository, written by its node
//	volume-index/CLUSTER/SERVICE/NODE/TIME.txt   one backup, signed by a manager
//
// A backup exists only if it has a record in the index. A manager writes the record after the node
// has reported success, so a restic snapshot of an interrupted dump is never a backup. The record
// names restic snapshots by their hashes, so its signature covers the data.
//
// Package inventory decides from these records what is protected.
package volumes

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"
	"time"

	"filippo.io/age/armor"
	"golang.org/x/mod/sumdb/note"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/sys/remedy"
	"github.com/swarmdr/swarmdr/internal/sys/units"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

const (
	dataPrefix   = "volume-data/"
	indexPrefix  = "volume-index/"
	recordSuffix = ".txt"
	timeLayout   = "20060102T150405.000Z"

	recordHeader = "swarmdr volume backup 1\n"
	// strictHeader hides a record from the readers of format 1, which would restore it wrongly.
	strictHeader = "swarmdr volume backup 2\n"
	// layeredHeader hides a record with a Part.ChangesSnapshot from the readers of format 2, which would restore only its live copy.
	layeredHeader = "swarmdr volume backup 3\n"
)

// BaseBackup is the method for a PostgreSQL that does not fit into the pause: a live copy of its files, with the WAL
// that repairs it. No label requests it.
const BaseBackup workload.Method = "base-backup"

// Backup is the data of one service on one node at one time.
type Backup struct {
	Cluster  string `json:"cluster"`
	Service  string `json:"service"`
	NodeID   string `json:"node_id"`
	Hostname string `json:"hostname"`
	// Lineage ends with the timeline in which the backup was made. It is empty in the records of earlier versions.
	Lineage workload.Lineage `json:"timelines,omitempty"`
	// Run is the same in the backups of data that one command has made. It is empty in the records of earlier versions.
	Run string `json:"run,omitempty"`
	// RunLog ends with that run. It is zero if the swarm could not note the run.
	RunLog workload.RunLog `json:"run_log,omitzero"`
	// Started and Finished follow the clock of the manager.
	Started  time.Time       `json:"started"`
	Finished time.Time       `json:"finished"`
	Method   workload.Method `json:"method"`
	// Repository is the path of the restic repository in the store.
	Repository string `json:"repository"`
	Contents
	// Excluded is the data that the labels leave out. Omitted is requested data that could not be backed up.
	Excluded []workload.Data `json:"excluded,omitempty"`
	Omitted  []Omission      `json:"omitted,omitempty"`
	// ExcludedFiles are the patterns of the files that are left out.
	ExcludedFiles []string `json:"excluded_files,omitempty"`
	// Image has written the data. With the method workload.Save, the dump is that image.
	Image *Image `json:"image,omitempty"`
	// ByPolicy means that the swarm's policy has requested the backup, and no label. PolicyLost means that this policy had
	// been removed, and that the backup only continued the earlier ones.
	ByPolicy   bool `json:"by_policy,omitempty"`
	PolicyLost bool `json:"policy_lost,omitempty"`
	// ShortPause is the limit of the pause if the files have decided the method. BuiltInDump names the database if its
	// built-in dump was used.
	ShortPause  time.Duration `json:"short_pause_ns,omitempty"`
	BuiltInDump string        `json:"online,omitempty"`
	// Unsafe describes the databases of which there is only a live copy.
	Unsafe []string `json:"unsafe,omitempty"`
	// Suspect explains why the data may not be what the service had before. The last good backup is
	// then the newest one of the node with the ID ComparedWith that is not suspect.
	Suspect      []string `json:"suspect,omitempty"`
	ComparedWith string   `json:"compared_with,omitempty"`
	// Shrunk has the paths in the container of the parts that Suspect names, if its only reason is that data without a
	// database has shrunk.
	Shrunk []string `json:"shrunk,omitempty"`
	// Doubts are the source of those three fields. Read them with AllDoubts.
	Doubts []Doubt `json:"doubts,omitempty"`
	// LastGood has an entry for the service's data on shares of which this backup has no good copy.
	LastGood []CopyName `json:"last_good,omitempty"`
	// Failing is set if a task had failed, and none had stayed up since.
	Failing *Failing `json:"failing,omitempty"`
	// OtherWriter describes a task on another node that could write to a database during the copy.
	OtherWriter string `json:"other_writer,omitempty"`
	// OldestDamaged names the oldest earlier backup that was damaged when this one was made.
	OldestDamaged string `json:"oldest_damaged,omitempty"`
	// Labels are the service's labels for backups, without the commands of a dump. Commands has those, encrypted
	// with the password of the repository.
	Labels   map[string]string `json:"labels,omitempty"`
	Commands string            `json:"commands,omitempty"`
	// Settings are the NodeSettings, encrypted with the password of the repository.
	Settings string `json:"settings,omitempty"`
	// Signer is the verifier of the manager that has signed the record.
	Signer string `json:"signer"`
	// Key is the password of the repository, in age's ASCII armor.
	Key string `json:"-"`
	// Store is where the record was read.
	Store snapshot.Store `json:"-"`
	// Damaged means that the repository in Store is known to be damaged, or lacks a restic snapshot of
	// the backup. EarlierDamaged means that the record OldestDamaged still exists.
	Damaged        bool `json:"-"`
	EarlierDamaged bool `json:"-"`
	// EarlierRepairable means that only the index of that earlier repository is known to be damaged.
	EarlierRepairable bool `json:"-"`

	signed []byte
}

// Contents describes the data that a node has backed up into one repository.
type Contents struct {
	// Parts are the mounts that were copied, or that the dump replaces.
	Parts []Part `json:"parts"`
	// VolumeOptions are those of the volumes that were created by hand, by name.
	VolumeOptions map[string]VolumeOptions `json:"volume_options,omitempty"`
	// Dump is the restic snapshot of the dump, if the method is workload.Dump.
	Dump string `json:"dump,omitempty"`
	// DumpComplete means that the node had evidence for the arrival of the dump's last byte.
	DumpComplete bool `json:"dump_complete,omitempty"`
	// Bytes is the size of the dump and of the files that a restore writes, and DumpBytes is the size of the dump.
	DumpBytes int64 `json:"dump_bytes,omitempty"`
	Bytes     int64 `json:"bytes"`
	// Instant means that the files are as they all were at one time, apart from the logs of a service without a database.
	// NotInstant explains why an attempt at that has left a live copy.
	Instant    bool   `json:"instant,omitempty"`
	NotInstant string `json:"not_instant,omitempty"`
	// Warnings explain why the copy may be inconsistent, and what it cannot contain.
	Warnings []string `json:"warnings,omitempty"`
}

// WholeMount is the value of Part.Dumped if the dump replaces all files of the mount.
const WholeMount = "."

// Omission is data that a backup should contain, but does not.
type Omission struct {
	workload.Data
	Reason string `json:"reason"`
	// Unavailable means that its share was blocked or not mounted, so that nothing is known about the data.
	Unavailable bool `json:"unavailable,omitempty"`
}

func (o Omission) String() string { return o.Data.String() + " is not backed up: " + o.Reason }

// Describe returns the first sentence of String, and the remedy that the released records have in the same text.
func (o Omission) Describe() (string, remedy.Remedy) {
	problem, steps := remedy.FromRecord(o.String())
	problem, detail, _ := strings.Cut(problem, ". ")
	return problem, remedy.Verbatim(detail).And(steps)
}

func (c *Contents) snapshotFields() (ids []*string) {
	if c.Dump != "" {
		ids = append(ids, &c.Dump)
	}
	for i := range c.Parts {
		if c.Dump == "" || c.Parts[i].Snapshot != "" {
			ids = append(ids, &c.Parts[i].Snapshot)
		}
		if c.Parts[i].ChangesSnapshot != "" {
			ids = append(ids, &c.Parts[i].ChangesSnapshot)
		}
	}
	return ids
}

// SnapshotIDs returns the IDs of its restic snapshots. The dump comes first.
func (c *Contents) SnapshotIDs() (ids []string) {
	for _, id := range c.snapshotFields() {
		if !slices.Contains(ids, *id) {
			ids = append(ids, *id)
		}
	}
	return ids
}

// Part returns the part with this data. b may be nil.
func (b *Backup) Part(d workload.Data) (p Part, found bool) {
	if b == nil || !b.Covers(d) {
		return Part{Data: d}, false
	}
	return b.Parts[slices.IndexFunc(b.Parts, func(p Part) bool { return p.Data == d })], true
}

// Renamed returns a copy in which the parts have other names. It leaves out those that get none. It returns b itself
// if names is nil.
func (b *Backup) Renamed(names map[workload.Data]workload.Data) *Backup {
	if names == nil {
		return b
	}
	renamed := *b
	renamed.Parts = nil
	renamed.VolumeOptions = nil // a copy must not use the disk of the original
	for _, p := range b.Parts {
		if name, isKept := names[p.Data]; isKept {
			p.Data = name
			renamed.Parts = append(renamed.Parts, p)
		}
	}
	return &renamed
}

// PathOf returns where a user looks for the files of a part: at its path in the container, or at its own name if
// that path is not known or is ambiguous.
func (b *Backup) PathOf(p Part) string {
	if p.Target == "" || slices.ContainsFunc(b.Parts, func(other Part) bool { return other.Data != p.Data && other.Target == p.Target }) {
		return path.Join("/", p.Source)
	}
	return p.Target
}

// Covers reports whether the backup can restore this data.
func (c *Contents) Covers(d workload.Data) bool {
	return slices.ContainsFunc(c.Parts, func(p Part) bool { return p.Data == d })
}

// Subject returns what the backup protects.
func (b *Backup) Subject() workload.Subject { return workload.ParseSubject(b.Service) }

// Name returns SERVICE/NODE/TIME.
func (b *Backup) Name() string {
	return b.Service + "/" + b.NodeID + "/" + b.Started.UTC().Format(timeLayout)
}

// startedOf returns the time in the name of a record's object, or zero.
func startedOf(object string) time.Time {
	started, _ := time.Parse(timeLayout, strings.TrimSuffix(path.Base(object), recordSuffix)) // the name may be anything
	return started
}

// String describes the backup, such as "the dump of volume pgdata from 2026-11-21 14:02:30 UTC (3 hours old, 1.5 GB)".
func (b *Backup) String() string {
	kind := map[workload.Method]string{workload.Live: "live copy", workload.Pause: "paused copy", workload.Dump: "dump", BaseBackup: "base backup"}[b.Method]
	if b.Instant && b.Method == workload.Live {
		kind = "instant copy"
	}
	if b.Dump != "" && slices.ContainsFunc(b.Parts, Part.HasFiles) {
		kind = "dump and the files"
	}
	if b.Method == workload.Save {
		kind = "backup"
	}
	// The age counts from the start.
	return fmt.Sprintf("the %s of %s from %s (%s old, %s)", kind, b.Mounts(), b.DescribeExactTime(), units.DescribeAge(time.Since(b.Started)), units.Size(b.Bytes))
}

// DescribeTime returns when the backup had finished. It rounds up, so that --at with the result does not choose the backup before.
func (b *Backup) DescribeTime() string { return units.Time(b.Finished.Add(time.Second - 1)) }

// DescribeExactTime is DescribeTime for a screen that may also have a command for the backup. It shows the time of that command.
func (b *Backup) DescribeExactTime() string { return describeFinish(b.Finished) }

func describeFinish(finished time.Time) string {
	return strings.NewReplacer("T", " ", "Z", " UTC").Replace(workload.FormatAt(finished))
}

// DescribeMethod returns the method, or "instant" for a live copy that is exact or was completed during a pause.
func (b *Backup) DescribeMethod() string {
	if b.Instant && b.Method == workload.Live {
		return "instant"
	}
	return string(b.Method)
}

// Cautions returns the sentences that a user must read before relying on the backup.
func (b *Backup) Cautions() (all []string) {
	if b.Dump != "" && !b.DumpComplete {
		all = append(all, "The dump may be incomplete, because an earlier version of swarmdr made it, which could lose the end of a dump.")
	}
	if b.Dump != "" && !b.DumpComplete && len(b.Parts) > 1 {
		all = append(all, "That version copied no files beside a dump, so a restore leaves empty each mount that the dump does not cover.")
	}
	if b.Damaged {
		all = append(all, "The repository in "+b.Store.URL()+" is damaged, so a restore may fail.")
	}
	if len(b.Suspect) > 0 {
		all = append(all, "The backup is suspect: "+strings.Join(b.Suspect, "; ")+".")
	}
	if b.WasFailing() {
		all = append(all, b.FailingCaution())
	}
	for _, o := range b.Omitted {
		all = append(all, "The backup is incomplete: "+o.String()+".")
	}
	if b.NotInstant != "" {
		all = append(all, "The files are not those of one instant, because "+b.NotInstant+".")
	}
	return append(all, b.Warnings...)
}

// Mounts lists the parts, or names the image.
func (b *Backup) Mounts() string {
	if b.Method == workload.Save && b.Image != nil {
		return "image " + b.Image.Name
	}
	var names []string
	for _, p := range b.Parts {
		name := p.Data.String()
		if dir := b.VolumeOptions[p.Source].Directory; dir != "" {
			name += " in " + dir
		}
		names = append(names, name)
	}
	return strings.Join(names, ", ")
}

func (b *Backup) object() string { return indexPrefix + b.Cluster + "/" + b.Name() + recordSuffix }

// EncryptKey encrypts the password of a repository for the recipients, in age's ASCII armor.
func EncryptKey(password string, to *snapshot.Recipients) (string, error) {
	var out strings.Builder
	armored := armor.NewWriter(&out)
	w, err := to.Encrypt(armored)
	if err != nil {
		return "", err
	}
	_, err = io.WriteString(w, password+"\n")
	err = errors.Join(err, w.Close(), armored.Close())
	return out.String(), err
}

func (b *Backup) decryptKey(with *snapshot.Identities) (string, error) {
	r, err := with.Decrypt(armor.NewReader(strings.NewReader(b.Key)))
	if err != nil {
		return "", err
	}
	password, err := io.ReadAll(r)
	return strings.TrimSpace(string(password)), err
}

// sign returns a signed note with the header, the JSON and the key.
func (b *Backup) sign(key string) (_ []byte, err error) {
	if b.Signer, err = snapshot.VerifierOf(key); err != nil {
		return nil, err
	}
	signer, _ := note.NewSigner(key) // VerifierOf has parsed it
	body, err := json.MarshalIndent(b, "", "  ")
	if err != nil {
		return nil, err
	}
	header := recordHeader
	if len(b.Suspect) > 0 || b.Method == workload.Save || slices.ContainsFunc(b.Parts, func(p Part) bool { return p.Paused != "" || (b.Dump != "" && p.HasFiles()) }) {
		header = strictHeader
	}
	if slices.ContainsFunc(b.Parts, func(p Part) bool { return p.ChangesSnapshot != "" }) {
		header = layeredHeader
	}
	return note.Sign(&note.Note{Text: header + string(body) + "\n" + strings.TrimSpace(b.Key) + "\n"}, signer)
}

// The reasons for ignoring a record.
var (
	errMalformed    = errors.New("it is damaged, or from a newer swarmdr")
	errBadSignature = errors.New("its signature is invalid")
	errOtherBackup  = errors.New("it describes another backup")
	errUntrusted    = errors.New("its signer is not trusted")
)

// parse verifies the signature with the key that the record names. It does not check that this key
// is trusted.
func parse(signed []byte) (*Backup, error) {
	header, rest, _ := bytes.Cut(signed, []byte("\n"))
	ok := slices.Contains([]string{recordHeader, strictHeader, layeredHeader}, string(header)+"\n")
	b := &Backup{signed: signed}
	decoder := json.NewDecoder(bytes.NewReader(rest))
	if !ok || decoder.Decode(b) != nil {
		return nil, errMalformed
	}
	verifier, err := note.NewVerifier(b.Signer)
	if err != nil {
		return nil, err
	}
	n, err := note.Open(signed, note.VerifierList(verifier))
	end := len(signed) - len(rest) + int(decoder.InputOffset())
	if err != nil || len(n.Text) < end {
		return nil, errBadSignature
	}
	b.Key = strings.TrimSpace(n.Text[end:]) + "\n"
	if writer, found := strings.CutPrefix(b.NotInstant, "no pause reaches "); found { // release 340655fe wrote only this sentence
		b.OtherWriter = cmp.Or(b.OtherWriter, writer)
	}
	return b, nil
}
