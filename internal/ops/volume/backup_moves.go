package volume

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

// MovedError is ErrSuspect for a service that has left its data on another node of the swarm.
type MovedError struct {
	error
	// Remedy has sentences with commands, and no final period.
	Remedy string
}

func (e MovedError) Unwrap() error { return e.error }

// withMoveRemedy returns the failure of a job as a MovedError if it is one.
func (r *backupRun) withMoveRemedy(j *job, err error) error {
	if !errors.Is(err, ErrSuspect) {
		return err
	}
	remedy := r.inventory.CoverageOf(j.service, j.item).MoveRemedy
	if remedy == "" {
		return err
	}
	remedy = strings.ToLower(remedy[:1]) + remedy[1:]
	return MovedError{err, fmt.Sprintf("%s. Only if the data is right, run `swarmdr volume backup %s --accept`", remedy, j.Service)}
}

// acceptedMoves returns the moves that this run accepts. Their services need not request a backup.
func (r *backupRun) acceptedMoves(s workload.Service) []workload.Move {
	if !r.Accept || !r.isNamed(s) {
		return nil
	}
	return r.inventory.Model.Strays(s.Name)
}

// noteAcceptedMoves records them like restores, because the old tasks still show them.
func (r *backupRun) noteAcceptedMoves(runs *workload.Runs, jobs []*job) {
	for _, s := range r.inventory.Services {
		for _, move := range r.acceptedMoves(s.Service) {
			isStored := func(j *job) bool { return j.Service == s.Name && j.Backup != nil && j.Backup.NodeID == move.NodeID }
			if !s.Requested() || slices.ContainsFunc(jobs, isStored) {
				runs.NoteRestored(s.Name, move.NodeID, r.refreshed)
			}
		}
	}
}
