package rpc

import (
	"context"
	"crypto/tls"
	"time"
)

// proofTimeout is short, because the node is usually down.
const proofTimeout = 1500 * time.Millisecond

// Runs reports whether the agent of a manager or a worker proves that node's identity at its address. It sends no request.
func Runs(ctx context.Context, id *Identity, p Peer) bool {
	if p.NodeID == "" || p.Addr == "" {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, proofTimeout)
	defer cancel()

	conf := id.clientConfig(p.NodeID)
	conf.ServerName = standingName // any node answers to it, whoever asks
	conf.VerifyConnection = func(s tls.ConnectionState) error { return id.verifyNode(s.PeerCertificates, p.NodeID) }
	conn, err := (&tls.Dialer{Config: conf}).DialContext(ctx, "tcp", p.Addr)
	if err != nil {
		return false
	}
	_ = conn.Close() // the handshake was the proof
	return true
}
