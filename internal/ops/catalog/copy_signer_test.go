package catalog

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/store/file"
	"github.com/swarmdr/swarmdr/internal/store/kit"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// signingHost is a host that is outside any swarm, and the target of its copy.
type signingHost struct {
	*testing.T
	*host.Host
	target snapshot.Store
	author kit.Author
}

func (s *signingHost) newKit() *kit.Kit {
	k, err := kit.New("cluster")
	require.NoError(s, err)
	k.Stores = []kit.Store{{URL: s.target.URL()}}
	return k
}

// put stores a record about this host, which is newer than all earlier ones.
func (s *signingHost) put(k *kit.Kit, kind kit.Kind) {
	own, err := s.OwnSigner()
	require.NoError(s, err)
	s.author.Key = k.Anchor
	record, err := s.author.Sign(kind, own, nil)
	require.NoError(s, err)
	s.author.After = record.Time
	ledger, err := kit.Read(s.Context(), s.target, k.Cluster, "")
	require.NoError(s, err)
	require.NoError(s, ledger.Put(s.Context(), s.target, record))
}

// know gives the host one kit in its configuration, and another one as --kit.
func (s *signingHost) know(configured, passed *kit.Kit) {
	s.Config.Kit.Anchor = configured.Verifier()
	text, err := passed.Encode(nil)
	require.NoError(s, err)
	path := filepath.Join(s.TempDir(), "kit.txt")
	require.WriteFile(s.T, path, string(text))
	s.Host, err = s.WithKit(s.Context(), host.KitOptions{File: path})
	require.NoError(s, err)
}

func TestCopySignsOnlyWithATrustedKey(t *testing.T) {
	t.Setenv("DOCKER_HOST", "unix://"+t.TempDir()+"/none.sock")
	for name, test := range map[string]struct {
		prepare func(s *signingHost, older, newer *kit.Kit)
		want    error
	}{
		"no kit and no list of signers": {func(*signingHost, *kit.Kit, *kit.Kit) {}, nil},
		"no kit, and a list without the host": {func(s *signingHost, other, _ *kit.Kit) {
			s.Config.TrustedSigners = []string{other.Verifier()}
		}, errUnlistedHost},
		"no kit, and a list with the host": {func(s *signingHost, other, _ *kit.Kit) {
			own, err := s.OwnSigner()
			require.NoError(s, err)
			s.Config.TrustedSigners = []string{other.Verifier(), own}
		}, nil},
		"endorsed in the target": {func(s *signingHost, k, _ *kit.Kit) {
			s.put(k, kit.Endorsement)
			s.Config.Kit.Anchor = k.Verifier()
		}, nil},
		"endorsed by an unknown anchor": {func(s *signingHost, k, _ *kit.Kit) { s.put(k, kit.Endorsement) }, errUnendorsedHost},
		"endorsed with a key that is deleted": {func(s *signingHost, k, _ *kit.Kit) {
			s.put(k, kit.Endorsement)
			s.know(k, k)
			require.NoError(s, os.Remove(filepath.Join(s.Config.StateDir, "signing.key")))
		}, errUnendorsedHost},
		"configured for the kit of another swarm": {func(s *signingHost, k, other *kit.Kit) {
			s.put(k, kit.Endorsement)
			s.know(other, k)
		}, nil},
		"endorsed only by the newer kit, and given the older one": {func(s *signingHost, older, newer *kit.Kit) {
			s.put(older, kit.Revocation)
			s.put(newer, kit.Endorsement)
			s.know(newer, older)
		}, nil},
		"revoked by the newer kit, and configured for the older one": {func(s *signingHost, older, newer *kit.Kit) {
			s.put(older, kit.Endorsement)
			s.put(newer, kit.Revocation)
			s.know(older, newer)
		}, errUnendorsedHost},
	} {
		t.Run(name, func(t *testing.T) {
			s := &signingHost{T: t, target: file.New(t.TempDir()), author: kit.Author{Cluster: "cluster", After: time.Now()}}
			s.Host = host.New(config.Config{StateDir: t.TempDir()}, host.Options{})
			test.prepare(s, s.newKit(), s.newKit())
			c := &Catalog{host: s.Host}
			if _, err := c.trustedSigner(t.Context(), s.target, "cluster"); !errors.Is(err, test.want) {
				t.Errorf("got %v, want %v", err, test.want)
			}
		})
	}
}
