// Package sim is a deterministic simulation of log shipping, expiry and point-in-time restore.
//
// The shippers, backups, expiry and restores are the product's. The engines are models that run
// go.etcd.io/raft and write with swarmkit's own code, because real ones cannot run in virtual
// time. The oracle (oracle_test.go) compares each restore with a record of what the swarms had
// (state_test.go), for which it uses no product code. CONTRIBUTING.md says how to run it.
package sim
