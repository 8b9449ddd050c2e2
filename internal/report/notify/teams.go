package notify

import (
	"errors"
	"net/http"
	"net/url"
	"strings"
)

var errTeamsConnector = errors.New("the Office 365 connectors of Teams are shut down: create a webhook with the Workflows app, and put teams+ before its URL")

// isTeamsConnector reports an address of the connectors that Microsoft retired.
func isTeamsConnector(u *url.URL) bool {
	host := strings.ToLower(u.Hostname())
	lacksWorkflow := u.Scheme == "teams" && teamsWorkflow(u.String()) == ""
	isOutlookHook := host == "outlook.office.com" && strings.HasPrefix(u.Path, "/webhook")
	return lacksWorkflow || isOutlookHook || strings.HasSuffix(host, ".webhook.office.com")
}

// teamsWorkflow returns the webhook in teams+https://…, or in teams://?host=ESCAPED-URL as
// shoutrrr documents it today. For any other URL it returns "".
func teamsWorkflow(raw string) string {
	hook, ok := strings.CutPrefix(raw, "teams+")
	if u, err := url.Parse(raw); err == nil && u.Scheme == "teams" {
		hook = u.Query().Get("host")
		ok = true
	}
	if u, err := url.Parse(hook); !ok || err != nil || u.Scheme != "https" || u.Host == "" {
		return ""
	}
	return hook
}

// sendTeams posts an Adaptive Card, which is what the webhooks of Workflows take.
func sendTeams(hook string, o order) error {
	blocks := []object{textBlock(o.Title, "Bolder")}
	for line := range strings.SplitSeq(o.Text, "\n") {
		blocks = append(blocks, textBlock(line, "Default"))
	}
	return postJSON(&http.Client{}, hook, http.Header{}, object{"type": "message", "attachments": []object{{
		"contentType": "application/vnd.microsoft.card.adaptive",
		"content":     object{"type": "AdaptiveCard", "version": "1.2", "body": blocks},
	}}})
}

// textBlock uses a TextRun, in which Teams reads no Markdown.
func textBlock(text, weight string) object {
	return object{"type": "RichTextBlock", "inlines": []object{{"type": "TextRun", "text": text, "weight": weight}}}
}
