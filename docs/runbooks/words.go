package runbooks

// Word is a placeholder in the commands of runbooks.
type Word struct {
	Name    string `json:"name"`
	Meaning string `json:"meaning"`
}

// Words returns all placeholders. README.md lists them too.
func Words() []Word {
	return []Word{
		{"LOST", "the host names of the managers that are lost, with commas: `m1,m2`"},
		{"MANAGERS", "one `--manager m1=ssh://root@10.0.0.11` for each manager that is to come back: host name, and docker host or context"},
		{"NEWADDRESSES", "one `--manager-addr m1=10.0.9.11` for each of these managers that has a new address"},
		{"SERVING", "one such flag, `--manager m2=ssh://root@10.0.0.12`, for one manager that works"},
		{"OTHERS", "one such `--manager` for each manager except the one that runs the command"},
		{"MANAGER", "the host name of the manager that this runbook is about"},
		{"WORKER", "the host name of a worker"},
		{"SERVICE", "the name of a service"},
		{"ADDRESS", "the address at which the others are to reach the manager that runs the command"},
		{"NEWADDRESS", "the IP address that the only manager is to have"},
		{"STORE", "the URL of a store with snapshots: `file:///mnt/backup` or `s3://BUCKET/PREFIX`"},
		{"SNAPSHOT", "the name of a snapshot, as `swarmdr snapshot list` prints it"},
		{"KITFILE", "the recovery kit, the file that `swarmdr setup` wrote on the first manager"},
		{"SIGNERS", "the host names of the managers whose signing keys were stolen, with spaces: `m1 m2`"},
		{"IDENTITY", "the file with the age identity that opens the snapshots"},
		{"RECIPIENT", "an age or ssh public key, whose identity is not on the managers"},
		{"KEYFILE", "a file that holds the unlock key, mode 0600"},
		{"OLDKEYFILE", "a file that holds the old unlock key, mode 0600"},
		{"SWARMDIR", "the swarm directory of the manager: `/var/lib/docker/swarm` as a rule"},
		{"OLDDIR", "the old swarm directory that a recovery has kept; `swarmdr recover status` prints it"},
		{"INDEX", "the index of an entry of the log, as `swarmdr log show` prints it"},
		{"MOMENT", "the last time at which all was well, in UTC: `2026-11-20T03:00:00Z`"},
		{"TOKEN", "what the plan prints at its end"},
	}
}
