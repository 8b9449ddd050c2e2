package s3test

import (
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
)

// HideMissing returns s behind a proxy that answers 403 for a missing key. Ceph does that for credentials that may list
// only a prefix.
func HideMissing(t testing.TB, s *Server) *Server {
	t.Helper()
	target, err := url.Parse(s.Endpoint)
	require.NoError(t, err)
	proxy := httputil.NewSingleHostReverseProxy(target)
	proxy.ModifyResponse = func(r *http.Response) error {
		isKey := strings.Contains(strings.Trim(r.Request.URL.Path, "/"), "/")
		if r.StatusCode != http.StatusNotFound || !isKey {
			return nil
		}
		const refusal = "<Error><Code>AccessDenied</Code><Message>Access Denied</Message></Error>"
		original := r.Body
		r.StatusCode = http.StatusForbidden
		r.Header = http.Header{}
		r.Body = io.NopCloser(strings.NewReader(refusal))
		return original.Close()
	}
	front := httptest.NewServer(proxy)
	t.Cleanup(front.Close)
	hiding := *s
	hiding.Endpoint = front.URL
	return &hiding
}
