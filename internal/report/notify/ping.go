package notify

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/sys/await"
	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
)

// pingTimeout applies to each ping.
const pingTimeout = 10 * time.Second

// ErrPing is returned by ParsePing for a URL that cannot be pinged.
var ErrPing = errors.New("not a valid heartbeat URL")

// Ping is a dead-man switch: a URL that is requested after each successful run
// of a schedule. The service behind it raises an alarm when the pings stop. The
// URL is a secret.
type Ping struct {
	schedule, host string
	url            func() string
}

// ParsePing accepts an http or https URL.
func ParsePing(schedule, raw string) (Ping, error) {
	raw = strings.TrimSpace(raw)
	u, err := url.Parse(raw)
	if err != nil || (u.Scheme != "http" && u.Scheme != "https") || u.Hostname() == "" {
		return Ping{}, fmt.Errorf("%w: expected https://HOST/…", ErrPing)
	}
	return Ping{schedule, sanitize.Text(u.Hostname()), func() string { return raw }}, nil
}

// String returns the schedule and the host.
func (p Ping) String() string { return fmt.Sprintf("ping of %s to %s", p.schedule, p.host) }

// Send sends one ping.
func (p Ping) Send(ctx context.Context) error {
	limited, cancel := context.WithTimeout(ctx, pingTimeout)
	defer cancel()
	req, err := http.NewRequestWithContext(limited, http.MethodGet, p.url(), http.NoBody)
	if err != nil {
		return fmt.Errorf("%s: the URL cannot be requested", p)
	}
	req.Header.Set("User-Agent", "swarmdr")
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return fmt.Errorf("%s: %s", p, reason(err))
	}
	defer resp.Body.Close()
	// The connection can be reused only if the response was read completely.
	body, _ := io.ReadAll(io.LimitReader(resp.Body, maxResponse))
	if isPermanent(resp.StatusCode) {
		return fmt.Errorf("%s: %s (%w)", p, answered(resp.StatusCode), ErrRefused)
	}
	if resp.StatusCode < 200 || resp.StatusCode > 299 {
		return fmt.Errorf("%s: %s", p, answered(resp.StatusCode))
	}
	return p.checkRecorded(resp, string(body))
}

// checkRecorded takes an answer with a code for success. Healthchecks.io sends such a code for a ping that it drops.
func (p Ping) checkRecorded(resp *http.Response, body string) error {
	wasRedirected := resp.Request.Response != nil
	switch {
	case strings.HasPrefix(body, "OK (not found)"):
		return fmt.Errorf("%s: the server knows no check with that URL (%w)", p, ErrRefused)
	case strings.HasPrefix(body, "OK (rate limited)"):
		return fmt.Errorf("%s: the server has dropped the ping, because it gets too many", p)
	case wasRedirected && strings.HasPrefix(resp.Header.Get("Content-Type"), "text/html"):
		return fmt.Errorf("%s: the URL redirects to a web page, which may be the login of a proxy (%w)", p, ErrRefused)
	}
	return nil
}

// pinger sends a ping only for the newest success.
type pinger struct {
	ping Ping
	log  *slog.Logger
	due  chan time.Time // capacity 1
	// last is the success of the last requested ping; only update uses it.
	last time.Time
}

func newPinger(p Ping, log *slog.Logger) *pinger {
	return &pinger{ping: p, log: log, due: make(chan time.Time, 1)}
}

// update requests a ping if the schedule succeeded since the last one. It never
// waits: it replaces a ping that is still due.
func (p *pinger) update(r *health.Report, pinged map[string]time.Time) {
	for _, s := range r.Schedules {
		if s.Name != p.ping.schedule || !s.LastSuccess.After(pinged[s.Name]) || !s.LastSuccess.After(p.last) {
			continue
		}
		p.last = s.LastSuccess
		select {
		case <-p.due:
		default:
		}
		p.due <- s.LastSuccess
	}
}

func (p *pinger) run(ctx context.Context, done func(p Ping, success time.Time, err error)) {
	for {
		select {
		case <-ctx.Done():
			return
		case success := <-p.due:
			p.send(ctx, success, done)
		}
	}
}

// send retries until it succeeds or is refused, or until the next success replaces this one.
func (p *pinger) send(ctx context.Context, success time.Time, done func(Ping, time.Time, error)) {
	begin := time.Now()
	for backoff := minBackoff; len(p.due) == 0; backoff = min(2*backoff, maxBackoff) {
		err := p.ping.Send(ctx)
		switch {
		case err == nil:
			done(p.ping, success, nil)
			return
		case ctx.Err() != nil:
			return
		case errors.Is(err, ErrRefused) || time.Since(begin) >= retryTimeout:
			p.log.Error("ping dropped", "err", err)
			done(p.ping, success, err)
			return
		}
		p.log.Warn("ping will be retried", "err", err)
		if await.Sleep(ctx, backoff) != nil {
			return
		}
	}
}
