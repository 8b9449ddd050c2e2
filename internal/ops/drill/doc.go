// Package drill rehearses a recovery: it recovers a snapshot into a temporary
// engine ([Run]), with the code that recovers a lost swarm, and reports how long
// that took and whether all objects were restored ([Report]).
//
// The engine runs in an isolated sandbox, here called its host: a process of this program ([Inside]) with its
// own process, mount, network and UTS namespaces. Its network has only a
// loopback interface. So it cannot reach anything, and nothing can reach it,
// although it has the address of the snapshot's manager. Its files are in
// memory, in a mount that no other process sees. If that process or the drill
// ends, the kernel kills all other processes of the host and frees the memory.
// So even a kill leaves no secret behind.
//
// No task starts: in the recovered copy the node is drained and has no tasks,
// its engine has no images, and the programs that start containers are covered
// by a file that cannot be executed.
package drill
