package notify

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
)

// sendMatrix changes the transport of the process, because the library logs in while it parses the URL.
func sendMatrix(o order) (why string) {
	transport := &matrixTransport{RoundTripper: http.DefaultTransport}
	if u, err := url.Parse(o.URL); err == nil {
		rooms, _ := cutParameter(u.RawQuery, "rooms", "room")
		transport.joins = len(rooms) > 0 && strings.HasPrefix(rooms[0], "!")
	}
	http.DefaultTransport = transport
	why = sendWithLibrary(o)
	if why == "" && transport.messages == 0 {
		return "the user is in no room: add ?rooms=ROOM to the URL"
	}
	return why
}

// matrixTransport counts the messages. It also joins a room that is given by its ID, which accepts an invitation. The
// library joins a room only by its alias.
type matrixTransport struct {
	http.RoundTripper
	joins    bool
	messages int
}

func (m *matrixTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	roomPath, _, isMessage := strings.Cut(r.URL.Path, "/send/m.room.message/")
	if isMessage && m.joins {
		to := *r.URL
		to.Path = strings.Replace(roomPath, "/v3/rooms/", "/v3/join/", 1)
		to.RawPath = ""
		join, err := http.NewRequestWithContext(r.Context(), http.MethodPost, to.String(), strings.NewReader("{}"))
		if err != nil {
			return nil, err
		}
		join.Header = r.Header.Clone()
		response, err := m.RoundTripper.RoundTrip(join)
		if err != nil || response.StatusCode != http.StatusOK {
			return response, err
		}
		_ = response.Body.Close() // it is only read
	}
	if isMessage {
		m.messages++
	}
	return m.RoundTripper.RoundTrip(r)
}

// zulipTransport uses the earlier name of a channel, which all versions of Zulip accept.
type zulipTransport struct{ http.RoundTripper }

func (z zulipTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	if r.ParseForm() != nil {
		return nil, errors.New("the request has no form")
	}
	if r.PostForm.Get("type") == "channel" {
		r.PostForm.Set("type", "stream")
	}
	form := r.PostForm.Encode()
	r.Body = io.NopCloser(strings.NewReader(form))
	r.ContentLength = int64(len(form))
	r.GetBody = nil
	return z.RoundTripper.RoundTrip(r)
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
