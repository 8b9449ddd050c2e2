package notify

import (
	"crypto/rand"
	"io"
	"net/http"
	"strings"
)

// sendMatrix changes the transport of the process: the library offers no other hook.
func sendMatrix(o order) (why string) {
	transport := &matrixTransport{RoundTripper: http.DefaultTransport}
	http.DefaultTransport = transport
	why = sendWithLibrary(o)
	if why == "" && transport.messages == 0 {
		return "the user is in no room: add ?rooms=ROOM to the URL"
	}
	return why
}

// matrixTransport turns the library's requests into those of the Matrix specification:
// version 3, the token in a header, and PUT with a transaction ID for a message. Conduit
// and its forks refuse the library's POST.
type matrixTransport struct {
	http.RoundTripper
	messages int
}

func (m *matrixTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	r.URL.Path = strings.Replace(r.URL.Path, "/_matrix/client/r0/", "/_matrix/client/v3/", 1)
	if token := r.URL.Query().Get("access_token"); token != "" {
		r.Header.Set("Authorization", "Bearer "+token)
		r.URL.RawQuery = ""
	}
	if strings.Contains(r.URL.Path, "/v3/join/") { // the library sends null, which is no object
		r.Body, r.ContentLength, r.GetBody = io.NopCloser(strings.NewReader("{}")), 2, nil
	}
	if r.Method == http.MethodPost && strings.HasSuffix(r.URL.Path, "/send/m.room.message") {
		r.Method = http.MethodPut
		r.URL.Path += "/" + rand.Text()
		m.messages++
	}
	return m.RoundTripper.RoundTrip(r)
}
