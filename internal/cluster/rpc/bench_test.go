package rpc

import "testing"

// One request on a reused connection.
func BenchmarkLocal(b *testing.B) {
	s := newSwarm(b)
	peer, client := s.agent(nil).Peer, s.client(s.identity(m2))
	for b.Loop() {
		if _, err := client.Local(b.Context(), peer); err != nil {
			b.Fatal(err)
		}
	}
}

// One request with a new handshake. It counts the work of both sides.
func BenchmarkLocalNewConnection(b *testing.B) {
	s := newSwarm(b)
	peer, client := s.agent(nil).Peer, s.client(s.identity(m2))
	for b.Loop() {
		if _, err := client.Local(b.Context(), peer); err != nil {
			b.Fatal(err)
		}
		client.Close()
	}
}
