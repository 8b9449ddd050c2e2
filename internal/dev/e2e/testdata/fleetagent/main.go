// Command fleetagent is the smallest agent, for a test of package fleet on real
// swarms.
//
//	fleetagent serve DIR KEYFILE DOCKERHOST ADDR
//	fleetagent ask   DIR KEYFILE DOCKERHOST NODE ADDR
//	fleetagent raw   DIR KEYFILE ADDR
//	fleetagent hold  DIR KEYFILE DOCKERHOST NODE ADDR TOKEN
//
// DIR is the swarm directory whose certificate it presents. KEYFILE contains the unlock
// key or is empty. raw sends its own request and prints the response.
package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/cluster/rpc"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

func main() {
	node := &node{dir: os.Args[2], keyFile: os.Args[3]}
	var err error
	switch os.Args[1] {
	case "serve":
		err = node.serve(os.Args[4], os.Args[5])
	case "ask":
		err = node.queryAgent(os.Args[4], os.Args[5], os.Args[6])
	case "hold":
		err = node.hold(os.Args[4], rpc.Peer{NodeID: os.Args[5], Addr: os.Args[6]}, os.Args[7])
	case "raw":
		err = node.raw(os.Args[4])
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "fleetagent:", err)
		os.Exit(1)
	}
}

type node struct {
	dir, keyFile string
	roster       rpc.Roster
	client       *engine.Client
}

func (n *node) key() (unlock.Key, error) {
	if n.keyFile == "" {
		return unlock.Key{}, nil
	}
	text, err := os.ReadFile(n.keyFile)
	if err != nil {
		return unlock.Key{}, err
	}
	return unlock.ParseKey(string(text))
}

// identity looks up the managers before any connection is made.
func (n *node) identity(host string) (*rpc.Identity, error) {
	var err error
	if n.client, err = engine.Connect(host, engine.Options{}); err != nil {
		return nil, err
	}
	if err := n.refreshManagers(); err != nil {
		return nil, err
	}
	return rpc.NewIdentity(rpc.IdentityOptions{Dir: n.dir, Key: n.key, Manager: n.roster.Has, Roots: n.roots}), nil
}

func (n *node) refreshManagers() error {
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
	defer cancel()
	source := "api"
	managers, err := n.client.Managers(ctx)
	members := rpc.MembersOf(managers)
	if err != nil {
		source = "log"
		_, members, err = n.log()
	}
	if err != nil {
		return err
	}
	n.roster.Set(rpc.PeersOf(members, ""))
	slog.Info("managers", "source", source, "count", len(members))
	return nil
}

func (n *node) log() (*raftlog.State, []rpc.Member, error) {
	file, err := os.ReadFile(filepath.Join(n.dir, "certificates/swarm-node.key"))
	if err != nil {
		return nil, nil, err
	}
	key, err := n.key()
	if err != nil {
		return nil, nil, err
	}
	opened, err := unlock.OpenNodeKey(file, key)
	if err != nil {
		return nil, nil, err
	}
	log, err := raftlog.Open(os.DirFS(n.dir), opened.DEKs())
	if err != nil {
		return nil, nil, err
	}
	st, err := log.State(raftlog.StateOptions{})
	if err != nil {
		return nil, nil, err
	}
	var members []rpc.Member
	for _, m := range st.Members {
		members = append(members, rpc.Member{NodeID: m.NodeID, Addr: m.Addr})
	}
	return st, members, nil
}

// roots returns the root certificates that are currently in the log.
func (n *node) roots() []*x509.Certificate {
	st, _, err := n.log()
	if err != nil {
		return nil
	}
	cluster, err := st.Cluster()
	if err != nil {
		return nil
	}
	file := cluster.RootCA.CACert
	if r := cluster.RootCA.RootRotation; r != nil {
		file = append(append([]byte{}, file...), r.CACert...)
	}
	roots, err := snapshot.ParseCertificates(file)
	if err != nil {
		return nil
	}
	return roots
}

func (n *node) serve(host, addr string) error {
	id, err := n.identity(host)
	if err != nil {
		return err
	}
	server, err := rpc.Listen(rpc.ServerOptions{
		Identity: id, Backend: backend{id}, Listen: addr, Log: slog.Default(),
	})
	if err != nil {
		return err
	}
	fmt.Println("ready")
	go func() {
		for range time.Tick(500 * time.Millisecond) {
			if err := n.refreshManagers(); err != nil {
				slog.Warn(err.Error())
			}
		}
	}()
	return server.Serve(context.Background())
}

func (n *node) queryAgent(host, nodeID, addr string) error {
	id, err := n.identity(host)
	if err != nil {
		return err
	}
	c := rpc.NewClient(id)
	defer c.Close()
	local, err := c.Local(context.Background(), rpc.Peer{NodeID: nodeID, Addr: addr})
	if err != nil {
		return err
	}
	return json.NewEncoder(os.Stdout).Encode(local)
}

func (n *node) hold(host string, p rpc.Peer, token string) error {
	id, err := n.identity(host)
	if err != nil {
		return err
	}
	c := rpc.NewClient(id)
	defer c.Close()
	says, err := c.Hold(context.Background(), p, rpc.HoldRequest{Token: token})
	if err != nil {
		return err
	}
	return json.NewEncoder(os.Stdout).Encode(says)
}

func (n *node) raw(addr string) error {
	key, err := n.key()
	if err != nil {
		return err
	}
	file, err := os.ReadFile(filepath.Join(n.dir, "certificates/swarm-node.key"))
	if err != nil {
		return err
	}
	opened, err := unlock.OpenNodeKey(file, key)
	if err != nil {
		return err
	}
	pem, err := os.ReadFile(filepath.Join(n.dir, "certificates/swarm-node.crt"))
	if err != nil {
		return err
	}
	chain, err := snapshot.ParseCertificates(pem)
	if err != nil {
		return err
	}
	pair := tls.Certificate{PrivateKey: opened.Signer()}
	for _, c := range chain {
		pair.Certificate = append(pair.Certificate, c.Raw)
	}
	conn, err := tls.Dial("tcp", addr, &tls.Config{
		InsecureSkipVerify: true, NextProtos: []string{"http/1.1"}, Certificates: []tls.Certificate{pair},
	})
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }()
	if _, err := io.WriteString(conn, "GET /v1/local HTTP/1.1\r\nHost: agent\r\nConnection: close\r\n\r\n"); err != nil {
		return err
	}
	_, err = io.Copy(os.Stdout, conn)
	return err
}

type backend struct{ id *rpc.Identity }

func (b backend) Local(context.Context) (health.Local, error) {
	nodeID, err := b.id.NodeID()
	return health.Local{NodeID: nodeID}, err
}

func (backend) Report(context.Context) (health.Report, error) { return health.Report{}, nil }

func (backend) Backup(context.Context, rpc.BackupRequest, func(rpc.Step)) (rpc.BackupResult, error) {
	return rpc.BackupResult{}, nil
}

func (backend) Run(context.Context, string) (health.Run, error) { return health.Run{}, nil }
