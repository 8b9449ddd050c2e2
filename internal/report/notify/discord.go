package notify

import (
	"net/http"
	"strings"
)

// discordTransport asks Discord to answer after it has saved the message. Otherwise it
// reports no failure.
type discordTransport struct{ http.RoundTripper }

func (d discordTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	r.URL.RawQuery = strings.TrimPrefix(r.URL.RawQuery+"&wait=true", "&")
	return d.RoundTripper.RoundTrip(r)
}
