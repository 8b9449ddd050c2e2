package setup

import (
	"strings"
	"testing"
)

func TestLackingVariables(t *testing.T) {
	for _, c := range []struct{ shell, agent, want string }{
		{"LANG=C http_proxy=", "", ""},
		{"http_proxy=a no_proxy=b", "", "http_proxy no_proxy"},
		{"HTTPS_PROXY=a", "https_proxy=a", ""},
		{"HTTPS_PROXY=a", "https_proxy=a HTTPS_PROXY=old", "https_proxy"},
		{"no_proxy=b", "", ""},
		{"http_proxy=a no_proxy=b", "http_proxy=a", "no_proxy"},
		{"SSL_CERT_FILE=/ca.pem", "http_proxy=a", "SSL_CERT_FILE"},
	} {
		if got := strings.Join(lackingVariables(strings.Fields(c.shell), strings.Fields(c.agent)), " "); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}
