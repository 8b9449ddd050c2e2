package engine_test

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
)

// putContext writes what `docker context create` writes.
func putContext(t *testing.T, dir, name, meta string) (tlsDir string) {
	t.Helper()
	sum := sha256.Sum256([]byte(name))
	hash := hex.EncodeToString(sum[:])
	metaDir := filepath.Join(dir, "contexts", "meta", hash)
	tlsDir = filepath.Join(dir, "contexts", "tls", hash, "docker")
	for _, d := range []string{metaDir, tlsDir} {
		require.NoError(t, os.MkdirAll(d, 0o700))
	}
	require.WriteFile(t, filepath.Join(metaDir, "meta.json"), meta)
	return tlsDir
}

func TestResolve(t *testing.T) {
	dir := t.TempDir()
	putContext(t, dir, "m2", `{"Name":"m2","Metadata":{},"Endpoints":{"docker":{"Host":"ssh://root@m2","SkipTLSVerify":false}}}`)
	tlsDir := putContext(t, dir, "m3", `{"Name":"m3","Endpoints":{"docker":{"Host":"tcp://m3:2376","SkipTLSVerify":true}}}`)
	for _, name := range []string{"ca.pem", "cert.pem", "key.pem"} {
		require.WriteFile(t, filepath.Join(tlsDir, name), "x")
	}
	putContext(t, dir, "broken", `{`)
	putContext(t, dir, "k8s", `{"Name":"k8s","Endpoints":{"kubernetes":{"Host":"https://x"}}}`)

	full := engine.TLS{CACert: tlsDir + "/ca.pem", Cert: tlsDir + "/cert.pem", Key: tlsDir + "/key.pem", SkipVerify: true}
	for _, c := range []struct {
		name, host string
		tls        engine.TLS
	}{
		{"unix:///x.sock", "unix:///x.sock", engine.TLS{}},
		{"m2", "ssh://root@m2", engine.TLS{}},
		{"m3", "tcp://m3:2376", full},
	} {
		host, tls, err := engine.Resolve(dir, c.name)
		if err != nil || host != c.host || tls != c.tls {
			t.Errorf("%s: %s, %+v, %v", c.name, host, tls, err)
		}
	}
	if _, _, err := engine.Resolve(dir, "m4"); !errors.Is(err, engine.ErrNoContext) {
		t.Errorf("got %v", err)
	}
	for _, name := range []string{"broken", "k8s"} {
		if _, _, err := engine.Resolve(dir, name); err == nil || errors.Is(err, engine.ErrNoContext) {
			t.Errorf("%s: %v", name, err)
		}
	}
}
