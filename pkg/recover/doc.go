// Package recover rebuilds the managers of a swarm that lost its quorum.
// Import it as recovery: recover is the name of a builtin.
//
// A recovery has four parts: evidence, plan, token, journal. [Gather] collects the evidence
// and changes nothing. [NewPlan] decides from the evidence alone, or refuses. The operator
// confirms the token of the plan. [Run] carries out that plan and records each finished step
// in a journal on disk; after an interruption, call it again and it continues.
//
// Two methods make the survivor the only voter of its swarm. Both work on a copy, keep every
// acknowledged write, and leave the unlock key, autolock, the node ID and all objects as
// they were:
//
//   - [ForceNewCluster] is Docker's own method. It refuses a locked manager (moby#36852), so
//     the copy gets a key file without the unlock key, and dockerd locks it again with
//     the same key. It always keeps the old address of the manager
//     (docker/for-linux#523).
//   - [Rebuild] writes a new raft log with the survivor as its only member. It can change
//     the address, and dockerd only has to unlock the manager.
//
// [NewUndelete] and [RunUndelete] restore deleted objects into a running swarm.
// [RedirectWorker] points a worker at managers that have moved.
//
// Files are named by phase: gather_ collects evidence, plan_ decides, and rollback_ undoes a
// recovery. [Run] has seven layers, each a type with its own files. A layer calls only those
// above it in this list, and all but the first through a named field:
//
//   - runState (state_) answers questions about the plan and its progress.
//   - swarmView (view_) reads and awaits the live swarm.
//   - directory (directory_) stops dockerd, replaces its directory, and starts it.
//   - joiner (join_) brings other hosts in.
//   - verifier (verify_) checks that the swarm works.
//   - placer (place_) restores services, workers and data.
//   - run (run_) resumes a recovery, and gives each step to its layer.
//
// Below internal/, undelete restores deleted objects, worker redirects workers to new
// addresses, and nodedir writes swarm directories.
package recover
