// Package swarmgen writes swarm directories for tests, with swarmkit's own logger, store, CA and key
// writer. A directory contains the files that dockerd would have written, except for worker/, which
// dockerd recreates.
//
// [Cases] lists the directories that cannot be recorded from the available Docker Engine versions.
// Each case specifies what a reader must find. [TaskUpdates] and [DockerSwarm2000] write logs of
// several hundred megabytes for benchmarks.
//
// The package is only for tests, and all its secrets are canary values. A Swarm is not safe for
// concurrent use, but different Swarms may be written concurrently.
package swarmgen
