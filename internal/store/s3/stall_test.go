package s3_test

import (
	"context"
	"errors"
	"io"
	"net/http"
	"os"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/s3test"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

// A server that sends the start of an object and then nothing, each time, does
// not block the reader forever.
func TestStalledReadEnds(t *testing.T) {
	tier.Need(t, tier.Quick)
	server := s3test.Fake(t)
	through, proxy := proxied(t, server)
	o := through.Options(server.Bucket(t))
	o.Region = "us-east-1"
	if err := s3test.Open(t, o).Put(t.Context(), name, fill(parts)); err != nil {
		t.Fatal(err)
	}
	proxy.answers(func(r *http.Response) error {
		left := int64(50_000)
		if r.Request.Header.Get("Range") != "" {
			left = 0
		}
		r.Body = io.NopCloser(io.MultiReader(io.LimitReader(r.Body, left), stalledBody{r.Request.Context()}))
		return nil
	})
	s := s3test.Open(t, o)
	s.SetStall(200 * time.Millisecond)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	r, err := s.Get(ctx, name)
	if err == nil {
		defer r.Close()
		_, err = io.Copy(io.Discard, r)
	}
	if !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("got %v", err)
	}
}

// stalledBody blocks until the client disconnects.
type stalledBody struct{ context.Context }

func (s stalledBody) Read([]byte) (int, error) {
	<-s.Done()
	return 0, io.ErrUnexpectedEOF
}
