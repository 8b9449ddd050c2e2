package volumes

import "github.com/swarmdr/swarmdr/internal/rules/workload"

// RestoreCommand is a restore that swarmdr advises.
type RestoreCommand = workload.RestoreCommand
