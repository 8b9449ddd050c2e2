package config

import (
	"cmp"
	"fmt"
	"path/filepath"
	"time"
)

// Volumes configures the backups of local volumes and bind mounts. The swarm's policy and the
// labels of the services request them.
type Volumes struct {
	// BindPaths are the directories of this host below which bind mounts may be backed up and
	// restored. If it is empty and task_binds is off, only named volumes are backed up.
	BindPaths []string `yaml:"bind_paths" example:"[/srv]"`
	// TaskBinds also allows the paths that containers on this host mount, so that a new
	// service needs no entry in bind_paths. It never allows system paths or shares that the policy omits.
	TaskBinds bool `yaml:"task_binds" example:"true"`
	// Restic is the path of the restic program; default: restic in PATH.
	Restic string `yaml:"restic" example:"/usr/local/bin/restic"`
	// Retention sets how many backups `volume backup` keeps for each service and node;
	// default: the retention of snapshots.
	Retention Retention `yaml:"retention"`
	// ExpireRemoved is how long the backups of a removed service stay; default: until
	// `volume remove`.
	ExpireRemoved Duration `yaml:"expire_removed" example:"90d"`
	// ReadPeriod is the time in which this node reads all its stored data once, to find
	// damage; default: 30 days. A provider may charge for these downloads.
	ReadPeriod Duration `yaml:"read_period" example:"180d"`
}

// ReadEvery returns ReadPeriod or its default.
func (v Volumes) ReadEvery() time.Duration {
	return cmp.Or(time.Duration(v.ReadPeriod), 30*24*time.Hour)
}

func (v Volumes) check(addProblem func(field, text string)) {
	for i, dir := range v.BindPaths {
		if !filepath.IsAbs(dir) {
			addProblem(fmt.Sprintf("volumes.bind_paths[%d]", i), fmt.Sprintf("%q is not an absolute path", dir))
		}
	}
	if v.ReadEvery() < time.Hour {
		addProblem("volumes.read_period", "it must be at least 1h")
	}
	if v.ExpireRemoved < 0 {
		addProblem("volumes.expire_removed", "it must not be negative")
	}
	if v.Restic != "" && !filepath.IsAbs(v.Restic) {
		addProblem("volumes.restic", fmt.Sprintf("%q is not an absolute path", v.Restic))
	}
}
