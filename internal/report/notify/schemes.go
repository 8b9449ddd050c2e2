package notify

import (
	"errors"
	"net/url"
	"strings"

	"github.com/nicholas-fedor/shoutrrr/pkg/services/chat/discord"
	"github.com/nicholas-fedor/shoutrrr/pkg/services/chat/googlechat"
	"github.com/nicholas-fedor/shoutrrr/pkg/services/chat/lark"
	"github.com/nicholas-fedor/shoutrrr/pkg/services/chat/matrix"
	"github.com/nicholas-fedor/shoutrrr/pkg/services/chat/mattermost"
	"github.com/nicholas-fedor/shoutrrr/pkg/services/chat/rocketchat"
	"github.com/nicholas-fedor/shoutrrr/pkg/services/chat/signal"
	"github.com/nicholas-fedor/shoutrrr/pkg/services/chat/slack"
	"github.com/nicholas-fedor/shoutrrr/pkg/services/chat/telegram"
	"github.com/nicholas-fedor/shoutrrr/pkg/services/chat/wecom"
	"github.com/nicholas-fedor/shoutrrr/pkg/services/chat/zulip"
	"github.com/nicholas-fedor/shoutrrr/pkg/services/email/smtp"
	"github.com/nicholas-fedor/shoutrrr/pkg/services/incident/opsgenie"
	"github.com/nicholas-fedor/shoutrrr/pkg/services/incident/pagerduty"
	"github.com/nicholas-fedor/shoutrrr/pkg/services/push/bark"
	"github.com/nicholas-fedor/shoutrrr/pkg/services/push/gotify"
	"github.com/nicholas-fedor/shoutrrr/pkg/services/push/ifttt"
	"github.com/nicholas-fedor/shoutrrr/pkg/services/push/join"
	"github.com/nicholas-fedor/shoutrrr/pkg/services/push/ntfy"
	"github.com/nicholas-fedor/shoutrrr/pkg/services/push/pushbullet"
	"github.com/nicholas-fedor/shoutrrr/pkg/services/push/pushover"
	"github.com/nicholas-fedor/shoutrrr/pkg/services/specialized/generic"
	"github.com/nicholas-fedor/shoutrrr/pkg/services/specialized/notifiarr"
	"github.com/nicholas-fedor/shoutrrr/pkg/types"
)

// newService returns nil for an unknown scheme, and for teams, which teams.go sends. The library's router is not used,
// because it would link an MQTT and a WebSocket client, and add services that no test covers.
func newService(scheme string) types.Service {
	switch scheme {
	case "bark":
		return &bark.Service{}
	case "discord":
		return &discord.Service{}
	case "generic":
		return &generic.Service{}
	case "gotify":
		return &gotify.Service{}
	case "googlechat", "hangouts":
		return &googlechat.Service{}
	case "ifttt":
		return &ifttt.Service{}
	case "lark":
		return &lark.Service{}
	case "join":
		return &join.Service{}
	case "matrix":
		return &matrix.Service{}
	case "mattermost":
		return &mattermost.Service{}
	case "notifiarr":
		return &notifiarr.Service{}
	case "ntfy":
		return &ntfy.Service{}
	case "opsgenie":
		return &opsgenie.Service{}
	case "pagerduty":
		return &pagerduty.Service{}
	case "pushbullet":
		return &pushbullet.Service{}
	case "pushover":
		return &pushover.Service{}
	case "rocketchat":
		return &rocketchat.Service{}
	case "signal":
		return &signal.Service{}
	case "slack":
		return &slack.Service{}
	case "smtp":
		return &smtp.Service{}
	case "telegram":
		return &telegram.Service{}
	case "wecom":
		return &wecom.Service{}
	case "zulip":
		return &zulip.Service{}
	}
	return nil
}

var errScheme = errors.New("no service has this scheme")

// openService lets the service of a URL parse it. The error may quote the URL.
func openService(raw string) (types.Service, error) {
	u, err := url.Parse(raw)
	if err != nil {
		return nil, err
	}
	scheme, _, wrapsURL := strings.Cut(u.Scheme, "+")
	service := newService(scheme)
	if service == nil {
		return nil, errScheme
	}
	if wrapsURL {
		wrapper, ok := service.(types.CustomURLService)
		if !ok {
			return nil, errScheme
		}
		if u, err = wrapper.GetServiceURLFromCustom(u); err != nil {
			return nil, err
		}
	}
	return service, service.Initialize(u, nil)
}
