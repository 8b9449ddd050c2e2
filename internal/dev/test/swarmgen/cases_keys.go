package swarmgen

func keyCases() []Case {
	const keyWriter = "swarmkit ca/keyreadwriter.go; "
	return []Case{
		{"pkcs8", "node key in PKCS#8, in plaintext", keyWriter + "Docker Engine from 18.03", filled(Options{}, nothing)},
		{"pkcs8-locked", "node key in PKCS#8, encrypted with PBES2", keyWriter + "ca/pkcs8", filled(Options{Autolock: true}, nothing)},
		{"pkcs1", "node key in PKCS#1 (SEC 1), in plaintext", keyWriter + "Docker Engine before 18.03", filled(Options{PKCS1: true}, nothing)},
		{"pkcs1-locked", "node key in PKCS#1, encrypted as RFC 1423 has it", keyWriter + "Docker Engine before 18.03", filled(Options{PKCS1: true, Autolock: true}, nothing)},
		{"kek-rotated", "another unlock key than at first, with a kek-version; the DEK is the same", "swarmkit manager/deks.go, MaybeUpdateKEK",
			filled(Options{Autolock: true}, func(s *Swarm) { s.RotateKEK() })},
		{"fips", "a cluster that mandates FIPS: Fernet alone, PKCS#8, an ID that begins with FIPS.", "swarmkit node/node.go, generateFIPSClusterID; Enterprise Edition from 18.09",
			filled(Options{FIPS: true}, nothing)},
		{"fips-locked", "the same, autolocked: the headers of the node key are Fernet tokens too", "swarmkit manager/deks.go, encodePEMHeaderValue",
			filled(Options{FIPS: true, Autolock: true}, nothing)},
		{"fernet-then-secretbox", "Fernet records, then secretbox ones with the same DEK in the same segment: FIPS mode was turned off", "swarmkit manager/encryption/encryption.go, Defaults",
			filled(Options{FIPSNode: true, Autolock: true}, (*Swarm).afterFIPS)},
		{"external-ca", "the cluster has no CA key, and a signing endpoint", "swarmkit manager/manager.go, defaultClusterObject",
			filled(Options{ExternalCA: true}, nothing)},
	}
}

func (s *Swarm) afterFIPS() {
	s.Restart()
	s.Secrets("after-fips", 3)
}

func rotationCases() []Case {
	const source = "swarmkit manager/deks.go and manager/state/raft/raft.go, needsSnapshot, maybeMarkRotationFinished"
	return []Case{
		{"rotation-owed", "autolock was just turned on: raft-dek-needs-rotation, one DEK", source,
			filled(Options{}, func(s *Swarm) { s.Autolock() })},
		{"rotation-pending-unused", "raft-dek-pending is written, and no record uses it yet", source,
			filled(Options{}, func(s *Swarm) { s.Autolock(); s.BeginRotation(); s.Kill() })},
		{"rotation-both-keys", "one segment holds entries of the current and of the pending DEK", source,
			filled(Options{}, func(s *Swarm) { s.Autolock(); s.BeginRotation(); s.Secrets("pending", 4); s.Kill() })},
		{"rotation-raft-snapshot-old", "both keys: the raft snapshot has the current DEK, the entries after it the pending one", source,
			filled(Options{}, func(s *Swarm) { s.Snapshot(0); s.Autolock(); s.BeginRotation(); s.Secrets("pending", 4); s.Kill() })},
		{"rotation-unmarked", "the raft snapshot and all that follows have the pending DEK; the node key does not say so yet", source,
			filled(Options{}, func(s *Swarm) {
				s.Autolock()
				s.BeginRotation()
				s.Snapshot(0)
				s.Secrets("pending", 2)
				s.Kill()
			})},
		{"rotated", "the rotation is finished; entries before the raft snapshot in the same segment need a DEK that is gone", source,
			filled(Options{}, func(s *Swarm) { s.Rotate(); s.Secrets("rotated", 3) })},
		{"rotated-owed-again", "finished, autolock off and on again: a rotation is due", source,
			filled(Options{}, func(s *Swarm) { s.Rotate(); s.Unlock(); s.Autolock(); s.Secrets("owed", 2) })},
		{"autolock-off", "autolocked once and not any more: the node key is in plaintext and has a kek-version", source,
			filled(Options{}, func(s *Swarm) { s.Rotate(); s.Unlock() })},
	}
}
