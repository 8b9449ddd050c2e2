package rpc

import (
	"crypto/ecdsa"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/sys/nodecert"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// Whatever is requested and whatever fails: no answer, error or log line
// contains the node key, the unlock key, or other content of the swarm
// directory.
func TestNoSecretIsSent(t *testing.T) {
	s := newSwarm(t)
	lock, err := unlock.GenerateKey()
	require.NoError(t, err)
	pair := s.ca.issue(node{id: m1})
	dir := swarmDir(t, pair, lock, s.ca.cert)
	id := NewIdentity(IdentityOptions{Dir: dir, Manager: s.roster.Has, Key: keyFunc(lock, nil)})
	a := s.agentOf(id, backend{}, defaultLimits())
	client := s.client(s.identity(m2))
	var output strings.Builder
	note := func(err error) {
		if err != nil {
			output.WriteString(err.Error() + "\n")
		}
	}
	handler := (&api{limits: defaultLimits(), backend: backend{}})
	for _, r := range requests {
		for _, h := range []http.Handler{handler.peers(), handler.local(extraHandlers(nil))} {
			req := httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/", strings.NewReader(r.body))
			req.Method, req.URL.Path = r.method, r.target
			w := httptest.NewRecorder()
			h.ServeHTTP(deadlines{w}, req)
			_, err := io.Copy(&output, w.Body)
			require.NoError(t, err)
		}
	}
	for range 2 {
		_, err = client.Local(t.Context(), a.Peer)
		note(err)
		_, err = client.Backup(t.Context(), a.Peer, BackupRequest{Mode: "warm"}, nil)
		note(err)
		_, bytes := rawCall(t, a.Addr, showing(s.ca.issue(node{roles: []string{"swarm-worker"}})))
		output.WriteString(bytes)
		// the same with unusable files
		keyFileOf := filepath.Join(dir, nodecert.KeyFile)
		file, err := os.ReadFile(keyFileOf)
		require.NoError(t, err)
		replace(t, dir, nodecert.KeyFile, append([]byte("-----BEGIN "), file...))
		fresh := NewIdentity(id.o)
		_, err = fresh.NodeID()
		note(err)
	}
	wrong := NewIdentity(IdentityOptions{Dir: dir, Key: keyFunc(unlock.Key{}, errors.New("no key"))})
	_, err = s.client(wrong).Local(t.Context(), a.Peer)
	note(err)
	output.WriteString(a.log.String())
	d, err := pair.PrivateKey.(*ecdsa.PrivateKey).Bytes()
	require.NoError(t, err)
	key := strings.TrimPrefix(lock.Reveal(), "SWMKEY-1-")
	wantNoCanary(t, "all output", output.String(), d, []byte(key))
	if strings.Contains(output.String(), "PRIVATE KEY") || strings.Contains(output.String(), "SWMTKN") || output.Len() < 1000 {
		t.Errorf("output:\n%s", output.String())
	}
}
