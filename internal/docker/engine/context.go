package engine

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/swarmdr/swarmdr/internal/sys/textfile"
)

// ErrNoContext is returned by Resolve for a name that is neither a docker host
// URL nor a docker context.
var ErrNoContext = errors.New("neither a docker host URL nor the name of a docker context")

// Resolve looks up a docker context by name, or returns a docker host URL unchanged.
// dir is docker's configuration directory, usually ~/.docker.
//
// Docker stores a context in DIR/contexts/meta/HASH/meta.json and its TLS files in
// DIR/contexts/tls/HASH/docker. HASH is the SHA-256 of the name (docker/cli
// cli/context/store).
func Resolve(dir, name string) (host string, tls TLS, err error) {
	if strings.Contains(name, "://") {
		return name, TLS{}, nil
	}
	sum := sha256.Sum256([]byte(name))
	hash := hex.EncodeToString(sum[:])
	data, err := textfile.Read(filepath.Join(dir, "contexts", "meta", hash, "meta.json"))
	if errors.Is(err, fs.ErrNotExist) {
		return "", TLS{}, fmt.Errorf("%q: %w", name, ErrNoContext)
	}
	if err != nil {
		return "", TLS{}, fmt.Errorf("read docker context %q: %w", name, err)
	}
	var meta struct {
		Endpoints map[string]struct {
			Host          string
			SkipTLSVerify bool
		}
	}
	if err := json.Unmarshal(data, &meta); err != nil {
		return "", TLS{}, fmt.Errorf("read docker context %q: %v", name, err)
	}
	docker := meta.Endpoints["docker"]
	if docker.Host == "" {
		return "", TLS{}, fmt.Errorf("docker context %q has no docker host", name)
	}
	tls = contextTLS(filepath.Join(dir, "contexts", "tls", hash, "docker"))
	tls.SkipVerify = docker.SkipTLSVerify
	return docker.Host, tls, nil
}

func contextTLS(dir string) (t TLS) {
	for name, into := range map[string]*string{"ca.pem": &t.CACert, "cert.pem": &t.Cert, "key.pem": &t.Key} {
		path := filepath.Join(dir, name)
		if _, err := os.Stat(path); err == nil {
			*into = path
		}
	}
	return t
}
