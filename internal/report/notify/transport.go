package notify

import (
	"cmp"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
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

// matrixTransport adapts the library's requests to the Matrix specification:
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
	if strings.Contains(r.URL.Path, "/v3/join/") { // the library sends null instead of an object
		r.Body = io.NopCloser(strings.NewReader("{}"))
		r.ContentLength = 2
		r.GetBody = nil
	}
	if r.Method == http.MethodPost && strings.HasSuffix(r.URL.Path, "/send/m.room.message") {
		r.Method = http.MethodPut
		r.URL.Path += "/" + rand.Text()
		m.messages++
	}
	return m.RoundTripper.RoundTrip(r)
}

// sendTelegram watches the transport of the process, because the library reports only
// Telegram's own refusals. It reports success even if the network is down or a proxy
// answers.
func sendTelegram(o order) (why string) {
	transport := &failureRecorder{RoundTripper: http.DefaultTransport}
	http.DefaultTransport = transport
	why = sendWithLibrary(o)
	return cmp.Or(reason(transport.failure), why)
}

type failureRecorder struct {
	http.RoundTripper
	failure error
}

func (f *failureRecorder) RoundTrip(r *http.Request) (*http.Response, error) {
	response, err := f.RoundTripper.RoundTrip(r)
	if err != nil {
		f.failure = err
	} else if response.StatusCode != http.StatusOK {
		f.failure = fmt.Errorf("status %d", response.StatusCode)
	}
	return response, err
}

// discordTransport makes Discord respond only after it has saved the message. Otherwise Discord
// reports no failure. The transport hides server errors from the library, whose own retries would
// block the queue.
type discordTransport struct{ http.RoundTripper }

func (d discordTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	r.URL.RawQuery = strings.TrimPrefix(r.URL.RawQuery+"&wait=true", "&")
	response, err := d.RoundTripper.RoundTrip(r)
	if err == nil && response.StatusCode >= http.StatusInternalServerError {
		return nil, errors.Join(errors.New("server error"), response.Body.Close())
	}
	return response, err
}

// joinTransport reads the result from the body of Join's answer, as Join's own client does.
// The library looks only at the status.
type joinTransport struct{ http.RoundTripper }

func (j joinTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	response, err := j.RoundTripper.RoundTrip(r)
	if err != nil || response.StatusCode != http.StatusOK {
		return response, err
	}
	var answer struct{ Success bool }
	if json.NewDecoder(io.LimitReader(response.Body, 1<<20)).Decode(&answer) != nil || !answer.Success {
		return nil, errors.Join(errors.New("no success"), response.Body.Close())
	}
	return response, nil
}
