// Package sim is a deterministic simulation of log shipping, expiry and point-in-time restore.
//
// The shippers, backups, expiry and restores are production code. dockerd cannot run in virtual time,
// so a model runs go.etcd.io/raft and writes with swarmkit's own code. The oracle (oracle_test.go)
// compares each restore with the recorded states of the swarms (state_test.go), which use no
// production code. internal/dev/README.md describes how to run the simulation.
package sim
