package rpc

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/sys/nodecert"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// countingVolumes trusts all but m3, so that only its role can exclude a worker.
type countingVolumes struct{ atomic.Int32 }

func (*countingVolumes) TrustsWithVolumes(nodeID string) bool { return nodeID != m3 }

func (v *countingVolumes) ServeVolumes(_ context.Context, request []byte, _ func(string)) ([]byte, error) {
	v.Add(1)
	return request, nil
}

func TestOnlyManagersCallVolumes(t *testing.T) {
	s := newSwarm(t)
	workerPair := func(id string) *tls.Certificate {
		return s.ca.issue(node{id: id, roles: []string{nodecert.WorkerRole}})
	}
	w1 := NewIdentity(IdentityOptions{Dir: swarmDir(t, workerPair("w1"), unlock.Key{}, s.ca.cert), Manager: s.roster.Has})
	for nodeID, id := range map[string]*Identity{"w1": w1, m2: s.identity(m2)} {
		backend := &countingVolumes{}
		peer := Peer{NodeID: nodeID, Addr: s.serve(ServerOptions{Identity: id, Volumes: backend, Listen: "127.0.0.1:0"}, defaultLimits()).Addr}
		_, err := CallVolumes(t.Context(), s.identity(m1), peer, []byte("{}"), nil)
		require.NoError(t, err)
		if _, err := CallVolumes(t.Context(), s.identity(m3), peer, []byte("{}"), nil); err == nil {
			t.Errorf("%s answers a manager that it does not know", nodeID)
		}
		// This client has none of the checks of a Client, so the refusal is the server's.
		answers := func(pair *tls.Certificate) bool {
			conf := showing(pair)
			conf.ServerName = volumesName
			c := &http.Client{Transport: &http.Transport{DisableKeepAlives: true, DialTLSContext: func(context.Context, string, string) (net.Conn, error) {
				return tls.Dial("tcp", peer.Addr, conf)
			}}}
			resp, err := c.Post("https://volumes"+volumesPath, "application/json", strings.NewReader("{}"))
			return err == nil && resp.Body.Close() == nil && resp.StatusCode == http.StatusOK
		}
		if answers(workerPair("w2")) || backend.Load() != 1 {
			t.Errorf("%s answers a worker; %d calls have reached it", nodeID, backend.Load())
		}
		if !answers(s.ca.issue(node{id: m1})) {
			t.Errorf("%s refuses the same request from a manager", nodeID)
		}
	}
}
