package notify_test

import (
	"errors"
	"net"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/report/notify"
)

func TestCheckURL(t *testing.T) {
	for _, good := range []string{
		"smtp://ops:pa%20ss@mail.example.net:587/?from=a@example.net&to=b@example.net",
		"smtp://mail.example.net:25/?from=a@example.net&to=b@example.net,c@example.net",
		"generic+https://example.net/hook?token=x",
		"generic://example.net/hook",
		"slack://hook:AAAAAAAAA-BBBBBBBBB-123456789123456789123456@webhook",
		"discord://token@123456789",
		"telegram://110201543:AAHdqTcvCH1vGWJxfSeofSAs0K5PALDsaw@telegram?chats=@channel",
		"ntfy://ntfy.sh/topic",
		"gotify://example.net/Aaa.bbb.ccc.ddd",
		"matrix://:token@example.net/",
		"mattermost://example.net/token",
	} {
		if err := notify.CheckURL(good); err != nil {
			t.Errorf("%s: %v", good, err)
		}
	}
	for _, bad := range []string{
		"smtp://canary:canary@mail.example.net:587/?from=a@example.net", // without a recipient
		"smtp://mail.example.net:twenty/?from=canary&to=canary",
		"smtp://mail.example.net:25/?from=canary&to=canary&canary=1",
		"slack://canary", "slack://canary@webhook", "discord://canary", "telegram://canary@telegram",
		"telegram://canary@telegram?chats=canary", "pushover://shoutrrr:canary@",
		"opsgenie://canary", "rocketchat://canary", "teams://canary", "zulip://canary",
		"nope://canary", "canary", "https://canary@example.net", "", "://", "smtp://%zz", "slack:canary",
	} {
		err := notify.CheckURL(bad)
		if !errors.Is(err, notify.ErrTarget) {
			t.Errorf("%s: %v", bad, err)
			continue
		}
		if strings.Contains(err.Error(), "canary") {
			t.Errorf("%s: the error quotes it: %v", bad, err)
		}
	}
}

// The library logs in when it parses a matrix URL. CheckURL prevents that.
func TestCheckURLSendsNoRequest(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	asked := make(chan bool, 1)
	go func() {
		if c, err := l.Accept(); err == nil {
			asked <- true
			c.Close()
		}
	}()
	for _, scheme := range []string{
		"bark", "discord", "generic", "googlechat", "gotify", "ifttt", "join", "lark", "matrix", "mattermost", "notifiarr", "ntfy",
		"opsgenie", "pagerduty", "pushbullet", "pushover", "rocketchat", "signal", "slack", "smtp", "teams", "telegram", "wecom", "zulip",
	} {
		for _, rest := range []string{"user:password@", ":token@", "token@", ""} {
			_ = notify.CheckURL(scheme + "://" + rest + l.Addr().String() + "/token?disabletls=yes&disableTLS=yes&to=a@b&from=a@b")
		}
	}
	select {
	case <-asked:
		t.Error("a server was asked")
	default:
	}
}
