package node

import (
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/store/volumes"
)

// lookTimeout limits the measuring, because a share may have millions of files.
const lookTimeout = 10 * time.Second

// inTime calls work for all items at once. The result is nil for each call that takes longer than lookTimeout.
func inTime[T, R any](items []T, work func(T) *R) []*R {
	results := make([]chan *R, len(items))
	for i, item := range items {
		results[i] = make(chan *R, 1)
		go func() { results[i] <- work(item) }()
	}
	expired := make(chan struct{})
	timer := time.AfterFunc(lookTimeout, func() { close(expired) })
	defer timer.Stop()

	all := make([]*R, len(items))
	for i, result := range results {
		select {
		case all[i] = <-result:
		case <-expired:
			if len(result) > 0 {
				all[i] = <-result
			}
		}
	}
	return all
}

// measureFound sets Result.Measured for the targets whose backups have files. It lacks those that take too long or cannot be read.
func (rs *restorer) measureFound(targets []target) {
	targets = slices.DeleteFunc(slices.Clone(targets), func(t target) bool { return t.Files == 0 || t.path == "" || t.resumed })
	for i, m := range inTime(targets, rs.measureTarget) {
		if m != nil {
			rs.result.Measured = append(rs.result.Measured, volumes.Part{Data: targets[i].Data, Measurement: *m})
		}
	}
}

// measureTarget returns nil if the files cannot be read.
func (w *worker) measureTarget(t target) *volumes.Measurement {
	if pathExists(t.stagingDir()) { // what an interrupted restore has left is not the data
		return &volumes.Measurement{}
	}
	s := source{Data: t.Data, location: t.location, own: t.own, databases: map[string]bool{}}
	if t.Database != "" {
		s.addDatabases(s)
	}
	m, err := s.measure(time.Time{}, w.ExcludeFiles)
	if err != nil {
		return nil
	}
	return &m
}
