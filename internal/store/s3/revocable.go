package s3

import (
	"errors"
	"io"
	"net/http"
	"sync"
)

var errRevoked = errors.New("the request has finished")

// revocableBody is a request body that cannot be read after the request. If a server responds early,
// net/http continues to read the body for a while, but minio-go already rewinds the same reader for
// the retry.
type revocableBody struct {
	io.ReadCloser

	mu    sync.Mutex
	left  int64 // bytes, negative if not known
	ended bool
	over  bool
}

// newRevocableBody returns nil for a request without a body.
func newRevocableBody(req *http.Request) *revocableBody {
	if req.Body == nil || req.Body == http.NoBody {
		return nil
	}
	return &revocableBody{ReadCloser: req.Body, left: req.ContentLength}
}

// Read returns io.EOF for a body that was sent completely, even after revoke.
// net/http checks for it late, and drops the connection after any other error.
func (b *revocableBody) Read(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	switch {
	case b.over && (b.left == 0 || b.ended):
		return 0, io.EOF
	case b.over:
		return 0, errRevoked
	}
	n, err := b.ReadCloser.Read(p)
	b.left -= int64(n)
	b.ended = errors.Is(err, io.EOF)
	return n, err
}

func (b *revocableBody) revoke() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.over = true
}

// responseBody ends the request when it is closed.
type responseBody struct {
	io.ReadCloser
	request *revocableBody
}

func (b *responseBody) Close() error {
	b.request.revoke()
	return b.ReadCloser.Close()
}
