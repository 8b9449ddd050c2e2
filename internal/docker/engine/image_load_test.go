package engine_test

import (
	"io"
	"net/http"
	"strings"
	"testing"
)

// TestLoadThatCannotUnpack has the answer of the containerd store, which succeeds.
func TestLoadThatCannotUnpack(t *testing.T) {
	c := serveEngine(t, "1.51", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		_, _ = io.WriteString(w, `{"stream":"Loaded image ID: sha256:1\n"}{"stream":"Error unpacking image sha256:1: no space left on device\n"}`)
	})
	if _, err := c.LoadImage(t.Context(), strings.NewReader("")); err == nil || !strings.Contains(err.Error(), "no space left") {
		t.Errorf("got the error %v", err)
	}
}
