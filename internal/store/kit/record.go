package kit

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"golang.org/x/mod/sumdb/note"

	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// Kind is the type of a record.
type Kind string

// The kinds of records, and what their Subject is.
const (
	// Endorsement makes the verifier in Subject trusted.
	Endorsement Kind = "signer"
	// Revocation ends the trust in the verifier in Subject. Only the anchor can sign one.
	Revocation Kind = "revocation"
	// UnlockKey has the encrypted key with the fingerprint in Subject.
	UnlockKey Kind = "unlock-key"
	// SettingsOf has the encrypted Settings of a manager. Subject changes whenever they do.
	SettingsOf Kind = "settings"
	// Recipients has those for which the kit decrypts in Subject, one in each line.
	Recipients Kind = "recipients"
	// Drill has the report of a drill with the kit, in JSON. Subject is "ok" or "failed".
	Drill Kind = "drill"
)

// Record is a signed statement about a cluster. It must not be changed once it is signed.
type Record struct {
	Cluster string    `json:"cluster"`
	Kind    Kind      `json:"kind"`
	Time    time.Time `json:"time"`
	// Signer is the verifier of the key that has signed the record.
	Signer  string `json:"signer"`
	Subject string `json:"subject"`
	// Recipients can decrypt Data. Without any, Data is not encrypted.
	Recipients []string `json:"recipients,omitempty"`
	Data       []byte   `json:"data,omitempty"`

	signed []byte
	id     string // the digest of the signed text
}

// Settings are the data that a manager needs to resume backups. They contain secrets.
type Settings struct {
	// Hostname names the manager that stored the settings.
	Hostname string `json:"hostname"`
	// Config, Files and KeyProtected are as in document.Shared.
	Config       []byte            `json:"config"`
	Files        map[string][]byte `json:"files"`
	KeyProtected bool              `json:"key_protected,omitempty"`
	Managers     []Manager         `json:"managers"`
	// SingleManager is true if the swarm is intended to have one manager.
	SingleManager bool `json:"single_manager,omitempty"`
	// Cron is set if cron, and no agent, runs the jobs of that manager. Releases up to 8909fc07 leave it out.
	Cron *Crontab `json:"cron,omitempty"`
}

// Crontab is what a new host needs of a cron file.
type Crontab struct {
	// MailTo is empty if cron is told to send no mail.
	MailTo   string    `json:"mail_to"`
	MailFrom string    `json:"mail_from,omitempty"`
	Jobs     []CronJob `json:"jobs"`
	// Others are the whole lines that do more than a CronJob states, such as testing a condition first.
	Others []string `json:"others,omitempty"`
}

// CronJob is a line of a cron file that runs swarmdr.
type CronJob struct {
	// Times is the cron expression, in the host's time zone.
	Times string `json:"times"`
	// Command has the arguments of swarmdr, such as "backup --mode hot".
	Command string `json:"command"`
}

// Manager is a manager of the swarm. Addr is HOST:PORT.
type Manager struct {
	NodeID   string `json:"node_id"`
	Hostname string `json:"hostname"`
	Addr     string `json:"addr"`
}

// recordHeader distinguishes a record from the manifests and reports that the same keys sign.
const recordHeader = "swarmdr kit record 1\n"

// Author signs the records of one cluster. Key is a manager's signing key, or the anchor.
type Author struct {
	Cluster, Key string
	// After is a time that the records must follow, even if this host's clock is behind it.
	After time.Time
}

// Sign returns a record with data that is not encrypted.
func (a Author) Sign(kind Kind, subject string, data []byte) (*Record, error) {
	return a.sign(Record{Kind: kind, Subject: subject, Data: data})
}

func (a Author) sign(r Record) (*Record, error) {
	var err error
	if r.Signer, err = snapshot.VerifierOf(a.Key); err != nil {
		return nil, err
	}
	signer, _ := note.NewSigner(a.Key) // VerifierOf has parsed it
	r.Cluster, r.Time = a.Cluster, time.Now().UTC()
	if !r.Time.After(a.After) {
		r.Time = a.After.Add(time.Millisecond).UTC()
	}
	body, err := json.Marshal(r)
	if err != nil {
		return nil, err
	}
	signed, err := note.Sign(&note.Note{Text: recordHeader + string(body) + "\n"}, signer)
	if err != nil {
		return nil, err
	}
	return parseRecord(signed)
}

func (a Author) encrypt(kind Kind, subject string, plain []byte, to *snapshot.Recipients) (*Record, error) {
	data, err := encrypt(plain, to)
	if err != nil {
		return nil, err
	}
	return a.sign(Record{Kind: kind, Subject: subject, Recipients: to.Names(), Data: data})
}

// UnlockKey returns a record with an encrypted unlock key.
func (a Author) UnlockKey(key unlock.Key, to *snapshot.Recipients) (*Record, error) {
	return a.encrypt(UnlockKey, key.Fingerprint(), []byte(key.Reveal()+"\n"), to)
}

// Settings returns a record with encrypted settings.
func (a Author) Settings(s Settings, to *snapshot.Recipients) (*Record, error) {
	plain, err := json.Marshal(s)
	if err != nil {
		return nil, err
	}
	mac := hmac.New(sha256.New, []byte(a.Key)) // a plain digest would let anybody test a guessed password
	mac.Write(plain)
	return a.encrypt(SettingsOf, fmt.Sprintf("%.16x", mac.Sum(nil)), plain, to)
}

// IsVerifier reports whether text is the public key of a signer. It refuses line breaks, which a
// decoder of base64 skips.
func IsVerifier(text string) bool {
	return snapshot.CheckVerifiers([]string{text}) == nil && !strings.ContainsAny(text, "\r\n")
}

// Label returns NAME+HASH of a verifier.
func Label(verifier string) string {
	parts := strings.SplitN(verifier, "+", 3)
	return strings.Join(parts[:min(2, len(parts))], "+")
}

var errNotRecord = errors.New("not a record")

// parseRecord verifies the signature with the key that the record names. A Ledger decides whether that
// key is trusted.
func parseRecord(signed []byte) (*Record, error) {
	rest, ok := strings.CutPrefix(string(signed), recordHeader)
	body, _, _ := strings.Cut(rest, "\n")
	r := &Record{signed: signed}
	if !ok || json.Unmarshal([]byte(body), r) != nil {
		return nil, errNotRecord
	}
	verifier, err := note.NewVerifier(r.Signer)
	if err != nil {
		return nil, errNotRecord
	}
	n, err := note.Open(signed, note.VerifierList(verifier))
	if err != nil || n.Text != recordHeader+body+"\n" {
		return nil, errNotRecord
	}
	if (r.Kind == Endorsement || r.Kind == Revocation) && !IsVerifier(r.Subject) {
		return nil, errNotRecord
	}
	r.id = fmt.Sprintf("%x", sha256.Sum256([]byte(n.Text)))
	return r, nil
}

// OpenUnlockKey decrypts a record of the kind UnlockKey, and checks the fingerprint. Errors are
// snapshot.ErrNoIdentity and snapshot.ErrDamaged.
func (r *Record) OpenUnlockKey(with *snapshot.Identities) (unlock.Key, error) {
	plain, err := decrypt(r.Data, with)
	if err != nil {
		return unlock.Key{}, err
	}
	key, err := unlock.FindKey(plain)
	if err != nil || key.Fingerprint() != r.Subject {
		return unlock.Key{}, fmt.Errorf("%w: the record contains a different key", snapshot.ErrDamaged)
	}
	return key, nil
}

// OpenSettings decrypts a record of the kind SettingsOf. Errors are as for OpenUnlockKey.
func (r *Record) OpenSettings(with *snapshot.Identities) (*Settings, error) {
	plain, err := decrypt(r.Data, with)
	if err != nil {
		return nil, err
	}
	s := &Settings{}
	if json.Unmarshal(plain, s) != nil { // the error may quote a secret
		return nil, fmt.Errorf("%w: the record contains no settings", snapshot.ErrDamaged)
	}
	return s, nil
}
