package notify

import (
	"net/http"
	"regexp"
	"strings"
	"testing"
)

func TestListsAsPeopleTypeThem(t *testing.T) {
	const mail = "smtp://h/?from=s@x&"
	for raw, want := range map[string]string{
		mail + "to=a@x,b@y":                                  "a@x|b@y",
		mail + "to=a@x, b@y":                                 "a@x|b@y",
		mail + "to=a@x,%20b@y":                               "a@x|b@y",
		mail + "to=a%40x%2C+b%40y":                           "a@x|b@y",
		mail + "to=a@x b@y":                                  "a@x|b@y",
		mail + "to=a@x+b@y":                                  "a@x|b@y",
		mail + "to=a@x;b@y; ":                                "a@x|b@y",
		mail + "to=,a@x,,b@y,":                               "a@x|b@y",
		mail + "to=a@x&To=b@y&toaddresses=a@x":               "a@x|b@y",
		mail + "to=Ann Lee <a@x>, <b@y>":                     "a@x|b@y",
		mail + "to=Ann+Lee+%3Ca%40x%3E%2C+Bo+%3Cb%40y%3E":    "a@x|b@y",
		mail + `to="Lee, Ann; a@z" <a@x>; Doe, Bo <b@y>`:     "a@x|b@y",
		mail + "to=a@x (Ann, ops), mailto:b@y":               "a@x|b@y",
		mail + "to=a+t@x,b%2Bt@y,c%20t@z,Di <d+t@z>,e++t@z":  "a+t@x|b+t@y|c+t@z|d+t@z|e++t@z",
		mail + "to=+4915@sms,+4916@sms, 17@sms":              "+4915@sms|+4916@sms|17@sms",
		mail + "to=root, Bo <b@y>,o'neil@[127.0.0.1],backup": "root|b@y|o'neil@[127.0.0.1]|backup",
		mail + "to=, ;":                                      "",
		"telegram://1:t@telegram?chats=1, -2;@c&chats=3,":    "1|-2|@c|3",
		"matrix://:t@h/?rooms=#a:h, #b:h;!c:h,":              "#a:h|#b:h|!c:h",
		"ifttt://key/?events=a, b":                           "a|b",
		"pushover://s:t@u?devices=a, b&devices=c,":           "a,b,c",
		"join://s:k@join/?devices=a; b":                      "a,b",
		"signal://h/+1/+2?to=+3, +4":                         "+3,+4",
		"pushbullet://token/a,b/#c":                          "a|b|#c",
		"generic://h/?to=a,b":                                "",
	} {
		urls, names := splitURL(raw)
		if got := strings.Join(names, "|"); got != want {
			t.Errorf("%s: %s, want %s", raw, got, want)
		}
		for i, name := range names { // the child process splits again
			if again, one := splitURL(urls[i]); len(again) != 1 || one[0] != name {
				t.Errorf("%s: %s has the recipients %q", raw, urls[i], one)
			}
		}
	}
}

func TestNamesOfRecipients(t *testing.T) {
	for raw, want := range map[string]string{
		"smtp://u:p@h/?from=s@x&to=a@x;b@y":          "smtp h to a@x|smtp h to b@y",
		"smtp://u:p@h/?from=s@x&to=a@x,":             "smtp h",
		"telegram://1:token@telegram?chats=1;2":      "telegram to recipient 1|telegram to recipient 2",
		"matrix://:token@h/?rooms=#ops:example.net,": "matrix h",
	} {
		to, err := ParseTarget(raw)
		if err != nil || CheckURL(raw) != nil {
			t.Fatalf("%s: %v, %v", raw, err, CheckURL(raw))
		}
		var names []string
		for _, r := range to.Recipients() {
			names = append(names, r.String())
		}
		if got := strings.Join(names, "|"); got != want {
			t.Errorf("%s: %s, want %s", raw, got, want)
		}
	}
}

func TestPriorities(t *testing.T) {
	const gotify, gotify3 = "gotify://LOOPBACK/Aaa.bbb.ccc.ddd?disabletls=yes", "gotify://LOOPBACK/gtfya." + hex32 + "?disabletls=yes"
	for _, c := range []struct{ url, critical, other string }{
		{gotify, `"priority": ?8`, `"priority": ?5`},
		{gotify3, `"priority": ?8`, `"priority": ?5`},
		{gotify + "&priority=0", `"priority": ?0`, `"priority": ?0`},
		{gotify3 + "&Priority=2", `"priority": ?2`, `"priority": ?2`},
		{"ntfy://LOOPBACK/topic?scheme=http", `Priority:\[High`, `Priority:\[Default`},
		{"ntfy://LOOPBACK/topic?scheme=http&priority=min", `Priority:\[Min`, `Priority:\[Min`},
		{"pushover://shoutrrr:token@user", `priority=1`, `priority=0`},
		{"pushover://shoutrrr:token@user?priority=-1", `priority=-1`, `priority=-1`},
		{"pushover://shoutrrr:token@user?priority=2", `user=user&priority=2&retry=60&expire=3600$`, `priority=2`},
		{"opsgenie://api.opsgenie.com/key", `"priority":"P1"`, `"message"`},
		{"opsgenie://api.opsgenie.com/key?priority=P4", `"priority":"P4"`, `"priority":"P4"`},
		{"pagerduty:///" + hex32, `"severity":"error"`, `"severity":"error"`},
		{"pagerduty:///" + hex32 + "?severity=critical", `"severity":"critical"`, `"severity":"critical"`},
		{"telegram://1:token@telegram?chats=2", `"disable_notification": false`, `"disable_notification": false`},
		{"matrix://:token@example.net/", `"m.text"`, `"m.text"`},              // clients mute m.notice
		{"join://shoutrrr:key@join/?devices=d", `title=title`, `title=title`}, // no notification without a title
	} {
		for critical, want := range map[bool]string{true: c.critical, false: c.other} {
			m := Message{Title: "title", Text: "text", Critical: critical}
			request, why := sendMessageToFake(c.url, m, http.StatusOK, `{"ok":true,"success":true,"joined_rooms":["r"]}`)
			if why != "" || !regexp.MustCompile(want).MatchString(request) {
				t.Errorf("%s, critical %t: %q, no %s in %s", c.url, critical, why, want, request)
			}
		}
	}
}

func TestPermanentStatuses(t *testing.T) {
	for status, want := range map[int]bool{400: true, 401: true, 404: true, 410: true, 408: false, 429: false, 499: false, 500: false, 502: false} {
		if _, why := sendToFake("generic://example.net/hook", status, ""); why == "" || strings.HasSuffix(why, permanently) != want {
			t.Errorf("%d: %q", status, why)
		}
	}
}
