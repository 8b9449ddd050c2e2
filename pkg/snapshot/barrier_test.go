package snapshot_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/moby/swarmkit/v2/api"
	"github.com/moby/swarmkit/v2/manager/state/store"

	"github.com/swarmdr/swarmdr/internal/dev/test/swarmgen"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

func create(s *swarmgen.Swarm, id string) {
	s.Update(func(tx store.Tx) error {
		return store.CreateConfig(tx, &api.Config{ID: id, Spec: api.ConfigSpec{Annotations: api.Annotations{Name: id}}})
	})
}

// write adds and removes a write barrier, so that a restored swarm does not contain it.
func write(s *swarmgen.Swarm, id string) {
	create(s, id)
	s.Update(func(tx store.Tx) error { return store.DeleteConfig(tx, id) })
}

// useBarrier makes the swarm acknowledge a write before the capture. The manager has only its first
// entries.
func useBarrier(r *rig, m snapshot.WriteBarrier) (copies *int) {
	copies = new(int)
	r.Mark = func(context.Context) (snapshot.WriteBarrier, error) { return m, nil }
	r.Progress = func(step string) {
		if strings.HasPrefix(step, "copy ") {
			*copies++
		}
	}
	return copies
}

func TestBackupHoldsTheMark(t *testing.T) {
	r, s := liveRig(t, swarmgen.Options{})
	s.Secrets("before", 3)
	index := s.Index()
	write(s, "mark")
	if copies := useBarrier(r, snapshot.WriteBarrier{ID: "mark", Index: index}); r.backUp(t) == nil || *copies != 1 {
		t.Errorf("%d copies", *copies)
	}
}

func TestBackupWaitsForTheMark(t *testing.T) {
	r, s := liveRig(t, swarmgen.Options{})
	s.Secrets("before", 3)
	copies := useBarrier(r, snapshot.WriteBarrier{ID: "mark", Index: s.Index()})
	create(s, "mark") // without its removal
	count := r.Progress
	r.Progress = func(step string) {
		count(step)
		if *copies == 3 && strings.HasPrefix(step, "copy ") {
			s.Secrets("late", 2)
			s.Update(func(tx store.Tx) error { return store.DeleteConfig(tx, "mark") })
		}
	}
	if m := r.backUp(t); *copies != 3 || m.Contents.Objects["secret"] != 5 {
		t.Errorf("%d copies, %v", *copies, m.Contents)
	}
}

// An entry about the object at or below the index belongs to an older barrier.
func TestBackupOfAManagerThatStaysBehind(t *testing.T) {
	r, s := liveRig(t, swarmgen.Options{})
	write(s, "mark")
	mark := snapshot.WriteBarrier{ID: "mark", Index: s.Index()}
	s.Secrets("later", 2)
	synctest.Test(t, func(t *testing.T) {
		copies := useBarrier(r, mark)
		if _, err := snapshot.Backup(t.Context(), r.BackupOptions); !errors.Is(err, snapshot.ErrBehind) || *copies < 20 {
			t.Errorf("%d copies, %v", *copies, err)
		}
	})
	r.wantNothing(t)
}

func TestBackupFailsWithTheMark(t *testing.T) {
	r, _ := liveRig(t, swarmgen.Options{})
	r.Mark = func(context.Context) (snapshot.WriteBarrier, error) { return snapshot.WriteBarrier{}, errFault }
	if _, err := snapshot.Backup(t.Context(), r.BackupOptions); !errors.Is(err, errFault) {
		t.Error(err)
	}
	r.wantNothing(t)
}

// The manifest of a hot copy records that there was no write barrier.
func TestBackupWithoutABarrier(t *testing.T) {
	r, s := liveRig(t, swarmgen.Options{})
	useBarrier(r, snapshot.WriteBarrier{})
	if !r.backUp(t).Unmarked {
		t.Error("the manifest does not record the missing write barrier")
	}
	index := s.Index()
	write(s, "mark")
	useBarrier(r, snapshot.WriteBarrier{ID: "mark", Index: index})
	if r.backUp(t).Unmarked {
		t.Error("the manifest records a missing write barrier")
	}
}
