package notify

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"html"
	"mime"
	netmail "net/mail"
	"net/textproto"
	"net/url"
	"strings"
	"time"

	mailurl "github.com/nicholas-fedor/shoutrrr/pkg/services/email/smtp"
	"github.com/wneessen/go-mail"
	"github.com/wneessen/go-mail/smtp"
)

// sendMail sends a mail to the one recipient of the URL. shoutrrr only parses the URL.
func sendMail(o order) (why string) {
	u, err := url.Parse(o.URL)
	if err != nil {
		return wrongForm
	}
	var service mailurl.Service
	senders, others := cutParameter(u.RawQuery, "from", "fromaddress")
	from := mailboxes(strings.Join(senders, ","))
	to, _ := cutParameter(u.RawQuery, "to")
	u.RawQuery = strings.Join(append(others, "from=unused"), "&")
	if service.Initialize(u, nil) != nil || len(from) == 0 || len(to) != 1 {
		return wrongForm
	}
	from[0].name = cmp.Or(strings.Trim(service.Config.FromName, `"`), from[0].name)
	client, err := dialMail(service.Config)
	if err != nil {
		return mailReason("the connection or the login", err)
	}
	defer quitMail(client)
	if err := client.Mail("<" + from[0].address + ">"); err != nil {
		return mailReason("the sender", err)
	}
	if err := client.Rcpt("<" + to[0] + ">"); err != nil {
		return mailReason("the recipient", err)
	}
	return mailReason("the message", writeMail(client, composeMail(from[0], to[0], o, service.Config.UseHTML)))
}

// quitMail neither waits nor fails: a mail that was accepted must not be sent again.
func quitMail(client *smtp.Client) {
	_ = client.UpdateDeadline(time.Second)
	_ = client.Quit()
}

// mailReason omits the server's text, which can repeat the login.
func mailReason(subject string, err error) string {
	var reply *textproto.Error
	switch {
	case errors.Is(err, smtp.ErrUnencrypted):
		return "it offers no TLS, so the password was not sent"
	case !errors.As(err, &reply):
		return reason(err)
	case reply.Code >= 500:
		return fmt.Sprintf("it answered %d to %s%s", reply.Code, subject, permanently)
	}
	return fmt.Sprintf("it answered %d to %s", reply.Code, subject)
}

func dialMail(c *mailurl.Config) (*smtp.Client, error) {
	options := []mail.Option{
		mail.WithPort(int(c.Port)), mail.WithTimeout(deliverTimeout), mail.WithTLSPolicy(startTLSPolicy(c)),
		mail.WithTLSConfig(&tls.Config{ServerName: c.Host, MinVersion: tls.VersionTLS12, InsecureSkipVerify: c.SkipTLSVerify}),
	}
	if c.Encryption == mailurl.EncImplicitTLS || (c.Encryption == mailurl.EncAuto && c.Port == mailurl.ImplicitTLSPort) {
		options = append(options, mail.WithSSL())
	}
	if c.ClientHost != "auto" { // the default of go-mail is the host name
		options = append(options, mail.WithHELO(cmp.Or(c.ClientHost, "localhost")))
	}
	dialer, err := mail.NewClient(c.Host, options...)
	if err != nil {
		return nil, err
	}
	client, err := dialer.DialToSMTPClientWithContext(context.Background())
	if err != nil || c.Auth == mailurl.AuthNone {
		return client, err
	}
	_, offered := client.Extension("AUTH")
	return client, client.Auth(mailAuth(c, offered))
}

func startTLSPolicy(c *mailurl.Config) mail.TLSPolicy {
	switch {
	case !c.UseStartTLS:
		return mail.NoTLS
	case c.RequireStartTLS:
		return mail.TLSMandatory
	}
	return mail.TLSOpportunistic
}

// mailAuth uses LOGIN in place of PLAIN for a server that offers only that, as Microsoft's do.
func mailAuth(c *mailurl.Config, offered string) smtp.Auth {
	switch {
	case c.Auth == mailurl.AuthCRAMMD5:
		return smtp.CRAMMD5Auth(c.Username, c.Password)
	case c.Auth == mailurl.AuthOAuth2:
		return smtp.XOAuth2Auth(c.Username, c.Password)
	case strings.Contains(offered, "LOGIN") && !strings.Contains(offered, "PLAIN"):
		return smtp.LoginAuth(c.Username, c.Password, c.Host, false)
	}
	return smtp.PlainAuth("", c.Username, c.Password, c.Host, false)
}

// composeMail formats the addresses itself, because go-mail requires a domain in them.
func composeMail(from mailbox, to string, o order, withHTML bool) *mail.Msg {
	m := mail.NewMsg(mail.WithNoDefaultUserAgent())
	if decoded, err := new(mime.WordDecoder).DecodeHeader(from.name); err == nil {
		from.name = decoded
	}
	name := strings.TrimSuffix((&netmail.Address{Name: from.name, Address: "a@b"}).String(), "<a@b>")
	m.SetGenHeaderPreformatted("From", name+"<"+from.address+">")
	m.SetGenHeaderPreformatted("To", to)
	m.Subject(o.Title)
	_, domain, _ := strings.Cut(from.address, "@")
	m.SetMessageIDWithValue(rand.Text() + "@" + cmp.Or(domain, "swarmdr.invalid"))
	m.SetGenHeader("Auto-Submitted", "auto-generated") // RFC 3834: no out-of-office replies
	m.SetBodyString(mail.TypeTextPlain, o.Text)
	if withHTML {
		m.AddAlternativeString(mail.TypeTextHTML, "<pre>"+html.EscapeString(o.Text)+"</pre>")
	}
	return m
}

func writeMail(client *smtp.Client, m *mail.Msg) error {
	w, err := client.Data()
	if err != nil {
		return err
	}
	if _, err := m.WriteTo(w); err != nil {
		return err
	}
	return w.Close()
}
