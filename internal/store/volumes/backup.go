// Package volumes is the index of the backups of volumes in a store.
//
//	volume-data/CLUSTER/HOST/KEY/…               a restic repository, written by its node
//	volume-index/CLUSTER/SERVICE/NODE/TIME.txt   one backup, signed by a manager
//
// A backup exists only if it has a record in the index. A manager writes the record after the node
// has reported success, so a restic snapshot of an interrupted dump is never a backup. The record
// names restic snapshots by their hashes, so its signature covers the data.
package volumes

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"time"

	"filippo.io/age/armor"
	"golang.org/x/mod/sumdb/note"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/sys/units"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

const (
	dataPrefix   = "volume-data/"
	indexPrefix  = "volume-index/"
	recordSuffix = ".txt"
	recordHeader = "swarmdr volume backup 1\n"
	timeLayout   = "20060102T150405.000Z"
)

// Backup is the data of one service on one node at one time.
type Backup struct {
	Cluster  string `json:"cluster"`
	Service  string `json:"service"`
	NodeID   string `json:"node_id"`
	Hostname string `json:"hostname"`
	// Started and Finished follow the clock of the manager.
	Started  time.Time       `json:"started"`
	Finished time.Time       `json:"finished"`
	Method   workload.Method `json:"method"`
	// Repository is the path of the restic repository in the store.
	Repository string `json:"repository"`
	Contents
	// Signer is the verifier of the manager that has signed the record.
	Signer string `json:"signer"`
	// Key is the password of the repository, in age's ASCII armor.
	Key string `json:"-"`
	// Store is where the record was read.
	Store snapshot.Store `json:"-"`
}

// Contents describes the data that a node has backed up into one repository.
type Contents struct {
	// Parts are the mounts that were copied, or that the dump replaces.
	Parts []Part `json:"parts"`
	// Dump is the restic snapshot of the dump, if the method is workload.Dump.
	Dump string `json:"dump,omitempty"`
	// DumpComplete means that the node had evidence for the arrival of the dump's last byte.
	DumpComplete bool  `json:"dump_complete,omitempty"`
	Bytes        int64 `json:"bytes"`
	// Warnings explain why the copy may be inconsistent.
	Warnings []string `json:"warnings,omitempty"`
}

// Part is one volume or bind mount of a backup.
type Part struct {
	workload.Data
	// Snapshot is the part's restic snapshot, and Path is its path in that snapshot. Both are empty
	// for a dump.
	Snapshot string `json:"snapshot,omitempty"`
	Path     string `json:"path,omitempty"`
	// File is true if a single file was mounted.
	File bool `json:"file,omitempty"`
}

func (c *Contents) snapshotFields() (ids []*string) {
	if c.Dump != "" {
		return []*string{&c.Dump}
	}
	for i := range c.Parts {
		ids = append(ids, &c.Parts[i].Snapshot)
	}
	return ids
}

// SnapshotIDs returns the IDs of its restic snapshots.
func (c *Contents) SnapshotIDs() (ids []string) {
	for _, id := range c.snapshotFields() {
		ids = append(ids, *id)
	}
	return ids
}

// Covers reports whether the backup can restore this data.
func (c *Contents) Covers(d workload.Data) bool {
	return slices.ContainsFunc(c.Parts, func(p Part) bool { return p.Data == d })
}

// Name returns SERVICE/NODE/TIME.
func (b *Backup) Name() string {
	return b.Service + "/" + b.NodeID + "/" + b.Started.UTC().Format(timeLayout)
}

// String describes the backup, such as "the dump of volume pgdata from 2026-11-21 14:02:30 UTC (3 hours old, 1.5 GB)".
func (b *Backup) String() string {
	kind := map[workload.Method]string{workload.Live: "live copy", workload.Pause: "paused copy", workload.Dump: "dump"}[b.Method]
	return fmt.Sprintf("the %s of %s from %s (%s old, %s)", kind, b.Mounts(), units.Time(b.Started), units.DescribeAge(time.Since(b.Started)), units.Size(b.Bytes))
}

// Cautions returns the sentences that a user must read before relying on the backup.
func (c *Contents) Cautions() []string {
	if c.Dump == "" || c.DumpComplete {
		return c.Warnings
	}
	return append(slices.Clone(c.Warnings), "The dump may be incomplete, because an earlier version of swarmdr made it, which could lose the end of a dump.")
}

// Mounts lists the parts.
func (c *Contents) Mounts() string {
	var names []string
	for _, p := range c.Parts {
		names = append(names, p.Data.String())
	}
	return strings.Join(names, ", ")
}

func (b *Backup) object() string { return indexPrefix + b.Cluster + "/" + b.Name() + recordSuffix }

// HostPrefix returns the only part of a store that a host writes to.
func HostPrefix(cluster, hostname string) string {
	return dataPrefix + cluster + "/" + regexp.MustCompile(`^\.|[^A-Za-z0-9._-]`).ReplaceAllString(hostname, "_") + "/"
}

// RepositoryPath returns where a host keeps the repository with this password. A host that has lost
// its password begins another repository.
func RepositoryPath(cluster, hostname, password string) string {
	return fmt.Sprintf("%s%.8x", HostPrefix(cluster, hostname), sha256.Sum256([]byte(password)))
}

// IsRepositoryOf reports whether RepositoryPath can return path for this host.
func IsRepositoryOf(path, cluster, hostname string) bool {
	digest, ok := strings.CutPrefix(path, HostPrefix(cluster, hostname))
	return ok && digest != "" && strings.Trim(digest, "0123456789abcdef") == ""
}

// EncryptKey returns the value of Backup.Key.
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
	return note.Sign(&note.Note{Text: recordHeader + string(body) + "\n" + strings.TrimSpace(b.Key) + "\n"}, signer)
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
	rest, ok := bytes.CutPrefix(signed, []byte(recordHeader))
	b, decoder := &Backup{}, json.NewDecoder(bytes.NewReader(rest))
	if !ok || decoder.Decode(b) != nil {
		return nil, errMalformed
	}
	verifier, err := note.NewVerifier(b.Signer)
	if err != nil {
		return nil, err
	}
	n, err := note.Open(signed, note.VerifierList(verifier))
	end := len(recordHeader) + int(decoder.InputOffset())
	if err != nil || len(n.Text) < end {
		return nil, errBadSignature
	}
	b.Key = strings.TrimSpace(n.Text[end:]) + "\n"
	return b, nil
}
