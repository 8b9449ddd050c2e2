package notify_test

import (
	"bytes"
	"mime"
	"net/mail"
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/report/notify"
)

// TestMailHeaders uses a real server, which adds no Message-ID.
func TestMailHeaders(t *testing.T) {
	const title = "Zürich…\nBcc: x@example.org"
	port, dir := mailServer(t)
	to := target(t, "smtp://127.0.0.1:"+port+"/?from=swarmdr@example.org&fromname=Ops,+B%C3%BCro&to=ops@example.org")
	for range 2 {
		require.NoError(t, child(t)(limited(t), to, notify.Message{Title: title, Text: "text"}))
	}
	files, err := filepath.Glob(dir + "/new/*")
	require.NoError(t, err)
	ids := map[string]bool{}
	for _, file := range files {
		data, err := os.ReadFile(file)
		require.NoError(t, err)
		m, err := mail.ReadMessage(bytes.NewReader(data))
		require.NoError(t, err)
		subject, err := new(mime.WordDecoder).DecodeHeader(m.Header.Get("Subject"))
		require.NoError(t, err)
		from, err := mail.ParseAddress(m.Header.Get("From"))
		require.NoError(t, err)
		id := m.Header.Get("Message-ID")
		if !regexp.MustCompile(`^<\w+@example\.org>$`).MatchString(id) || subject != title || from.Name != "Ops, Büro" || m.Header.Get("Bcc") != "" {
			t.Errorf("got\n%s", data)
		}
		ids[id] = true
	}
	if len(ids) != 2 {
		t.Errorf("two mails have the IDs %v", ids)
	}
}
