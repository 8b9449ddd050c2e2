package swarmgen

import (
	"encoding/json"
	"net"
	"os"
	"path/filepath"

	"github.com/moby/swarmkit/v2/api"
	"github.com/moby/swarmkit/v2/ca"
	"github.com/moby/swarmkit/v2/ca/keyutils"
	"github.com/moby/swarmkit/v2/identity"
	"github.com/moby/swarmkit/v2/manager"
	"github.com/moby/swarmkit/v2/manager/encryption"
)

// identityOf holds a manager's keys, certificates and ids.
type identityOf struct {
	cluster string
	self    api.RaftMember
	root    ca.RootCA
	paths   *ca.SecurityConfigPaths
	krw     *ca.KeyReadWriter
	deks    *manager.RaftDEKManager
	kek     []byte // nil: not autolocked
}

func newIdentity(t TB, dir string, o Options) *identityOf {
	t.Helper()
	id := &identityOf{
		cluster: identity.NewID(),
		self:    api.RaftMember{RaftID: raftID(), NodeID: identity.NewID(), Addr: o.Addr},
		paths:   ca.NewConfigPaths(filepath.Join(dir, "certificates")),
	}
	if o.FIPS {
		id.cluster = "FIPS." + id.cluster // swarmkit node/node.go, generateFIPSClusterID
	}
	if o.Autolock {
		id.kek = encryption.GenerateSecretKey()
	}
	id.writeCertificates(t, o)
	id.writeStates(t, dir, o)
	return id
}

// raftID never returns 0, which means "no member" in raft.
func raftID() uint64 {
	key := encryption.GenerateSecretKey()
	return uint64(key[0])<<40 | uint64(key[1])<<32 | uint64(key[2])<<24 | uint64(key[3])<<16 | uint64(key[4])<<8 | 1
}

func (id *identityOf) writeCertificates(t TB, o Options) {
	t.Helper()
	var err error
	id.root, err = ca.CreateRootCA("swarm-ca")
	must(t, err)
	must(t, ca.SaveRootCA(id.root, id.paths.RootCA))
	id.krw = ca.NewKeyReadWriter(id.paths.Node, id.kek, manager.RaftDEKData{FIPS: o.fernet()})
	if o.fernet() {
		id.krw.SetKeyFormatter(keyutils.FIPS)
	}
	_, _, err = id.root.IssueAndSaveNewCertificates(id.krw, id.self.NodeID, ca.ManagerRole, id.cluster)
	must(t, err)
	if o.PKCS1 || o.Layout != Encrypted {
		must(t, id.krw.DowngradeKey())
	}
	must(t, id.writeDEK(o))
}

// writeDEK adds the headers that swarmkit introduced with encryption. In 1.12 the CA key was stored
// beside its certificate, and the node key had no headers.
func (id *identityOf) writeDEK(o Options) error {
	if o.Layout != Encrypted {
		return id.writeLegacyKeys()
	}
	var err error
	id.deks, err = manager.NewRaftDEKManager(id.krw, o.fernet())
	return err
}

func (id *identityOf) dek() []byte {
	if id.deks == nil {
		return nil
	}
	return id.dekData().CurrentDEK
}

func (id *identityOf) dekData() manager.RaftDEKData {
	headers, _ := id.krw.GetCurrentState()
	data, _ := headers.(manager.RaftDEKData)
	return data
}

// engineState is docker-state.json (moby daemon/cluster, nodeStartConfig); 1.12
// wrote the first four fields.
type engineState struct {
	LocalAddr     string
	RemoteAddr    string
	ListenAddr    string
	AdvertiseAddr string
}

type engineState113 struct {
	engineState
	DataPathAddr       string
	DefaultAddressPool []string
	SubnetSize         uint32
	DataPathPort       uint32
	JoinInProgress     bool
}

type remote struct {
	NodeID string `json:"node_id"`
	Addr   string `json:"addr"`
}

func (id *identityOf) writeStates(t TB, dir string, o Options) {
	t.Helper()
	host, _, err := net.SplitHostPort(o.Addr)
	must(t, err)
	state := engineState{LocalAddr: host, ListenAddr: "0.0.0.0:2377", AdvertiseAddr: o.Addr}
	var file any = engineState113{engineState: state, DataPathPort: 4789}
	if o.Layout == Docker112 {
		file = state
	}
	must(t, writeJSON(filepath.Join(dir, "docker-state.json"), file))
	must(t, writeJSON(filepath.Join(dir, "state.json"), []remote{{id.self.NodeID, id.self.Addr}}))
}

func writeJSON(path string, value any) error {
	data, err := json.Marshal(value)
	if err != nil {
		return err
	}
	return os.WriteFile(path, data, 0o600)
}
