package engine

import (
	"fmt"
	"net/url"
	"regexp"
	"strings"

	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// ErrHostKeyChanged is returned for an ssh:// host whose key is not the one that ssh
// knows, as after the host was rebuilt.
var ErrHostKeyChanged = recovery.ErrHostKeyChanged

// hostKeyError turns the warning of ssh about a changed key into one line with the
// remedy. It returns nil for any other output. The remedy is part of the error, because
// plans and progress show errors without hints.
func hostKeyError(host, output string) error {
	if !strings.Contains(output, "REMOTE HOST IDENTIFICATION HAS CHANGED") {
		return nil
	}
	find := func(pattern string) string {
		if m := regexp.MustCompile(pattern).FindStringSubmatch(output); m != nil {
			return m[1]
		}
		return ""
	}
	name := find(`[Hh]ost key for ([\w.:\[\]-]+) has changed`)
	login := host
	if u, err := url.Parse(host); err == nil {
		u.Path = ""
		login = u.Redacted()
		if name == "" {
			name = u.Hostname()
		}
	}
	forget := fmt.Sprintf("ssh-keygen -R '%s'", name)
	if file := find(`Offending \S+ key in ([\w./#-]+):\d`); file != "" {
		forget += " -f " + file
	}
	return fmt.Errorf("%s %w; if you rebuilt it, run%s: %s && ssh %s true", name, ErrHostKeyChanged, describeCaller(), forget, login)
}

func isUnknownHost(output string) bool {
	return strings.Contains(output, "Host key verification failed") && !strings.Contains(output, "IDENTIFICATION HAS CHANGED")
}

func isDenied(output string) bool {
	return strings.Contains(output, "Permission denied") || strings.Contains(output, "Too many authentication failures")
}

// loginError returns the command that makes a login work, or nil if the output of ssh shows none.
func loginError(host, output string) error {
	u, err := url.Parse(host)
	if err != nil {
		return nil //nolint:nilerr // the caller has another error
	}
	login := sanitize.ShellWord(strings.TrimPrefix(u.User.Username()+"@"+u.Hostname(), "@"))
	if u.Port() != "" {
		login = "-p " + u.Port() + " " + login
	}
	switch {
	case isUnknownHost(output):
		return fmt.Errorf("ssh does not know its host key. Run `ssh %s true`%s, and compare the fingerprint with the one on its console", login, describeCaller())
	case isDenied(output):
		return fmt.Errorf("the login fails, because ssh has no key for it that works without a prompt. Run `ssh-copy-id %s`%s, or load the key with `ssh-add`", login, describeCaller())
	}
	return nil
}

// describeCaller returns words with a leading space for the user whose ssh is used, or "" for this process's user.
func describeCaller() string {
	if sudoCaller() != nil {
		return " without sudo"
	}
	return ""
}

// explainSSH replaces err if its cause is a changed host key.
func (c *Client) explainSSH(err error) error {
	if err != nil {
		if changed := hostKeyError(c.host, err.Error()); changed != nil {
			return changed
		}
	}
	return err
}
