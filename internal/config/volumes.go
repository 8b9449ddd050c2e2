package config

import (
	"fmt"
	"path/filepath"
)

// Volumes configures the backups of local volumes and bind mounts. A service requests them with
// the label swarmdr.backup.
type Volumes struct {
	// BindPaths are the directories of this host below which bind mounts may be backed up and
	// restored. If it is empty, only named volumes are backed up.
	BindPaths []string `yaml:"bind_paths" example:"[/srv]"`
	// Restic is the path of the restic program; default: restic in PATH.
	Restic string `yaml:"restic" example:"/usr/local/bin/restic"`
	// Retention sets how many backups `volume backup` keeps for each service and node;
	// default: the retention of snapshots.
	Retention Retention `yaml:"retention"`
}

func (v Volumes) check(addProblem func(field, text string)) {
	for i, dir := range v.BindPaths {
		if !filepath.IsAbs(dir) {
			addProblem(fmt.Sprintf("volumes.bind_paths[%d]", i), fmt.Sprintf("%q is not an absolute path", dir))
		}
	}
	if v.Restic != "" && !filepath.IsAbs(v.Restic) {
		addProblem("volumes.restic", fmt.Sprintf("%q is not an absolute path", v.Restic))
	}
}
