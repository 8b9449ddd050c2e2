package notify

import (
	"io"
	"net/http"
	"net/url"
	"strings"
)

// priority returns the priority for a message, or "" if the URL sets one or the service's
// default notifies well enough.
func priority(service string, o order) string {
	if u, err := url.Parse(o.URL); err == nil {
		if set, _ := cutParameter(u.RawQuery, "priority"); len(set) > 0 {
			return ""
		}
	}
	switch {
	case o.Critical:
		return map[string]string{"gotify": "8", "ntfy": "high", "pushover": "1", "opsgenie": "P1"}[service]
	case service == "gotify": // its Android client shows nothing at 0, and makes no sound below 4
		return "5"
	}
	return ""
}

// emergencyTransport adds Pushover's priority 2, which the library drops, and the parameters
// that it requires: the alert repeats every minute for an hour, until it is acknowledged.
type emergencyTransport struct{ http.RoundTripper }

func (e emergencyTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	const more = "&priority=2&retry=60&expire=3600"
	r = r.Clone(r.Context())
	r.Body = io.NopCloser(io.MultiReader(r.Body, strings.NewReader(more)))
	r.GetBody = nil
	r.ContentLength += int64(len(more))
	return e.RoundTripper.RoundTrip(r)
}
