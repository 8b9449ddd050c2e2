// Package engine is the client of the Docker API. Package dockerd stops and starts dockerd.
//
// Without a quorum, dockerd answers some calls after 20 seconds and never answers others, so every
// call has a timeout and honors its context. Errors include dockerd's message; test them with
// errors.Is.
package engine

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/docker/cli/cli/connhelper/commandconn"
	"github.com/docker/go-connections/tlsconfig"
	"github.com/moby/moby/client"
	"github.com/moby/moby/client/pkg/versions"
	"golang.org/x/sync/semaphore"

	"github.com/swarmdr/swarmdr/internal/sys/textfile"
)

// DefaultHost is where the local dockerd listens.
const DefaultHost = client.DefaultDockerHost

// callTimeout exceeds dockerd's own 20 s timeout for swarm requests (moby daemon/cluster/cluster.go,
// swarmRequestTimeout), because dockerd's error is more informative than a client timeout.
const callTimeout = 30 * time.Second

// Options specify how to reach dockerd. The zero value works for unix://, and for ssh:// with the
// user's ssh configuration.
type Options struct {
	TLS      TLS
	SSHFlags []string // put before the host, as in ssh(1)
	// FromContext is true if the host comes from a docker context. The TLS environment
	// variables then do not apply.
	FromContext bool
}

// TLS names PEM files. It applies only to tcp:// hosts.
type TLS struct {
	CACert string // empty: the system's authorities
	Cert   string // with Key: the client's certificate
	Key    string
	// SkipVerify accepts any server certificate, like SkipTLSVerify in a docker context.
	SkipVerify bool
}

// Client is one dockerd's API. It may be used concurrently.
type Client struct {
	api         tolerantAPI
	host        string
	negotiated  atomic.Bool
	negotiating *semaphore.Weighted         // see negotiate
	offline     error                       // see Offline
	stopped     func(context.Context) error // see ConnectLocal
}

// Connect makes a client for a docker host URL:
//
//	unix:///var/run/docker.sock   (DefaultHost, and the default if host is empty)
//	[tcp://]HOST[:PORT]           with TLS from opts, or else from DOCKER_TLS_VERIFY
//	ssh://[USER@]HOST[:PORT]      through ssh and the remote docker command
//
// Connect sends no request. The first call negotiates the API version and returns
// ErrTooOld if it is below 1.40 (Docker 19.03).
func Connect(host string, opts Options) (*Client, error) {
	host, err := completeHost(host)
	if err != nil {
		return nil, fmt.Errorf("connect to dockerd: %w", err)
	}
	if opts.TLS == (TLS{}) && !opts.FromContext {
		opts.TLS = environmentTLS()
	}
	u, err := url.Parse(host)
	if err != nil {
		// The parser's error would quote the URL, which may contain a password.
		return nil, errors.New("connect to dockerd: malformed docker host URL")
	}
	settings, err := transport(host, opts)
	if err != nil {
		return nil, fmt.Errorf("connect to %s: %w", u.Redacted(), err)
	}
	api, err := newAPI(settings...)
	if err != nil {
		return nil, fmt.Errorf("connect to %s: %w", u.Redacted(), err)
	}
	return &Client{api: api, host: host, negotiating: semaphore.NewWeighted(1)}, nil
}

// ConnectLocal is Connect for a dockerd whose unix socket systemd may hold. Before each new connection
// it calls stopped. If that returns an error, the request fails with ErrUnavailable, because
// connecting would start dockerd. Only WaitAPI connects regardless.
func ConnectLocal(host string, stopped func(context.Context) error) (*Client, error) {
	c, err := Connect(host, Options{})
	if err != nil || !c.IsLocal() {
		return c, err
	}
	c.stopped = stopped
	c.api, err = newAPI(client.WithHost(c.host), client.WithDialContext(func(ctx context.Context, _, _ string) (net.Conn, error) {
		return c.dialLocal(ctx)
	}))
	if err != nil {
		return nil, fmt.Errorf("connect to %s: %w", c.host, err)
	}
	return c, nil
}

// mayStart is the key of a context whose requests may start dockerd.
type mayStart struct{}

// stoppedError is an error of Client.stopped.
type stoppedError struct{ error }

func (c *Client) dialLocal(ctx context.Context) (net.Conn, error) {
	if c.stopped != nil && ctx.Value(mayStart{}) == nil {
		if err := c.stopped(ctx); err != nil {
			return nil, stoppedError{err}
		}
	}
	return new(net.Dialer).DialContext(ctx, "unix", strings.TrimPrefix(c.host, "unix://"))
}

// Offline returns a client that sends no request. Each fails with ErrUnavailable and cause.
func (c *Client) Offline(cause error) *Client {
	return &Client{api: c.api, host: c.host, offline: cause, stopped: c.stopped}
}

// Host is the docker host URL of dockerd.
func (c *Client) Host() string { return c.host }

// Close closes idle connections, which ends their ssh sessions.
func (c *Client) Close() error { return c.api.Close() }

func transport(host string, opts Options) ([]client.Opt, error) {
	scheme, _, _ := strings.Cut(host, "://")
	switch scheme {
	case "unix":
		return []client.Opt{client.WithHost(host)}, nil
	case "tcp":
		return overTCP(host, opts.TLS)
	case "ssh":
		return overSSH(host, opts.SSHFlags)
	default:
		return nil, fmt.Errorf("%q is not unix, tcp or ssh", scheme)
	}
}

func overTCP(host string, t TLS) ([]client.Opt, error) {
	if t == (TLS{}) {
		return []client.Opt{client.WithHost(host)}, nil
	}
	if err := textfile.CheckSize(t.CACert, t.Cert, t.Key); err != nil {
		return nil, err
	}
	conf, err := tlsconfig.Client(tlsconfig.Options{
		CAFile: t.CACert, CertFile: t.Cert, KeyFile: t.Key,
		InsecureSkipVerify: t.SkipVerify, ExclusiveRootPools: true,
	})
	if err != nil {
		return nil, err
	}
	http := &http.Client{
		Transport:     &http.Transport{TLSClientConfig: conf},
		CheckRedirect: client.CheckRedirect,
	}
	return []client.Opt{client.WithHTTPClient(http), client.WithHost(host)}, nil
}

// loginTimeout limits the whole login, which is slow on a busy host.
const loginTimeout = 30 * time.Second

func overSSH(host string, flags []string) ([]client.Opt, error) {
	target, err := parseSSH(host, flags...)
	if err != nil {
		return nil, err
	}
	command := []string{"docker", "system", "dial-stdio"}
	if strings.Trim(target.spec.Path, "/") != "" {
		command = slices.Insert(command, 1, "--host=unix://"+target.spec.Path)
	}
	if target.spec.User != "root" {
		// A member of the group docker needs no sudo, which would log each attempt.
		command = throughScript(`[ -w /var/run/docker.sock ] || [ -n "$DOCKER_HOST" ] && exec "$@"; `+asRoot, command)
	}
	dial := func(ctx context.Context, _, _ string) (net.Conn, error) {
		argv, release, err := target.session(ctx, command...)
		if err != nil {
			return nil, err
		}
		conn, err := commandconn.New(ctx, argv[0], argv[1:]...)
		if err != nil {
			release()
			return nil, err
		}
		return &dockerStream{Conn: conn, output: bufio.NewReader(conn), release: release}, nil
	}
	return []client.Opt{client.WithHost("http://" + client.DummyHost), client.WithDialContext(dial)}, nil
}

// login connects to an ssh:// host in advance, so that a slow login does not look like an unreachable
// dockerd.
func (c *Client) login(ctx context.Context) error {
	if !strings.HasPrefix(c.host, "ssh://") {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, loginTimeout)
	defer cancel()
	_, err := c.api.Ping(ctx, client.PingOptions{})
	if err != nil && (ctx.Err() != nil || strings.Contains(err.Error(), "timed out")) {
		err = fmt.Errorf("no answer over ssh: %w", context.DeadlineExceeded)
	}
	return classify("log in over ssh", c.explainSSH(err))
}

// call runs one request within timeout and adds verb to its error.
func (c *Client) call(ctx context.Context, verb string, timeout time.Duration, request func(context.Context) error) error {
	if c.offline != nil {
		return &requestError{verb: verb, kind: ErrUnavailable, cause: c.offline}
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	err := c.negotiate(ctx)
	if err == nil {
		err = request(ctx)
	}
	if err != nil && errors.Is(ctx.Err(), context.DeadlineExceeded) {
		err = fmt.Errorf("no answer from dockerd: %w", context.DeadlineExceeded)
	}
	return classify(verb, c.explainSSH(err))
}

// query is call for one method of the API, with the default timeout.
func query[O, R any](ctx context.Context, c *Client, verb string, method func(context.Context, O) (R, error), options O) (result R, err error) {
	err = c.call(ctx, verb, callTimeout, func(ctx context.Context) (err error) {
		result, err = method(ctx, options)
		return err
	})
	return result, err
}

// negotiate lets one caller at a time into the library, whose own lock ignores the context. If dockerd hangs,
// a call with a short timeout would wait there until a call with a long one has ended.
func (c *Client) negotiate(ctx context.Context) error {
	if c.negotiated.Load() {
		return nil
	}
	if err := c.negotiating.Acquire(ctx, 1); err != nil {
		return err
	}
	defer c.negotiating.Release(1)
	if c.negotiated.Load() {
		return nil
	}
	ping, err := c.api.Ping(ctx, client.PingOptions{NegotiateAPIVersion: true})
	if ping.APIVersion != "" && versions.LessThan(ping.APIVersion, client.MinAPIVersion) {
		return fmt.Errorf("%w: %s", ErrTooOld, ping.APIVersion)
	}
	c.negotiated.Store(err == nil)
	return err
}
