package snapshot

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/pkg/raftlog"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// Status is the result of a check.
type Status string

// The statuses in order of severity. A warning needs no repair. Repairing loses
// no acknowledged write.
const (
	StatusOK         Status = "ok"
	StatusSkipped    Status = "skipped"
	StatusWarning    Status = "warning"
	StatusRepairable Status = "repairable"
	StatusLocked     Status = "locked"
	StatusDamaged    Status = "damaged"
)

func (s Status) severity() int {
	return slices.Index([]Status{StatusOK, StatusSkipped, StatusWarning, StatusRepairable, StatusLocked, StatusDamaged}, s)
}

// Finding is the result of one check.
type Finding struct {
	Check  string `json:"check"`
	Status Status `json:"status"`
	// Detail describes the result in one sentence, without secrets.
	Detail string `json:"detail"`
	// File is the path below the swarm directory, Offset the first damaged byte in
	// it. Both are set only for damage.
	File   string `json:"file,omitempty"`
	Offset int64  `json:"offset,omitempty"`
}

// Inspection is the result of [Inspect].
type Inspection struct {
	// Verdict is the most severe status. Warnings and skipped checks do not count:
	// the directory is still ok.
	Verdict  Status    `json:"verdict"`
	Findings []Finding `json:"findings"`
	// NodeID and Address identify the manager, if they could be read.
	NodeID  string `json:"node_id,omitempty"`
	Address string `json:"address,omitempty"`
	// First and Last are the indexes of the first and the last good entry. Commit
	// is the commit index on disk.
	First  uint64 `json:"first_index"`
	Last   uint64 `json:"last_index"`
	Commit uint64 `json:"commit_index"`
	// Recoverable counts the objects after the last good entry by kind. It is nil
	// without such a state or without a key.
	Recoverable map[string]int `json:"recoverable,omitempty"`
	// RecoverableIndex is the index of that state.
	RecoverableIndex uint64 `json:"recoverable_index,omitempty"`
}

// InspectOptions configure [Inspect].
type InspectOptions struct {
	// Key may be zero for a manager that is not locked.
	Key unlock.Key
	// NoKey skips all checks that need the keys in the node key file.
	NoKey bool
	// Now is the time for checking certificates.
	Now time.Time
}

// Inspect runs all checks on the swarm directory at the root of fsys, which must be a copy or belong
// to a stopped manager. It continues after the first fault and writes nothing. Damage and wrong keys
// are findings. The error is raftlog.ErrNotSwarmDir, raftlog.ErrWorkerDir, or a file system error.
func Inspect(fsys fs.FS, o InspectOptions) (*Inspection, error) {
	i := &inspector{fsys: fsys, o: o, report: &Inspection{Verdict: StatusOK}}
	if err := i.run(); err != nil {
		return nil, err
	}
	return i.report, nil
}

func (i *inspector) run() error {
	if err := i.openKey(); err != nil {
		return err
	}
	if err := i.readLog(); err != nil {
		return err
	}
	i.checkLog()
	i.checkState()
	i.checkCertificates()
	for _, f := range i.report.Findings {
		if f.Status.severity() > max(i.report.Verdict.severity(), StatusWarning.severity()) {
			i.report.Verdict = f.Status
		}
	}
	return nil
}

type inspector struct {
	fsys    fs.FS
	o       InspectOptions
	report  *Inspection
	nodeKey *unlock.NodeKey // nil if it cannot be decrypted
	keyErr  error
	log     *raftlog.Log // nil if its beginning is missing
	state   *raftlog.State
	read    *raftlog.Verified
	damage  *raftlog.DamageError
}

func (i *inspector) note(check string, status Status, format string, args ...any) {
	i.report.Findings = append(i.report.Findings, Finding{Check: check, Status: status, Detail: fmt.Sprintf(format, args...)})
}

func (i *inspector) damaged(check string, d *raftlog.DamageError) {
	detail := d.What
	if d.Err != nil {
		detail += ": " + d.Err.Error()
	}
	i.report.Findings = append(i.report.Findings, Finding{Check: check, Status: StatusDamaged, Detail: detail, File: d.File, Offset: d.Offset})
}

// openKey returns an error only if the file cannot be read.
func (i *inspector) openKey() error {
	if i.o.NoKey {
		return nil
	}
	i.nodeKey, i.keyErr = OpenNodeKey(i.fsys, i.o.Key)
	if isAny(i.keyErr, raftlog.ErrNotSwarmDir, unlock.ErrLocked, unlock.ErrWrongKey) || errors.As(i.keyErr, new(*unlock.FormatError)) {
		return nil
	}
	return i.keyErr
}

// readLog reads the log up to the first damage.
func (i *inspector) readLog() error {
	var dec raftlog.Decrypter
	if i.nodeKey != nil {
		dec = i.nodeKey.DEKs()
	}
	read, err := raftlog.Verify(i.fsys, dec)
	if err != nil && dec != nil && !errors.As(err, new(*raftlog.DamageError)) {
		// With a wrong key not even the membership can be read.
		i.read = &raftlog.Verified{Err: err}
		read, err = raftlog.Verify(i.fsys, nil)
	}
	if errors.As(err, &i.damage) {
		return nil
	}
	if err != nil {
		return err
	}
	if i.read != nil {
		read.Err = i.read.Err
	}
	i.read, i.log, i.state, i.damage = read, read.Log, read.State, read.Log.Damage()
	if i.state != nil && i.state.Index == 0 {
		i.state = nil // there is no entry before the damage
	}
	self := i.log.Self()
	st := i.log.HardState()
	i.report.NodeID = self.NodeID
	i.report.Address = self.Addr
	i.report.First, i.report.Last, i.report.Commit = i.log.FirstIndex(), i.log.LastIndex(), st.Commit
	if i.state != nil {
		i.report.Recoverable = i.state.Counts()
		i.report.RecoverableIndex = i.state.Index
	}
	return nil
}
