package backup_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/docker/lease"
	"github.com/swarmdr/swarmdr/internal/ops/backup"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
)

// fake is a swarm with its agents in memory. internal/dev/e2e uses real ones, but
// cannot make them fail at a chosen moment.
type fake struct {
	mu      sync.Mutex
	voters  []quorum.Voter
	object  *lease.Object
	commit  uint64
	commits map[string]uint64 // on the disks of managers that lag
	asked   []string
	held    []lease.Holder // for each request
	// backup replaces the backup of a manager, nil for a good one.
	backup map[string]func(ctx context.Context) (backup.Backup, error)
	silent string       // the manager whose agent does not answer
	view   func() error // returns nil if the managers can be counted
}

// swarm creates managers from words such as m1 m2* m3!: the star marks the
// leader, ! one that is down.
func swarm(words string) *fake {
	f := &fake{commit: 100, commits: map[string]uint64{}, backup: map[string]func(context.Context) (backup.Backup, error){}}
	for word := range strings.FieldsSeq(words) {
		v := quorum.Voter{ID: strings.TrimRight(word, "*!"), Reach: quorum.Reachable}
		v.Hostname, v.Leader = v.ID, strings.HasSuffix(word, "*")
		if strings.HasSuffix(word, "!") {
			v.Reach = quorum.Unreachable
		}
		f.voters = append(f.voters, v)
	}
	return f
}

func (f *fake) options() backup.Options {
	return backup.Options{Swarm: f, Agent: f, Mode: backup.Cold, Lease: lease.Options{Owner: "m1", Host: "m1", Purpose: "a rolling backup"}}
}

func (f *fake) roll(t *testing.T, o backup.Options) (backup.Result, error) {
	t.Helper()
	r, err := backup.Roll(t.Context(), o)
	if h := f.holder(); h.Owner == o.Lease.Owner {
		t.Errorf("the lease was kept: %v", h)
	}
	return r, err
}

func (f *fake) holder() lease.Holder {
	h, err := lease.Current(context.Background(), f)
	if err != nil {
		panic(err)
	}
	return h
}

func (f *fake) Quorum(context.Context) (quorum.View, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.view != nil {
		if err := f.view(); err != nil {
			return quorum.View{}, err
		}
	}
	return quorum.View{Voters: slices.Clone(f.voters), LeaderKnown: true}, nil
}

func (f *fake) Backup(ctx context.Context, r backup.Request, progress func(string)) (backup.Backup, error) {
	f.mu.Lock()
	f.asked = append(f.asked, r.NodeID)
	f.mu.Unlock()
	h := f.holder()
	f.held = append(f.held, h)
	if h.Nonce != r.Lease.Nonce || r.Mode == backup.Cold && h.Node != r.NodeID {
		return backup.Backup{}, fmt.Errorf("asked without the lease: %v", h)
	}
	progress("asked")
	time.Sleep(5 * time.Second)
	if do := f.backup[r.NodeID]; do != nil {
		return do(ctx)
	}
	return backup.Backup{Snapshot: "snapshot-of-" + r.NodeID, Down: 2 * time.Second}, nil
}

func (f *fake) Local(_ context.Context, id string) (health.Local, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.silent == id {
		return health.Local{}, errors.New("connection refused")
	}
	commit, lags := f.commits[id]
	if !lags {
		commit = f.commit - 1 // the index of the last write appears with the next one
	}
	return health.Local{NodeID: id, Commit: commit}, nil
}

// set changes a voter.
func (f *fake) set(id string, change func(*quorum.Voter)) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for i := range f.voters {
		if f.voters[i].ID == id {
			change(&f.voters[i])
		}
	}
}

// remove removes a voter from the swarm.
func (f *fake) remove(id string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.voters = slices.DeleteFunc(f.voters, func(v quorum.Voter) bool { return v.ID == id })
}

func (f *fake) ReadLabels(context.Context, string) (lease.Object, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.object == nil {
		return lease.Object{}, lease.ErrNotExist
	}
	return *f.object, nil
}

func (f *fake) CreateLabels(_ context.Context, name string, labels map[string]string) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.object = &lease.Object{ID: "id", Name: name, Version: f.commit, Labels: labels}
	f.commit++
	return nil
}

func (f *fake) UpdateLabels(_ context.Context, o lease.Object) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.object == nil || f.object.Version != o.Version {
		return lease.ErrConflict
	}
	f.object = &lease.Object{ID: o.ID, Name: o.Name, Version: f.commit, Labels: o.Labels}
	f.commit++
	return nil
}

func wantStates(t *testing.T, r backup.Result, want string) {
	t.Helper()
	var got []string
	for _, m := range r.Managers {
		got = append(got, m.Hostname+"="+string(m.State))
	}
	if strings.Join(got, " ") != want {
		t.Errorf("managers %v, want %s", got, want)
	}
}

func wantError(t *testing.T, got, want error) {
	t.Helper()
	if !errors.Is(got, want) {
		t.Errorf("error %v, want %v", got, want)
	}
}
