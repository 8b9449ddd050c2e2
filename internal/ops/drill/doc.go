// Package drill rehearses a recovery: it recovers a snapshot into a temporary dockerd ([Run]), with
// the code that recovers a lost swarm, and reports how long that took and whether all objects were
// restored ([Report]).
//
// dockerd runs in an isolated sandbox: a process of this program ([Inside]) with its own process,
// mount, network and UTS namespaces. Its network has only a loopback interface, so it cannot reach
// anything, and nothing can reach it, although it has the address of the snapshot's manager. Its files
// are in memory, in a mount that no other process sees. If that process or the drill exits, the kernel
// kills all other processes in the sandbox and frees the memory. So even a kill leaves no secret
// behind.
//
// No task starts: in the recovered copy the node is drained and has no tasks, dockerd has no images,
// and the programs that start containers are masked by a file that cannot be executed.
package drill
