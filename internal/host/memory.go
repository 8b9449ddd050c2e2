package host

import "runtime/debug"

// SaveMemory trades speed for memory in the rest of this process. A backup, a rewind and a
// recovery call it: the objects of a swarm may take hundreds of MB on a machine that has
// other work to do.
func SaveMemory() { debug.SetGCPercent(5) }
