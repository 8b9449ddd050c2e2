package notify_test

import (
	"bytes"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"mime"
	"net/http/httptest"
	"net/mail"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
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

// received returns the mails in a directory.
func received(t *testing.T, dir string) (mails []string) {
	t.Helper()
	files, err := filepath.Glob(dir + "/new/*")
	require.NoError(t, err)
	for _, file := range files {
		data, err := os.ReadFile(file)
		require.NoError(t, err)
		mails = append(mails, string(data))
	}
	return mails
}

func TestMailWithBadRecipients(t *testing.T) {
	port, dir := mailServer(t)
	targets, _, err := notify.ReadTargets(t.Context(), config.Notify{URLs: []string{
		"smtp://127.0.0.1:" + port + "/?from=s@example.org&to=Ann <ann+ops@example.org>; gone@example.org, full@example.org&to=root,",
	}})
	require.NoError(t, err)
	n, stop := start(t, notify.Options{Targets: targets, Deliver: child(t)})
	n.Update(report(t, []string{"0s", "fail=hot:1"}))
	for begin := time.Now(); len(received(t, dir)) < 4 && time.Since(begin) < tier.Timeout; {
		time.Sleep(20 * time.Millisecond)
	}
	stop()
	var got []string
	for _, text := range received(t, dir) {
		m, err := mail.ReadMessage(strings.NewReader(text))
		require.NoError(t, err)
		got = append(got, m.Header.Get("X-RcptTo")+" "+strings.TrimPrefix(m.Header.Get("Subject"), "swarmdr m1: "))
	}
	slices.Sort(got)
	const alarm, notice = "the schedule hot fails: 1 run in a row, last success never", "notifications cannot be delivered to smtp 127.0.0.1 to gone@example.org"
	if want := []string{"ann+ops@example.org " + notice, "ann+ops@example.org " + alarm, "root " + notice, "root " + alarm}; !slices.Equal(got, want) {
		t.Errorf("got %q", got)
	}
	want := []string{"smtp 127.0.0.1 to gone@example.org: not delivered: it answered 550 to the recipient (a permanent refusal)"}
	if !slices.Equal(n.Failing(), want) {
		t.Errorf("failing: %q", n.Failing())
	}
	if err := child(t)(limited(t), targets[2], message()); err == nil || errors.Is(err, notify.ErrRefused) {
		t.Errorf("a full mailbox: %v", err)
	}
}

// certificate returns the files of a certificate that no client trusts.
func certificate(t *testing.T) (certFile, keyFile string) {
	t.Helper()
	s := httptest.NewTLSServer(nil)
	s.Close()
	key, err := x509.MarshalPKCS8PrivateKey(s.TLS.Certificates[0].PrivateKey)
	require.NoError(t, err)
	certFile, keyFile = t.TempDir()+"/cert", t.TempDir()+"/key"
	require.NoError(t, os.WriteFile(certFile, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: s.Certificate().Raw}), 0o600))
	require.NoError(t, os.WriteFile(keyFile, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}), 0o600))
	return certFile, keyFile
}

// TestMailURLs covers the parameters of shoutrrr's URLs.
func TestMailURLs(t *testing.T) {
	cert, key := certificate(t)
	ports, dirs := map[string]string{}, map[string]string{}
	ports["plain"], dirs["plain"] = mailServer(t)
	ports["starttls"], dirs["starttls"] = mailServer(t, "--tlscert", cert, "--tlskey", key)
	ports["smtps"], dirs["smtps"] = mailServer(t, "--smtpscert", cert, "--smtpskey", key)
	const both = "from=s@example.org&to=o@example.org"
	for i, c := range []struct{ server, login, query, inMail, failure string }{
		{"plain", "", "FromAddress=s+a@example.org&ToAddresses=o@example.org&subject=x&timeout=5s&clienthost=auto", "X-MailFrom: s+a@example.org", ""},
		{"plain", "", "from=swarmdr&to=root", "X-MailFrom: swarmdr\n", ""},
		{"plain", "", "from=Swarm Ops <s@example.org>&to=o@example.org", `From: "Swarm Ops" <s@example.org>`, ""},
		{"plain", "", both + "&usehtml=yes&encryption=None", "<pre>", ""},
		{"plain", "ops:x@", both + "&auth=None", "To: o@example.org", ""},
		{"plain", "", both + "&requirestarttls=yes", "", "it offers no TLS"},
		{"starttls", "", both, "", "its certificate is not trusted"},
		{"starttls", "", both + "&starttls=no", "", "it answered 530 to the sender (a permanent refusal)"},
		{"starttls", "ops:pa%20ss@", both + "&skiptlsverify=yes&encryption=ExplicitTLS", "Auto-Submitted", ""},
		{"starttls", "ops:pa%20ss@", both + "&skiptlsverify=yes&clienthost=login.example", "Date: ", ""},
		{"starttls", "ops:" + canary + "@", both + "&skiptlsverify=yes", "", "it answered 535 to the connection or the login (a permanent refusal)"},
		{"starttls", "ops:pa%20ss@", both + "&skiptlsverify=yes&auth=CRAMMD5", "Date: ", ""},
		{"starttls", "ops:token@", both + "&skiptlsverify=yes&auth=OAuth2", "Date: ", ""},
		{"smtps", "", both + "&skiptlsverify=yes&encryption=ImplicitTLS", "Message-ID", ""},
		{"smtps", "", both + "&encryption=ImplicitTLS", "", "its certificate is not trusted"},
	} {
		url, m := "smtp://"+c.login+"127.0.0.1:"+ports[c.server]+"/?"+c.query, notify.Message{Title: fmt.Sprintf("case %d.", i), Text: "text"}
		require.NoError(t, notify.CheckURL(url))
		err := child(t)(limited(t), target(t, url).Recipients()[0], m)
		if c.failure != "" {
			wantFailure(t, err, c.failure)
			continue
		}
		mails := received(t, dirs[c.server])
		if err != nil || !slices.ContainsFunc(mails, func(s string) bool { return strings.Contains(s, m.Title) && strings.Contains(s, c.inMail) }) {
			t.Errorf("%s: %v; no %q in %s", url, err, c.inMail, mails)
		}
	}
}
