package notify

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"regexp"
	"strings"
	"testing"
)

// fakeService replaces the services on the internet, which no test may reach. It replaces the
// transport of the process, and listens on loopback for the services that have their own transport.
type fakeService struct {
	status   int // 0: the connection fails
	answer   string
	requests chan string
}

func (f *fakeService) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var body []byte
	if r.Body != nil {
		body, _ = io.ReadAll(r.Body)
	}
	f.requests <- fmt.Sprintf("%s %s %v %s", r.Method, r.URL, r.Header, body)
	w.WriteHeader(f.status)
	io.WriteString(w, f.answer)
}

func (f *fakeService) RoundTrip(r *http.Request) (*http.Response, error) {
	if f.status == 0 {
		return nil, errors.New("connection refused")
	}
	w := httptest.NewRecorder()
	f.ServeHTTP(w, r)
	return w.Result(), nil
}

// sendToFake returns the last request, and why the message was not delivered.
func sendToFake(to string, status int, answer string) (request, why string) {
	return sendMessageToFake(to, Message{Title: "Zürich", Text: "quorum-lost"}, status, answer)
}

func sendMessageToFake(to string, m Message, status int, answer string) (request, why string) {
	f := &fakeService{status, answer, make(chan string, 100)}
	server := httptest.NewServer(f)
	defer server.Close()
	defer func(before http.RoundTripper) { http.DefaultTransport = before }(http.DefaultTransport)
	http.DefaultTransport = f
	why = send(order{URL: strings.ReplaceAll(to, "LOOPBACK", server.Listener.Addr().String()), Message: m})
	for len(f.requests) > 0 {
		request = <-f.requests
	}
	return request, why
}

const (
	uuid     = "11111111-2222-3333-4444-555555555555"
	hex32    = "0123456789abcdef0123456789abcdef"
	workflow = "https://flow.example.net/workflows/1/invoke?sp=%2Frun&sig=s"
)

// TestServices checks that each service gets the text in the request that it expects, and that a
// refusal does not count as delivered.
func TestServices(t *testing.T) {
	card := "POST " + regexp.QuoteMeta(workflow) + ` .*"AdaptiveCard".*vnd.microsoft.card.adaptive.*"type":"message"`
	for _, c := range []struct {
		url, request string
		status       int
		answer       string
	}{
		{"bark://:key@example.net", `POST https://example.net/push .*"device_key":"key"`, 200, `{"code":200}`},
		{"discord://token@123", `POST https://discord.com/api/webhooks/123/token\?wait=true`, 200, ""},
		{"googlechat://chat.googleapis.com/v1/spaces/s/messages?key=k&token=t", `POST .*/v1/spaces/s/messages\?key=k&token=t .*"text"`, 200, ""},
		{"gotify://LOOPBACK/Aaa.bbb.ccc.ddd?disabletls=yes", `POST /message\?token=Aaa`, 200, ""},
		{"gotify://LOOPBACK/sub/gtfya." + hex32 + "?disabletls=yes&priority=8", `POST /sub/message .*X-Gotify-Key:\[gtfya.*"priority":8`, 200, ""},
		{"ifttt://key/?events=e", `POST https://maker.ifttt.com/trigger/e/with/key/key`, 200, ""},
		{"join://shoutrrr:key@join/?devices=d", `/messaging/v1/sendPush\?apikey=key`, 200, `{"success":true}`},
		{"lark://open.larksuite.com/token", `POST .*/open-apis/bot/v2/hook/token`, 200, ""},
		{"matrix://:token@example.net/", `PUT .*/_matrix/client/v3/rooms/r/send/m.room.message/[\w-]+ .*Bearer token`, 200, `{"joined_rooms":["r"]}`},
		{"mattermost://LOOPBACK/token?disabletls=yes", `POST /hooks/token .*"text"`, 200, ""},
		{"notifiarr://key?channel=1", `POST .*/notification/passthrough/key`, 200, ""},
		{"ntfy://LOOPBACK/topic?scheme=http", `POST .*/topic .*Title:\[=\?UTF-8\?`, 200, ""},
		{"opsgenie://api.opsgenie.com/key", `POST .*/v2/alerts .*GenieKey key`, 202, ""},
		{"pagerduty:///" + hex32, `POST https://events.pagerduty.com:443/v2/enqueue .*"summary".*"routing_key".*"trigger"`, 202, ""},
		{"pushbullet://o." + hex32 + "/device", `POST https://api.pushbullet.com/v2/pushes .*Access-Token`, 200, `{"type":"note","title":"Zürich","body":"quorum-lost","active":true}`},
		{"pushover://shoutrrr:token@user", `POST https://api.pushover.net/1/messages.json .*token=token&user=user`, 200, ""},
		{"rocketchat://example.net/a/b", `POST https://example.net/hooks/a/b`, 200, ""},
		{"signal://example.net/+1555000/+1555001", `POST .*/v2/send .*"recipients"`, 201, ""},
		{"slack://hook:TAAAAAAAAAA-BBBBBBBBBBB-123456789123456789123456@webhook", `POST https://hooks.slack.com/services/TAAAAAAAAAA/BBBBBBBBBBB/`, 200, "ok"},
		{"teams+" + workflow, card, 202, ""},
		{"teams://?host=" + url.QueryEscape(workflow), card, 202, ""},
		{"telegram://1:token@telegram?chats=2", `POST https://api.telegram.org/bot1:token/sendMessage .*"chat_id": "2"`, 200, `{"ok":true}`},
		{"telegram://1:token@telegram?chats=2&parsemode=MarkdownV2", `"parse_mode": "HTML"`, 200, `{"ok":true}`},
		{"wecom://" + uuid, `POST .*/webhook/send\?key=.*"msgtype":"text"`, 200, ""},
		{"zulip://bot%40example.net:key@example.net/?stream=ops", `POST .*/api/v1/messages .*content=quorum-lost&to=ops&topic=swarmdr&type=stream`, 200, ""},
	} {
		if err := errors.Join(CheckURL(c.url), CheckService(c.url)); err != nil {
			t.Errorf("%s: %v", c.url, err)
		}
		request, why := sendToFake(c.url, c.status, cmp.Or(c.answer, "{}"))
		if why != "" || !strings.Contains(request, "quorum-lost") || !regexp.MustCompile("(?s)"+c.request).MatchString(request) {
			t.Errorf("%s: %q, after %s", c.url, why, request)
		}
		if _, why := sendToFake(c.url, http.StatusForbidden, "<html>a proxy refuses</html>"); !strings.HasSuffix(why, permanently) {
			t.Errorf("%s: a refusal gives %q", c.url, why)
		}
		if _, why := sendToFake(c.url, http.StatusServiceUnavailable, "error 404"); why != "it answered 503 Service Unavailable" {
			t.Errorf("%s: an outage gives %q", c.url, why)
		}
		if strings.Contains(c.url, "LOOPBACK") {
			continue
		}
		if _, why := sendToFake(c.url, 0, ""); why == "" || strings.HasSuffix(why, permanently) {
			t.Errorf("%s: no connection gives %q", c.url, why)
		}
	}
}

func TestDeadAddresses(t *testing.T) {
	for to, want := range map[string]string{
		"teams://" + uuid + "@" + uuid + "/" + hex32 + "/" + uuid + "/x?host=a.webhook.office.com": "Workflows",
		"teams+https://a.webhook.office.com/webhookb2/" + uuid:                                     "Workflows",
		"generic+https://outlook.office.com/webhook/" + uuid:                                       "Workflows",
		"zulip://bot:key@example.net/":                                                             "stream",
		"zulip://bot:key@example.net:8443/?stream=ops":                                             "port 443",
		"slack://xoxp:1111111111-2222222222-3333333333-" + hex32 + "@C1":                           "bot token",
		"notifiarr://key": "channel",
	} {
		request, why := sendToFake(to, http.StatusOK, "1")
		if request != "" || !strings.Contains(why, want) || CheckService(to) == nil {
			t.Errorf("%s: %q, after %q", to, why, request)
		}
	}
	if _, why := sendToFake("matrix://:token@example.net/", http.StatusOK, `{"joined_rooms":[]}`); !strings.Contains(why, "no room") {
		t.Errorf("a Matrix user without a room: %q", why)
	}
}

func TestMatrixJoinsWithAnObject(t *testing.T) {
	request, _ := sendToFake("matrix://:token@example.net/?rooms=!r:example.net", http.StatusForbidden, "{}")
	if !strings.Contains(request, "/v3/join/") || !strings.HasSuffix(request, " {}") {
		t.Errorf("the request is %s", request)
	}
}

func TestJoinRefusesInTheBody(t *testing.T) {
	if _, why := sendToFake("join://shoutrrr:key@join/?devices=d", http.StatusOK, `{"success":false}`); why == "" {
		t.Error("a refusal counts as delivered")
	}
}
