// Package nodedir reads and writes the files of a swarm directory, usually /var/lib/docker/swarm. It
// writes only into directories that no dockerd uses.
package nodedir

import "github.com/swarmdr/swarmdr/internal/sys/tasksdb"

// Files of a swarm directory.
const (
	// SettingsFile holds the addresses of the node, RemotesFile the managers that it knows.
	SettingsFile = "docker-state.json"
	RemotesFile  = "state.json"
	// TasksFile is dockerd's record of the tasks on its host.
	TasksFile = tasksdb.File
)
