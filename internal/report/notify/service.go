package notify

import (
	"bytes"
	"cmp"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"mime"
	"net/http"
	"net/url"
	"path"
	"strconv"
	"strings"
	"time"

	"github.com/nicholas-fedor/shoutrrr/pkg/services/chat/mattermost"
	"github.com/nicholas-fedor/shoutrrr/pkg/services/chat/zulip"
	"github.com/nicholas-fedor/shoutrrr/pkg/services/incident/pagerduty"
	"github.com/nicholas-fedor/shoutrrr/pkg/services/push/gotify"
	"github.com/nicholas-fedor/shoutrrr/pkg/services/push/ntfy"
	"github.com/nicholas-fedor/shoutrrr/pkg/services/push/pushover"
	"github.com/nicholas-fedor/shoutrrr/pkg/types"
)

// This file, transport.go, priority.go and teams.go correct shoutrrr 0.18 where it deviates from the
// services' APIs. Later releases need Go 1.27.

// CheckService returns an error for a URL at which no message can arrive, although it
// may be well formed. It sends no request, and the error quotes nothing.
func CheckService(raw string) error {
	u, _ := url.Parse(strings.TrimSpace(raw))
	switch {
	case u == nil: // CheckURL reports it
	case isTeamsConnector(u):
		return errTeamsConnector
	case u.Scheme == "zulip" && u.Query().Get("stream") == "":
		return errors.New("a zulip URL needs ?stream=NAME")
	case u.Scheme == "zulip" && cmp.Or(u.Port(), "443") != "443":
		return errors.New("zulip works only on port 443")
	case u.Scheme == "slack" && strings.HasPrefix(u.User.Username(), "xoxp"): // the library treats it as a webhook
		return errors.New("slack needs a bot token or a webhook, not a user token")
	case u.Scheme == "notifiarr" && u.Query().Get("channel") == "":
		return errors.New("a notifiarr URL needs ?channel=ID")
	}
	return nil
}

// sendBy sends a message with one of the library's services.
func sendBy(service types.Service, o order) error {
	params := types.Params{"title": o.Title}
	if p := priority(service.GetID(), o); p != "" {
		params["priority"] = p
	}
	switch s := service.(type) {
	case *pushover.Service:
		if s.Config.Priority == 2 {
			s.Client.Transport = emergencyTransport{http.DefaultTransport}
		}
	case *zulip.Service: // Zulip refuses a message without a topic
		s.Config.Topic = cmp.Or(s.Config.Topic, "swarmdr")
	case *pagerduty.Service: // the library does not apply its own defaults
		s.Config.Host = cmp.Or(s.Config.Host, "events.pagerduty.com")
		s.Config.Port = cmp.Or(s.Config.Port, 443)
	case *mattermost.Service:
		s.SetHTTPClient(&http.Client{Transport: o.bound(&http.Transport{})})
	case *ntfy.Service:
		security := &tls.Config{InsecureSkipVerify: s.Config.DisableTLSVerification}
		s.SetHTTPClient(&http.Client{Timeout: ntfy.HTTPTimeout * time.Second, Transport: o.bound(&http.Transport{TLSClientConfig: security})})
	case *gotify.Service:
		if strings.HasPrefix(s.Config.Token, "gtfy") {
			if p, err := strconv.Atoi(params["priority"]); err == nil {
				s.Config.Priority = p
			}
			return sendGotify3(s.Config, o)
		}
		s.SetHTTPClient(gotifyClient(s.Config, o))
	}
	switch service.GetID() {
	case "pagerduty", "wecom": // the library refuses a title for them
		delete(params, "title")
	case "matrix", "zulip": // they have no title, and the library would put it before the text
		delete(params, "title")
	case "telegram": // only then does the library escape the text
		params["parsemode"] = "None"
	case "ntfy": // the title is an HTTP header
		params["title"] = mime.BEncoding.Encode("UTF-8", o.Title)
	}
	return service.Send(o.Text, &params)
}

func gotifyClient(c *gotify.Config, o order) *http.Client {
	clients := gotify.DefaultHTTPClientManager{}
	client := clients.CreateClient(clients.CreateTransport(c))
	client.Transport = o.bound(client.Transport)
	return client
}

// sendGotify3 is for the long tokens of Gotify 3, which the library refuses.
func sendGotify3(c *gotify.Config, o order) error {
	to := url.URL{Scheme: "https", Host: c.Host, Path: path.Join("/", c.Path, "message")}
	if c.DisableTLS {
		to.Scheme = "http"
	}
	return postJSON(gotifyClient(c, o), to.String(), http.Header{"X-Gotify-Key": {c.Token}},
		object{"title": o.Title, "message": o.Text, "priority": c.Priority, "extras": c.Extras})
}

type object = map[string]any

// postJSON follows no redirect: that would drop the message, and a login page answers 200.
func postJSON(client *http.Client, to string, header http.Header, body object) error {
	data, err := json.Marshal(body)
	if err != nil {
		return err
	}
	request, err := http.NewRequest(http.MethodPost, to, bytes.NewReader(data))
	if err != nil {
		return err
	}
	request.Header = header
	request.Header.Set("Content-Type", "application/json")
	client.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	response, err := client.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode >= http.StatusMultipleChoices {
		return fmt.Errorf("status %d", response.StatusCode)
	}
	return nil
}
