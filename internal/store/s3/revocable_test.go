package s3

import (
	"io"
	"net"
	"net/http"
	"sync/atomic"
	"testing"
)

// watchedBody is endless and records reads after the end of the request.
type watchedBody struct{ over, late atomic.Bool }

func (b *watchedBody) Read(p []byte) (int, error) {
	if b.over.Load() {
		b.late.Store(true)
	}
	return len(p), nil
}

// early starts a server that answers before it has read the body, and continues
// to read until the connection ends.
func early(t *testing.T) (url string, ended chan struct{}) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	ended = make(chan struct{})
	go func() {
		defer close(ended)
		conn, err := l.Accept()
		if err != nil {
			return
		}
		defer conn.Close()
		_, _ = io.CopyN(io.Discard, conn, 1<<20)
		_, _ = io.WriteString(conn, "HTTP/1.1 503 Slow Down\r\nContent-Length: 4\r\n\r\nbusy")
		_, _ = io.Copy(io.Discard, conn)
	}()
	t.Cleanup(func() {
		l.Close()
		<-ended
	})
	return "http://" + l.Addr().String(), ended
}

// The body is no longer being read when a retry rewinds it.
func TestBodyIsRevoked(t *testing.T) {
	for what, limit := range map[string]int{"no limit": 0, "a limit": 1 << 30} {
		t.Run(what, func(t *testing.T) {
			tr, err := newTransport(Options{UploadLimit: limit})
			if err != nil {
				t.Fatal(err)
			}
			url, ended := early(t)
			body := &watchedBody{}
			req, err := http.NewRequestWithContext(t.Context(), http.MethodPut, url, body)
			if err != nil {
				t.Fatal(err)
			}
			req.ContentLength = 1 << 40
			resp, err := tr.RoundTrip(req)
			if err != nil {
				t.Fatal(err)
			}
			if text, err := io.ReadAll(resp.Body); err != nil || string(text) != "busy" || resp.StatusCode != http.StatusServiceUnavailable {
				t.Errorf("%d %q, %v", resp.StatusCode, text, err)
			}
			resp.Body.Close()
			body.over.Store(true)
			<-ended
			if body.late.Load() {
				t.Error("the body is still read")
			}
		})
	}
}
