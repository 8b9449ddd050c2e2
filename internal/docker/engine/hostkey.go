package engine

import (
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"strings"
)

// ErrHostKeyChanged is returned for an ssh:// host whose key is not the one that ssh
// knows, as after the host was rebuilt.
var ErrHostKeyChanged = errors.New("has a new ssh host key")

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
	name, login := find(`[Hh]ost key for ([\w.:\[\]-]+) has changed`), host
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
	return fmt.Errorf("%s %w; if you rebuilt it, run: %s && ssh %s true", name, ErrHostKeyChanged, forget, login)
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
