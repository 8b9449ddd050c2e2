package recover

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/words"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
	"github.com/swarmdr/swarmdr/pkg/recover/internal/nodedir"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// Position describes where the log of a manager ends. All of it is stored unencrypted: reading it
// needs no key, and it contains no secret.
type Position struct {
	Hostname  string `json:"hostname"`
	ClusterID string `json:"cluster_id"`
	NodeID    string `json:"node_id"`
	Addr      string `json:"addr"`
	// Term and Index identify the last entry. Commit is the commit index on disk. Torn means that the
	// last record is half written; that record is not counted. Damage describes where a damaged log
	// ends.
	Term   uint64 `json:"term"`
	Index  uint64 `json:"index"`
	Commit uint64 `json:"commit"`
	Torn   bool   `json:"torn,omitempty"`
	Damage string `json:"damage,omitempty"`
	// Engine is what dockerd reported, EngineError why it did not answer. Stopped means that no
	// dockerd runs.
	Engine      Status `json:"engine"`
	EngineError string `json:"engine_error,omitempty"`
	Stopped     bool   `json:"stopped,omitempty"`
	// Leads means that the manager's API lists a leader and a reachable majority. Hold is the recovery
	// that keeps dockerd stopped, or nil.
	Leads bool  `json:"leads,omitempty"`
	Hold  *Hold `json:"hold,omitempty"`
	// Addrs are the addresses of its host's interfaces, empty if they are not known.
	Addrs []netip.Addr `json:"addrs,omitempty"`
	// DataPath is the --data-path-addr that the manager joined with, the address of its overlay
	// networks if that is not Addr.
	DataPath string `json:"data_path,omitempty"`
	// Listen is the --listen-addr that the manager joined with.
	Listen string    `json:"listen,omitempty"`
	At     time.Time `json:"at"`
}

// ReadPosition reads the log in a swarm directory, even while the manager runs. The
// errors are raftlog.ErrNotSwarmDir, raftlog.ErrWorkerDir, and those of the file system.
func ReadPosition(dir string) (*Position, error) {
	log, err := openAnyLog(dir)
	if err != nil {
		return nil, err
	}
	p := &Position{
		NodeID: log.Self().NodeID, Addr: log.Self().Addr, Term: log.LastTerm(), Index: log.LastIndex(),
		Commit: log.HardState().Commit, Torn: log.Torn() != nil, At: time.Now().UTC(),
	}
	if d := log.Damage(); d != nil {
		p.Damage = d.Error()
	}
	if set, err := nodedir.ReadSettings(dir); err == nil {
		p.DataPath = set.DataPathAddr
		p.Listen = set.ListenAddr
	}
	if leaf, err := nodedir.ReadLeaf(os.DirFS(dir)); err == nil && len(leaf.Subject.Organization) > 0 {
		p.ClusterID = leaf.Subject.Organization[0]
	}
	return p, nil
}

// openAnyLog tries several times, because a running manager may be writing a record.
func openAnyLog(dir string) (log *raftlog.Log, err error) {
	for range 3 {
		if log, err = raftlog.Open(os.DirFS(dir), nil); err == nil {
			return log, nil
		}
	}
	if errors.As(err, new(*raftlog.DamageError)) {
		return raftlog.OpenDamaged(os.DirFS(dir), nil)
	}
	return nil, err
}

// Ask adds what dockerd reports about itself.
func (p *Position) Ask(ctx context.Context, d Daemon) {
	st, err := d.Status(ctx)
	p.Engine = st
	if err != nil {
		p.EngineError, p.Stopped = err.Error(), errors.Is(err, ErrStopped)
	}
	if st.Hostname != "" {
		p.Hostname = st.Hostname
	}
	p.Leads = err == nil && st.Control && hasLeader(ctx, d)
}

// HasQuorum reports whether dockerd has a leader and lists a majority as reachable. It gives a dockerd
// that has just lost its quorum the time to notice.
func HasQuorum(ctx context.Context, d Daemon) bool {
	st, err := statusOf(ctx, d)
	return err == nil && st.Control && hasLeader(ctx, d)
}

// Damage is where the readable part of a log ends. All entries before it are intact.
type Damage struct {
	File   string `json:"file"`
	Offset int64  `json:"offset"`
	What   string `json:"what"`
	// Index and Term are the highest that any record after the damage names. Lost counts
	// the entries from the last intact one to Index; there may have been more.
	Index uint64 `json:"index"`
	Term  uint64 `json:"term"`
	Lost  uint64 `json:"lost"`
}

// verifySurvivor verifies a directory, or the part of its log before the damage.
func verifySurvivor(dir string, key unlock.Key) (*snapshot.VerifiedDir, *Damage, error) {
	verified, err := snapshot.VerifyLiveDir(dir, key)
	if errors.Is(err, unlock.ErrWrongKey) {
		return nil, nil, fmt.Errorf("%s, key %s: %w", dir, key.Fingerprint(), err)
	}
	if damage := (*raftlog.DamageError)(nil); !errors.As(err, &damage) {
		return verified, nil, err
	}
	verified, again := snapshot.VerifyDamagedDir(os.DirFS(dir), key)
	if again != nil { // not even the beginning is readable
		return nil, nil, err
	}
	damage := verified.Log.Damage()
	if damage == nil { // the first attempt raced with a write
		return verified, nil, nil
	}
	b, err := verified.Log.Beyond()
	if err != nil {
		return nil, nil, err
	}
	return verified, &Damage{
		File: damage.File, Offset: damage.Offset, What: damage.What,
		Index: b.Index, Term: b.Term, Lost: b.Index - verified.Log.LastIndex(),
	}, nil
}

func (d *Damage) loss(last uint64) string {
	if d.Lost == 0 {
		return fmt.Sprintf("everything after entry %d", last)
	}
	return fmt.Sprintf("at least %s, starting at index %d", words.Count(d.Lost, "entry", "entries"), last+1)
}
