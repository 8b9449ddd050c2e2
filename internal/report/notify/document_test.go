package notify_test

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/report/notify"
)

// documentedURL returns the example for a service from the first table of docs/notifications.md.
func documentedURL(t *testing.T, service string) string {
	t.Helper()
	page, err := os.ReadFile("../../../docs/notifications.md")
	require.NoError(t, err)
	row := regexp.MustCompile("(?m)^\\| " + service + " \\| `(\\S+://\\S+)` \\|$").FindSubmatch(page)
	if row == nil {
		t.Fatalf("the page has no URL for %s", service)
	}
	return string(row[1])
}

// deliverAt sends a message to a URL whose host is replaced. The sender trusts the certificate in certFile.
func deliverAt(t *testing.T, raw, host, certFile string) {
	t.Helper()
	u, err := url.Parse(raw)
	require.NoError(t, err)
	u.Host = host
	t.Setenv("SSL_CERT_FILE", certFile)
	require.NoError(t, child(t)(limited(t), target(t, u.String()), message()))
}

// The URLs of Slack and Telegram cannot name another server. TestServices checks the requests for these formats.
func TestDocumentedURLsAreValid(t *testing.T) {
	for _, service := range []string{"mail", "Slack", "Telegram", "ntfy", "webhook"} {
		require.NoError(t, notify.CheckURL(documentedURL(t, service)))
		require.NoError(t, notify.CheckService(documentedURL(t, service)))
	}
}

func TestDocumentedMailIsDelivered(t *testing.T) {
	cert, key := certificate(t)
	port, dir := mailServer(t, "--tlscert", cert, "--tlskey", key)
	deliverAt(t, strings.Replace(documentedURL(t, "mail"), "USER:PASSWORD", "ops:pa%20ss", 1), "127.0.0.1:"+port, cert)
	if mails := received(t, dir); len(mails) != 1 || !strings.Contains(mails[0], "X-RcptTo: ops@example.net") {
		t.Errorf("the server received %q", mails)
	}
}

// A plain HTTPS server stands in for ntfy.
func TestDocumentedRequestsAreDelivered(t *testing.T) {
	cert, _ := certificate(t) // all servers of httptest have this certificate
	for service, want := range map[string]string{
		"ntfy":    "POST /TOPIC " + message().Text,
		"webhook": fmt.Sprintf(`POST /swarm {"message":%q,"title":%q}`, message().Text, message().Title),
	} {
		t.Run(service, func(t *testing.T) {
			var got string
			s := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				body, _ := io.ReadAll(r.Body)
				got += fmt.Sprintf("%s %s %s", r.Method, r.URL.Path, body)
				io.WriteString(w, "{}")
			}))
			defer s.Close()
			deliverAt(t, documentedURL(t, service), s.Listener.Addr().String(), cert)
			s.Close() // waits for the handler
			if got != want {
				t.Errorf("the server received %q, want %q", got, want)
			}
		})
	}
}
