package notify

import (
	"errors"
	"fmt"
	"net/url"
	"strings"

	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
)

// ErrTarget is returned by ParseTarget for a URL that is not a target.
var ErrTarget = errors.New("not a valid notification URL")

// Target is a destination for messages. Its URL is never printed.
type Target struct {
	name string
	url  func() string
}

// ParseTarget accepts a URL in the format of shoutrrr, such as
// smtp://USER:PASSWORD@HOST:587/?from=A&to=B or generic+https://HOST/PATH. It
// sends no request: only the first message shows whether the URL is right.
func ParseTarget(raw string) (Target, error) {
	raw = strings.TrimSpace(raw)
	parsed, err := url.Parse(raw)
	if err != nil || parsed.Scheme == "" {
		return Target{}, fmt.Errorf("%w: expected SCHEME://…", ErrTarget)
	}
	service, _, _ := strings.Cut(parsed.Scheme, "+")
	if service == "http" || service == "https" {
		return Target{}, fmt.Errorf("%w: a webhook is written generic+%s://…", ErrTarget, service)
	}
	if newService(service) == nil && service != "teams" {
		return Target{}, fmt.Errorf("%w: unknown scheme %q", ErrTarget, service)
	}
	return Target{name: nameOf(service, parsed), url: func() string { return raw }}, nil
}

// String returns the scheme, and the host if there is one.
func (t Target) String() string { return t.name }

// MarshalText returns the same as String.
func (t Target) MarshalText() ([]byte, error) { return []byte(t.name), nil }

// nameOf omits the host for services whose URLs have a key, a token or a channel
// in its place.
func nameOf(service string, u *url.URL) string {
	switch service {
	case "generic", "gotify", "lark", "matrix", "mattermost", "ntfy", "opsgenie", "rocketchat", "signal", "smtp", "zulip":
		if host := u.Hostname(); host != "" {
			return service + " " + sanitize.Text(host)
		}
	}
	return service
}

// CheckURL is ParseTarget, but also lets the service parse the rest of the URL.
// It sends no request. The error, ErrTarget, quotes only the scheme.
func CheckURL(raw string) (err error) {
	if _, err := ParseTarget(raw); err != nil {
		return err
	}
	urls, _ := splitURL(strings.TrimSpace(raw))
	u, err := url.Parse(urls[0])
	if err != nil {
		return fmt.Errorf("%w: expected SCHEME://…", ErrTarget)
	}
	isRetired := u.Scheme == "teams" && u.User != nil // CheckService explains it
	if isRetired || teamsWorkflow(strings.TrimSpace(raw)) != "" {
		return nil
	}
	wrong := fmt.Errorf("%w: %s needs another URL format. See shoutrrr.nickfedor.com", ErrTarget, sanitize.Text(u.Scheme))
	defer func() {
		if recover() != nil { // the library may panic
			err = wrong
		}
	}()
	if _, err := openService(withoutLogin(u)); err != nil {
		return wrong
	}
	return nil
}

// withoutLogin removes what makes the library log in when it parses a URL. Only the
// matrix service does that, if the URL has a user name.
func withoutLogin(u *url.URL) string {
	password, given := u.User.Password()
	if u.Scheme == "matrix" && given {
		u.User = url.UserPassword("", password)
	}
	return u.String()
}
