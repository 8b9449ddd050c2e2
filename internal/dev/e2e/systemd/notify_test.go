package systemd_test

import (
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

// TestNotifyBehindProxy: only the shell has the proxy, and only the proxy knows the webhook's host.
func TestNotifyBehindProxy(t *testing.T) {
	tier.Need(t, tier.E2E)
	t.Parallel()
	rack := startRack(t, 1)
	h := rack.hosts[0]
	var messages atomic.Int32
	webhook := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { messages.Add(1) }))
	t.Cleanup(webhook.Close)
	const password = "proxy-canary"
	shell := "export http_proxy=" + strings.Replace(rack.forwardAt(t, webhook.URL, "3128"), "//", "//user:"+password+"@", 1) + "; "
	copyFile(t, program(t), h.path("/usr/local/bin/swarmdr"))

	const lacksProxy = "the agent lacks this shell's http_proxy"
	wantContains(t, h.follow(t, "echo generic+http://chat.invalid/hook >urls",
		shell+"swarmdr setup --store file:///mnt/backup --new-kit kit.txt --notify-urls-file urls"), lacksProxy)
	failure := h.follow(t, shell+"! swarmdr notify test")
	remedy := regexp.MustCompile("hint: " + lacksProxy + ".*`(.+)`").FindStringSubmatch(failure)
	if remedy == nil || messages.Load() != 0 {
		t.Fatalf("%d messages, and the output is %s", messages.Load(), failure)
	}
	h.follow(t, shell+remedy[1], shell+remedy[1])
	wantContains(t, h.follow(t, "swarmdr notify test -o json"), `"by_agent": true`)
	if messages.Load() == 0 {
		t.Error("no message has arrived")
	}
	public := h.must(t, "sh", "-c", "systemctl show swarmdr; find /etc/systemd/system -type f -perm /044 -exec cat {} +")
	if strings.Contains(failure+public, password) {
		t.Error("the proxy's password is printed, or other users can read it")
	}

	// The sandbox hides /root.
	h.follow(t, "swarmdr notify test --urls-file urls", "sed -i s,/etc/swarmdr/notify-urls,/root/urls, /etc/swarmdr/config.yaml")
	wantContains(t, h.follow(t, "! swarmdr notify test"), "the agent cannot read its notification URLs")
}
