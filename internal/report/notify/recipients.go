package notify

import (
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
)

// list is the parameter of a service's URL that names recipients.
type list struct {
	keys []string // synonyms
	// oneRequest means that the service takes all recipients at once.
	oneRequest bool
	parse      func(value string) []string
}

func listOf(scheme string) (list, bool) {
	l, ok := map[string]list{
		"smtp":     {[]string{"to", "toaddresses"}, false, mailAddresses},
		"telegram": {[]string{"chats", "channels"}, false, splitter(",; +")},
		"matrix":   {[]string{"rooms", "room"}, false, splitter(",; ")},
		"ifttt":    {[]string{"events"}, false, splitter(",;")},
		"pushover": {[]string{"devices"}, true, splitter(",; +")},
		"join":     {[]string{"devices"}, true, splitter(",; +")},
		"signal":   {[]string{"recipients", "to"}, true, splitter(",; ")},
	}[scheme]
	return l, ok
}

// splitter returns a list parser. A plus sign that is not a separator belongs to the item.
func splitter(separators string) func(string) []string {
	return func(value string) (items []string) {
		for _, item := range strings.FieldsFunc(value, func(r rune) bool { return strings.ContainsRune(separators, r) }) {
			if item = trimEncodedSpace(strings.TrimSpace(item)); item != "" {
				items = append(items, item)
			}
		}
		return items
	}
}

var phoneNumber = regexp.MustCompile(`^\+\d+(@|$)`)

// trimEncodedSpace removes the plus signs that a form encoder writes for leading spaces.
func trimEncodedSpace(item string) string {
	for strings.HasPrefix(item, "+") && !phoneNumber.MatchString(item) {
		item = item[1:]
	}
	return item
}

// cutParameter returns the values of all parameters with one of the keys, and the other
// parameters unchanged. Unlike url.ParseQuery, it keeps semicolons and plus signs.
func cutParameter(query string, keys ...string) (values, others []string) {
	for pair := range strings.SplitSeq(query, "&") {
		key, value, _ := strings.Cut(pair, "=")
		if !slices.Contains(keys, strings.ToLower(key)) {
			others = append(others, pair)
			continue
		}
		if decoded, err := url.PathUnescape(value); err == nil {
			value = decoded
		}
		values = append(values, value)
	}
	return values, slices.DeleteFunc(others, func(pair string) bool { return pair == "" })
}

// cut returns each recipient in a query once, and the other parameters.
func (l list) cut(query string) (recipients, others []string) {
	values, others := cutParameter(query, l.keys...)
	for _, value := range values {
		for _, r := range l.parse(value) {
			if !slices.Contains(recipients, r) {
				recipients = append(recipients, r)
			}
		}
	}
	return recipients, others
}

// splitURL returns a URL for each recipient that needs its own request, in the form that the
// library reads. names is empty if the URL has no recipients.
func splitURL(raw string) (urls, names []string) {
	u, err := url.Parse(raw)
	if err != nil {
		return []string{raw}, nil
	}
	if u.Scheme == "pushbullet" {
		return splitPushbullet(u)
	}
	if u.Scheme == "matrix" && u.RawQuery != "" && u.Fragment != "" { // an alias begins with #
		u.RawQuery = u.RawQuery + "%23" + strings.ReplaceAll(u.EscapedFragment(), "#", "%23")
		u.Fragment = ""
	}
	l, ok := listOf(u.Scheme)
	names, others := l.cut(u.RawQuery)
	if !ok || len(names) == 0 {
		return []string{raw}, nil
	}
	if l.oneRequest {
		names = []string{strings.Join(names, ",")}
	}
	for _, name := range names {
		u.RawQuery = strings.Join(append(slices.Clip(others), l.keys[0]+"="+url.QueryEscape(name)), "&")
		urls = append(urls, u.String())
	}
	return urls, names
}

// splitPushbullet reads the recipients from the path. A channel begins with #.
func splitPushbullet(u *url.URL) (urls, names []string) {
	path := u.Path
	if u.Fragment != "" {
		path += "/#" + u.Fragment
	}
	if names = splitter("/,; ")(path); len(names) == 0 {
		return []string{u.String()}, nil
	}
	for _, name := range names {
		u.Path = "/" + name
		u.RawPath = ""
		u.Fragment = ""
		urls = append(urls, u.String())
	}
	return urls, names
}

// Recipients returns a target for each recipient of t, so that a failing recipient does not affect the
// others. Only mail addresses are shown: other identifiers can be secret.
func (t Target) Recipients() []Target {
	urls, names := splitURL(t.url())
	all := make([]Target, len(urls))
	for i, raw := range urls {
		all[i] = Target{t.name, func() string { return raw }}
		switch {
		case len(urls) == 1:
		case strings.HasPrefix(raw, "smtp:"):
			all[i].name += " to " + sanitize.Text(names[i])
		default:
			all[i].name += fmt.Sprintf(" to recipient %d", i+1)
		}
	}
	return all
}

// mailToken matches an address in angle brackets, a comment, a separator, a bare address, or
// another word.
var mailToken = regexp.MustCompile(`<[^>]*>|\([^)]*\)|[,;]|(?:"[^"]*"|[^\s,;<("@])*@[^\s,;<(+]+|(?:"[^"]*"|[^\s,;<("])+`)

// mailbox is a mail address with its display name. The address can lack a domain, as root does.
type mailbox struct{ name, address string }

// mailboxes reads a list as people type it. net/mail knows neither semicolons and spaces as
// separators nor addresses without a domain. A space inside an address stands for a plus sign,
// as it does in shoutrrr.
func mailboxes(value string) (all []mailbox) {
	var words []string
	add := func(name string, parts []string) {
		address := strings.TrimPrefix(strings.Join(parts, "+"), "mailto:")
		if len(all) > 0 {
			address = trimEncodedSpace(address)
		}
		if strings.Trim(address, "+") != "" {
			all = append(all, mailbox{name, address})
		}
		words = nil
	}
	tokens := mailToken.FindAllString(value, -1)
	for i, token := range tokens {
		switch {
		case token[0] == '(':
		case token[0] == '<':
			add(strings.Trim(strings.ReplaceAll(strings.Join(words, " "), "+", " "), `" `), strings.Fields(strings.Trim(token, "<>")))
		case token == "," && isSurname(words, tokens[i+1:]):
			words[len(words)-1] += ","
		case token == "," || token == ";":
			add("", words)
		case strings.Contains(token[strings.LastIndex(token, `"`)+1:], "@"):
			add("", append(words, token))
		default:
			words = append(words, token)
		}
	}
	add("", words)
	return all
}

// isSurname distinguishes `Doe, Jane <jane@example.net>` from `root, Jane <jane@example.net>`.
func isSurname(words, following []string) bool {
	end := slices.IndexFunc(following, func(token string) bool { return strings.ContainsAny(token, "<,;@") })
	return end > 0 && following[end][0] == '<' && strings.ContainsFunc(strings.Join(words, ""), unicode.IsUpper)
}

func mailAddresses(value string) (addresses []string) {
	for _, m := range mailboxes(value) {
		addresses = append(addresses, m.address)
	}
	return addresses
}
