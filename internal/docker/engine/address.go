package engine

import (
	"cmp"
	"errors"
	"os"
	"path/filepath"
	"strings"

	"github.com/docker/cli/opts"
)

// completeHost adds what docker's client adds: tcp:// to a bare address, and port 2375, with TLS too.
// Its errors do not quote the host, which may contain a password.
func completeHost(host string) (string, error) {
	host = strings.TrimSpace(host)
	scheme, _, hasScheme := strings.Cut(host, "://")
	if hasScheme && scheme != "tcp" && scheme != "unix" {
		return host, nil
	}
	if !hasScheme && (strings.Contains(host, "/") || strings.HasSuffix(host, ".sock")) {
		return "", errors.New("malformed docker host URL: write a socket as unix:///PATH")
	}
	host, err := opts.ParseHost(false, host)
	if err != nil {
		return "", errors.New("malformed docker host URL")
	}
	return host, nil
}

// ConfigDir is where docker keeps its contexts and, by default, its TLS files.
func ConfigDir() string {
	return cmp.Or(os.Getenv("DOCKER_CONFIG"), filepath.Join(os.Getenv("HOME"), ".docker"))
}

// environmentTLS follows docker's client (docker/cli cli/flags/options.go). Any value
// counts as set, even 0, and DOCKER_CERT_PATH alone turns nothing on.
func environmentTLS() TLS {
	verify := os.Getenv("DOCKER_TLS_VERIFY") != ""
	if !verify && os.Getenv("DOCKER_TLS") == "" {
		return TLS{}
	}
	dir := cmp.Or(os.Getenv("DOCKER_CERT_PATH"), ConfigDir())
	t := contextTLS(dir)
	// A missing ca.pem is an error: it must not lead to plain text or other authorities.
	t.CACert = filepath.Join(dir, "ca.pem")
	t.SkipVerify = !verify
	return t
}
