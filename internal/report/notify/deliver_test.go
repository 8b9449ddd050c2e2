package notify_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/report/notify"
)

// canary replaces the passwords, tokens and keys in URLs.
const canary = "swarmdr-canary-58f1"

func message() notify.Message {
	return notify.Message{Title: "swarmdr m1: the quorum is lost", Text: "the quorum is lost\nRunbook: quorum-lost"}
}

// server starts a real server on loopback and returns its URL for shoutrrr.
func server(t *testing.T, handle http.HandlerFunc) string {
	t.Helper()
	s := httptest.NewServer(handle)
	t.Cleanup(s.Close)
	return strings.Replace(s.URL, "http://", "generic+http://", 1) + "/hook/" + canary
}

func TestWebhook(t *testing.T) {
	var got map[string]string
	var path string
	url := server(t, func(_ http.ResponseWriter, r *http.Request) {
		path = r.URL.Path
		if err := json.NewDecoder(r.Body).Decode(&got); err != nil {
			t.Error(err)
		}
	})
	to := target(t, url+"?template=json")
	if err := child(t)(limited(t), to, message()); err != nil {
		t.Fatal(err)
	}
	if path != "/hook/"+canary || got["title"] != message().Title || got["message"] != message().Text {
		t.Errorf("%s got %v", path, got)
	}
}

func TestMail(t *testing.T) {
	port, dir := mailServer(t)
	to := target(t, "smtp://127.0.0.1:"+port+"/?from=swarmdr@example.org&to=ops@example.org")
	if err := child(t)(limited(t), to, message()); err != nil {
		t.Fatal(err)
	}
	files, err := filepath.Glob(dir + "/new/*")
	if err != nil || len(files) != 1 {
		t.Fatalf("%v, %v", files, err)
	}
	mail, err := os.ReadFile(files[0])
	if err != nil {
		t.Fatal(err)
	}
	for _, part := range []string{"Subject: " + message().Title, "To: ops@example.org", "the quorum is lost\nRunbook: quorum-lost"} {
		if !strings.Contains(strings.ReplaceAll(string(mail), "\r", ""), part) {
			t.Errorf("no %q in %s", part, mail)
		}
	}
}

// TestMailRefused uses a real server without passwords.
func TestMailRefused(t *testing.T) {
	port, dir := mailServer(t)
	to := target(t, "smtp://"+canary+":"+canary+"@127.0.0.1:"+port+"/?from=a@example.org&to=b@example.org")
	wantFailure(t, child(t)(limited(t), to, message()), "smtp 127.0.0.1: not delivered: ")
	if files, err := filepath.Glob(dir + "/new/*"); err != nil || len(files) != 0 {
		t.Errorf("%v, %v", files, err)
	}
}

// wantFailure expects an error with the reason and nothing of the URL.
func wantFailure(t *testing.T, err error, want string) {
	t.Helper()
	if !errors.Is(err, notify.ErrNotDelivered) || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want %q", err, want)
	}
	if err != nil && (strings.Contains(err.Error(), canary) || strings.Contains(err.Error(), "://")) {
		t.Errorf("the URL is in %v", err)
	}
}

// A login page returns 200 to a client that follows the redirect.
func TestRedirectIsNoDelivery(t *testing.T) {
	for _, url := range []string{
		"generic+http://HOST/hook",
		"mattermost://HOST/token?disabletls=yes",
		"ntfy://HOST/topic?scheme=http",
		"gotify://HOST/Aaa.bbb.ccc.ddd?disabletls=yes",
	} {
		t.Run(url, func(t *testing.T) {
			var redirected atomic.Bool
			login := server(t, func(w http.ResponseWriter, r *http.Request) {
				if r.Method != http.MethodPost {
					fmt.Fprint(w, "{}")
					return
				}
				redirected.Store(true)
				http.Redirect(w, r, "/login", http.StatusFound)
			})
			to := target(t, strings.Replace(url, "HOST", strings.Split(login, "/")[2], 1))
			wantFailure(t, child(t)(limited(t), to, message()), "not delivered: it redirects to a page")
			if !redirected.Load() {
				t.Error("it failed before it got the redirect")
			}
		})
	}
}

func TestDeliverFails(t *testing.T) {
	answers := func(code int) string {
		return server(t, func(w http.ResponseWriter, _ *http.Request) { http.Error(w, canary, code) })
	}
	tls := httptest.NewTLSServer(http.NotFoundHandler())
	t.Cleanup(tls.Close)
	closesAfter := func(text string) string {
		return server(t, func(w http.ResponseWriter, r *http.Request) {
			_, _ = io.Copy(io.Discard, r.Body) // or closing would reset the connection
			if conn, _, err := w.(http.Hijacker).Hijack(); err == nil {
				fmt.Fprint(conn, text)
				conn.Close()
			}
		})
	}
	for _, c := range []struct{ name, url, want string }{
		{"500", answers(500), "generic 127.0.0.1: not delivered: it answered 500 Internal Server Error"},
		{"404", answers(404), "it answered 404 Not Found"},
		{"redirects to itself", server(t, func(w http.ResponseWriter, r *http.Request) {
			http.Redirect(w, r, r.URL.Path, http.StatusTemporaryRedirect)
		}), "it redirects too many times"},
		{"refused", "generic+http://127.0.0.1:1/" + canary, "the connection was refused"},
		{"unknown certificate", strings.Replace(tls.URL, "https", "generic+https", 1) + "/" + canary, "its certificate is not trusted"},
		{"unknown certificate of ntfy", strings.Replace(tls.URL, "https", "ntfy", 1) + "/" + canary, "its certificate is not trusted"},
		{"ntfy without TLS verification", strings.Replace(tls.URL, "https", "ntfy", 1) + "/" + canary + "?disabletlsverification=yes", "it answered 404"},
		{"no TLS", strings.Replace(answers(200), "http:", "https:", 1), "it does not support TLS"},
		{"closes", closesAfter(""), "it closed the connection"},
		{"no HTTP", closesAfter(canary + "\r\n"), "the cause is unknown: check the URL"},
		{"mail refused", "smtp://u:" + canary + "@127.0.0.1:1/?from=a@b.c&to=d@e.f", "smtp 127.0.0.1: not delivered: the connection was refused"},
		{"mail without addresses", "smtp://u:" + canary + "@127.0.0.1/", "another URL format"},
		{"a bad token", "telegram://" + canary + "@telegram?chats=1", "telegram: not delivered"},
	} {
		t.Run(c.name, func(t *testing.T) {
			wantFailure(t, child(t)(limited(t), target(t, c.url), message()), c.want)
		})
	}
}

// TestDeliverTimesOut checks that a server that never responds does not block the delivery.
func TestDeliverTimesOut(t *testing.T) {
	unresponsive, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { unresponsive.Close() })
	for _, scheme := range []string{"smtp://%s/?from=a@b.c&to=d@e.f&timeout=1h", "generic+http://%s/" + canary} {
		ctx, cancel := context.WithTimeout(limited(t), 500*time.Millisecond)
		begin := time.Now()
		err := child(t)(ctx, target(t, fmt.Sprintf(scheme, unresponsive.Addr())), message())
		cancel()
		wantFailure(t, err, context.DeadlineExceeded.Error())
		if took := time.Since(begin); took > tier.Timeout {
			t.Errorf("%s: %s", scheme, took)
		}
	}
}

// TestEndlessAnswer checks that an endless answer does not fill the memory.
func TestEndlessAnswer(t *testing.T) {
	var sent atomic.Int64
	url := server(t, func(w http.ResponseWriter, _ *http.Request) {
		block := make([]byte, 1<<16)
		for err := error(nil); err == nil; sent.Add(int64(len(block))) {
			_, err = w.Write(block)
		}
	})
	if err := child(t)(limited(t), target(t, url), message()); err != nil {
		t.Error(err)
	}
	if n := sent.Load(); n > 64<<20 {
		t.Errorf("%d bytes were sent", n)
	}
}

func TestTargets(t *testing.T) {
	for url, want := range map[string]string{
		"smtp://u:p@mail.example.org:587/?from=a@b.c&to=d@e.f":         "smtp mail.example.org",
		"generic+https://hooks.example.org/" + canary:                  "generic hooks.example.org",
		"generic://hooks.example.org/" + canary:                        "generic hooks.example.org",
		"slack://hook:" + canary + "@webhook":                          "slack",
		"discord://" + canary + "@" + canary:                           "discord",
		"teams://" + canary + "@" + canary + "/x/y?host=z.example.org": "teams",
		"telegram://1:" + canary + "@telegram?chats=1":                 "telegram",
		"pushbullet://" + canary:                                       "pushbullet",
		"ifttt://" + canary + "/?events=x":                             "ifttt",
		"pushover://shoutrrr:" + canary + "@" + canary:                 "pushover",
		"ntfy://ntfy.example.org/" + canary:                            "ntfy ntfy.example.org",
		"notifiarr://" + canary:                                        "notifiarr",
		" gotify://gotify.example.org/" + canary + "\n":                "gotify gotify.example.org",
	} {
		to := target(t, url)
		if to.String() != want {
			t.Errorf("%q, want %q", to, want)
		}
		for _, verb := range []string{"%s", "%q", "%v", "%+v", "%#v", "%x", "%d"} {
			if text := fmt.Sprintf(verb, to) + fmt.Sprintf(verb, &struct{ T notify.Target }{to}); strings.Contains(text, canary) {
				t.Errorf("%s shows %s", verb, text)
			}
		}
		if data, err := json.Marshal(to); err != nil || strings.Contains(string(data), canary) {
			t.Errorf("JSON: %s, %v", data, err)
		}
	}
	for _, url := range []string{"", canary, "https://hooks.example.org/" + canary, "nonesuch://" + canary, "logger://", "smtp://%zz" + canary} {
		if _, err := notify.ParseTarget(url); !errors.Is(err, notify.ErrTarget) || strings.Contains(err.Error(), canary) {
			t.Errorf("%q: %v", url, err)
		}
	}
}

func TestServeRefusesWhatIsNoOrder(t *testing.T) {
	for _, text := range []string{"", "{", `{"url":1}`, `{"url":"` + strings.Repeat("a", 2<<20)} {
		if err := notify.Serve(strings.NewReader(text), io.Discard); err == nil {
			t.Errorf("%.20q was taken", text)
		}
	}
}
