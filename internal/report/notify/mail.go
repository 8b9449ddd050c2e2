package notify

import (
	"crypto/rand"
	"mime"
	"net/mail"
	"strings"
)

// mailSubject returns the subject and the headers that the library lacks: it has no way
// to add any, but writes the subject as it is. Gmail refuses mail without a Message-ID,
// and relays do not always add one. The encoding leaves no line break in the title.
func mailSubject(title, from string) string {
	domain := "swarmdr.invalid"
	if at := strings.LastIndex(from, "@"); at >= 0 {
		domain = from[at+1:]
	}
	return strings.Join([]string{
		mime.QEncoding.Encode("UTF-8", title),
		"Message-ID: <" + rand.Text() + "@" + domain + ">",
		"Content-Transfer-Encoding: 8bit",
		"Auto-Submitted: auto-generated", // RFC 3834: no out-of-office replies
	}, "\n")
}

// mailName quotes or encodes the name of a sender. A bare comma would make two senders.
func mailName(name string) string {
	address := mail.Address{Name: strings.Trim(name, `"`), Address: "a@b"}
	if strings.HasPrefix(name, "=?") { // encoded by hand
		return name
	}
	return strings.TrimSpace(strings.TrimSuffix(address.String(), "<a@b>"))
}
