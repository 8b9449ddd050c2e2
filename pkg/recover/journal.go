package recover

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/sys/durable"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// Journal is the record of one recovery on disk. It is written before the first change and after each
// step, so that an interrupted run can continue. It contains no secrets.
type Journal struct {
	Plan     Plan      `json:"plan"`
	Begun    time.Time `json:"begun"`
	Done     []Done    `json:"done"`
	Prepared uint64    `json:"prepared,omitempty"` // inode of the prepared directory
	Aside    string    `json:"aside,omitempty"`    // where the old directory is
	Placed   []uint64  `json:"placed,omitempty"`   // inodes of later replacements (dropOtherVoter, forceAgain)
	Finished time.Time `json:"finished,omitzero"`
	// Checked is when only steps of the kind StepSetUp were left for the first time. See Recovered.
	Checked time.Time `json:"checked,omitzero"`
	// Rejoined means that another survivor has rejoined by itself.
	Rejoined bool `json:"rejoined,omitempty"`
	// Joining means that managers may have joined the recovered one.
	Joining bool     `json:"joining,omitempty"`
	Undo    *Undoing `json:"undo,omitempty"`
	// Certified are the old node IDs for which a host may have received a new certificate.
	// LostIDs are those that the plan kept and the run could not.
	Certified []string `json:"certified,omitempty"`
	LostIDs   []string `json:"lost_ids,omitempty"`
	// Redirected are the node IDs of the workers that have found the managers at their new addresses.
	Redirected []string `json:"redirected,omitempty"`
	// LeaderStopped means that the leader was stopped to test a failover, or is about to
	// be. Unproven is why the planned failover was not tested.
	LeaderStopped bool   `json:"leader_stopped,omitempty"`
	Unproven      string `json:"unproven,omitempty"`
	// Relabeled means that the host of the snapshot's manager has its labels and constraints again.
	Relabeled bool `json:"relabeled,omitempty"`
	// Problems are left to the operator. Run checks them again when it is repeated.
	Problems []Problem `json:"problems,omitempty"`
	// Audit is nil until the data was checked, and in the journals of releases up to 103ffecc.
	Audit *workload.Audit `json:"audit,omitempty"`
	// Args are the caller's arguments that continue the recovery. They are nil only if IsOfEarlierRelease.
	Args []string `json:"args,omitzero"`

	path  string
	isNew bool // this process has begun the recovery
	down  bool // this process has stopped dockerd
}

// Done is a finished step.
type Done struct {
	Step int       `json:"step"`
	At   time.Time `json:"at"`
}

func journalPath(stateDir string) string {
	return filepath.Join(stateDir, "recover.json")
}

// OpenJournal reads the journal of the newest recovery. It returns ErrNoJournal if there
// is none.
func OpenJournal(stateDir string) (*Journal, error) {
	path := journalPath(stateDir)
	j, err := durable.ReadJSON[Journal](path, "journal")
	if err != nil {
		return nil, err
	}
	if j == nil {
		return nil, ErrNoJournal
	}
	j.path = path
	return j, nil
}

// newJournal begins a new journal. The old one is replaced if its recovery changed
// nothing, and otherwise renamed.
func newJournal(o RunOptions, p *Plan) (*Journal, error) {
	stateDir := o.StateDir
	if err := durable.MkdirAll(stateDir); err != nil {
		return nil, fmt.Errorf("create journal: %w", err)
	}
	j := &Journal{Plan: *p, Begun: o.Begun.UTC(), Args: []string{}, path: journalPath(stateDir), isNew: true}
	if o.Args != nil {
		args, err := o.Args(nil)
		if err != nil {
			return nil, err
		}
		j.Args = append(j.Args, args...)
	}
	old, err := OpenJournal(stateDir)
	if errors.Is(err, ErrNoJournal) || (err == nil && old.changedNothing()) {
		return j, j.save()
	}
	if err != nil {
		return nil, err
	}
	name := fmt.Sprintf("%s.%s", old.path, old.Begun.UTC().Format("20060102T150405.000Z"))
	if err := durable.Rename(old.path, name); err != nil {
		return nil, err
	}
	if err := j.save(); err != nil {
		return nil, errors.Join(err, durable.Rename(name, old.path))
	}
	return j, nil
}

func (j *Journal) save() error {
	data, err := json.MarshalIndent(j, "", "  ")
	if err != nil {
		return fmt.Errorf("encode journal: %w", err)
	}
	return durable.WriteFile(j.path, data, 0o600)
}

// IsOfEarlierRelease reports whether a release up to 71f07f49 began the recovery. Its plan may lack the steps that
// replace workers and restore data.
func (j *Journal) IsOfEarlierRelease() bool { return j.Args == nil }

// IsDone reports whether step i of the plan is finished.
func (j *Journal) IsDone(i int) bool {
	return slices.ContainsFunc(j.Done, func(d Done) bool { return d.Step == i })
}

// Recovered returns when the managers were recovered and the services were first checked, or the zero time.
// Hosts may still have to be set up, and failed restores to be repeated.
func (j *Journal) Recovered() time.Time { return cmp.Or(j.Checked, j.Finished) }

// isNext reports whether all steps before this one are done.
func (j *Journal) isNext(s Step) bool {
	i := slices.Index(j.Plan.Steps, s)
	for before := range max(i, 0) {
		if !j.IsDone(before) {
			return false
		}
	}
	return true
}

// noteJoining records, before the step runs, that a rollback may be impossible from now on.
func (j *Journal) noteJoining(s Step) error {
	if j.Joining || !s.joins() {
		return nil
	}
	j.Joining = true
	return j.save()
}

func (j *Journal) markDone(i int) error {
	j.Done = append(j.Done, Done{i, time.Now().UTC()})
	if j.Checked.IsZero() && (i+1 == len(j.Plan.Steps) || j.Plan.Steps[i+1].Kind == StepSetUp) {
		j.Checked = time.Now().UTC()
	}
	if len(j.Done) == len(j.Plan.Steps) {
		j.Finished = time.Now().UTC()
	}
	return j.save()
}

// swapped reports whether the prepared directory is in place, or the plan needs none.
func (j *Journal) swapped() (bool, error) {
	if j.Plan.serves() || j.isDone(StepSwap) {
		return true, nil
	}
	if j.Prepared == 0 {
		return false, nil
	}
	return j.inPlace()
}

// inPlace reports whether a directory of this recovery is in place. It recognizes the
// directory by its inode.
func (j *Journal) inPlace() (bool, error) {
	ino, err := inode(j.Plan.Evidence.Dir)
	return ino != 0 && (ino == j.Prepared || slices.Contains(j.Placed, ino)), err
}

// finishSwap gives the old directory its final name if the run was killed during the
// swap. It reports whether a directory of this recovery is in place.
func (j *Journal) finishSwap() (swapped bool, err error) {
	swapped, err = j.inPlace()
	if err != nil || !swapped || pathExists(j.Aside) || !pathExists(j.newDir()) {
		return swapped, err
	}
	return true, durable.Rename(j.newDir(), j.Aside)
}

func (j *Journal) newDir() string {
	return fmt.Sprintf("%s.swarmdr-new-%s", j.Plan.Evidence.Dir, j.Plan.Token)
}

func (j *Journal) fetchedDir() string {
	return fmt.Sprintf("%s.swarmdr-snapshot-%s", j.Plan.Evidence.Dir, j.Plan.Token)
}

func (j *Journal) removePrepared() error {
	return errors.Join(durable.Remove(j.newDir()), durable.Remove(j.fetchedDir()), durable.RemovePartial(j.fetchedDir()))
}

// unprepare removes the prepared files. It also clears the inode, because a later directory may get
// the same one.
func (j *Journal) unprepare() error {
	if err := j.removePrepared(); err != nil {
		return err
	}
	j.Prepared = 0
	return j.save()
}

// changedNothing reports whether the recovery was interrupted before it changed anything.
func (j *Journal) changedNothing() bool {
	swapped, err := j.swapped()
	return err == nil && !swapped && j.Undo == nil && j.Finished.IsZero()
}

// remove removes the journal and everything that was prepared. For a force-new-cluster that includes
// an unencrypted node key.
func (j *Journal) remove() error {
	if err := j.removePrepared(); err != nil {
		return err
	}
	return durable.Remove(j.path)
}

// hasUnexpectedVoters reports whether the log in place has voters that the recovery does not know,
// because somebody joined them manually. An unreadable log counts as having none.
func (j *Journal) hasUnexpectedVoters(key unlock.Key) bool {
	verified, err := snapshot.VerifyLiveDir(j.Plan.Evidence.Dir, key)
	return err == nil && j.Plan.hasUnexpectedVoters(verified)
}

// hasUnexpectedVoters recognizes a manager that rejoined under its old node ID by its new raft ID.
func (p *Plan) hasUnexpectedVoters(dir *snapshot.VerifiedDir) bool {
	return slices.ContainsFunc(dir.State.Members, func(m raftlog.Member) bool {
		id := p.identity(m.NodeID)
		return !p.Evidence.wasVoter(m.NodeID) || (id.Keeps && id.RaftID != m.RaftID)
	})
}
