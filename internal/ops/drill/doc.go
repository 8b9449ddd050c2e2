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
// No task of the snapshot starts, because the node is drained in the recovered copy. Without [ServiceOptions], the
// programs that start containers are also masked by a file that cannot be executed. With them, the drill then replaces
// all services by confined copies of those that it tests.
package drill
