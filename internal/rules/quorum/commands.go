package quorum

import "github.com/swarmdr/swarmdr/internal/sys/remedy"

// The commands that several remedies have.
var (
	setup      = remedy.Cmd("swarmdr setup")
	setupKit   = remedy.Cmd("swarmdr setup --kit FILE")
	hotBackup  = remedy.Cmd("swarmdr backup --mode hot")
	plan       = remedy.Cmd("swarmdr recover plan")
	safeToStop = remedy.Cmd("swarmdr quorum --safe-to-stop")
	restart    = remedy.Cmd("systemctl restart swarmdr")
)
