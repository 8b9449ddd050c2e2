package config

// Kit connects the managers to a recovery kit. `swarmdr setup` and `swarmdr kit create` write it.
type Kit struct {
	// Anchor is the public key of the kit. If it is set, backups and the agent keep the signers,
	// the settings and the managers' addresses in every store, so that the kit finds them.
	Anchor string `yaml:"anchor" example:"swarmdr-kit+1d8a3c2f+AaVdJ5FqfVmRR3vNjCwXZsTUZ7qvhCqgV0vJbZkM5m5A"`
	// StoreUnlockKey also keeps each unlock key there, encrypted to the recipients. The kit alone
	// then recovers the swarm. Otherwise a recovery needs the unlock key as a second secret.
	StoreUnlockKey bool `yaml:"store_unlock_key" example:"true"`
	// Stores are digests of the stores and access keys in the kit. The agent warns if none of
	// them matches a configured store any more.
	Stores []string `yaml:"stores" example:"[5f0c2a9be1d4]"`
}
