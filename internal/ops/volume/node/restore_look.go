package node

import (
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/store/volumes"
)

// lookTimeout limits the measuring, because a share may have millions of files.
const lookTimeout = 10 * time.Second

// measureFound sets Result.Measured for the targets whose backups have files. It leaves out those that take too long or
// cannot be read.
func (rs *restorer) measureFound(targets []target) {
	targets = slices.DeleteFunc(slices.Clone(targets), func(t target) bool { return t.Files == 0 || t.path == "" || t.resumed })
	results := make(chan []volumes.Part, len(targets))
	for _, t := range targets {
		go func() { results <- rs.measureTarget(t) }()
	}
	timeout := time.After(lookTimeout)
	for range targets {
		select {
		case found := <-results:
			rs.result.Measured = append(rs.result.Measured, found...)
		case <-timeout:
			return
		}
	}
}

func (rs *restorer) measureTarget(t target) []volumes.Part {
	if pathExists(t.stagingDir()) { // what an interrupted restore has left is not the data
		return []volumes.Part{{Data: t.Data}}
	}
	s := source{Data: t.Data, location: t.location, own: t.own, databases: map[string]bool{}}
	if t.Database != "" {
		s.addDatabases(s)
	}
	m, err := s.measure(time.Time{}, rs.ExcludeFiles)
	if err != nil {
		return nil
	}
	return []volumes.Part{{Data: t.Data, Measurement: m}}
}
