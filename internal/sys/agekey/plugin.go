package agekey

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"strings"
	"time"

	"filippo.io/age"
	"filippo.io/age/plugin"
	"golang.org/x/sys/unix"
	"golang.org/x/term"

	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
)

// ErrPlugin means that an age plugin is missing or has failed. It implies nothing about the file.
var ErrPlugin = errors.New("cannot use the age plugin")

// pluginTimeout limits the wait for a plugin in a process without a terminal.
const pluginTimeout = 2 * time.Minute

// pluginTurn lets one plugin run at a time: neither a hardware key nor the terminal can be shared.
var pluginTurn = make(chan struct{}, 1)

// pluginKey is a recipient or an identity of a plugin. Only Wrap and Unwrap run the plugin.
type pluginKey struct {
	name, encoding string
	// pins are the secrets that have worked, by their prompts. Each file starts the plugin again.
	pins map[string]string
	// refused is a failure after a prompt. It is final, because wrong PINs can lock the hardware.
	refused error
}

func newPluginKey(name, encoding string) *pluginKey {
	return &pluginKey{name: name, encoding: encoding, pins: map[string]string{}}
}

type pluginRecipient struct{ *pluginKey }

func (r pluginRecipient) Wrap(fileKey []byte) ([]*age.Stanza, error) {
	stanzas, _, err := r.WrapWithLabels(fileKey)
	return stanzas, err
}

func (r pluginRecipient) WrapWithLabels(fileKey []byte) ([]*age.Stanza, []string, error) {
	var stanzas []*age.Stanza
	var labels []string
	err := r.run(func(ui *plugin.ClientUI) error {
		to, err := plugin.NewRecipient(r.encoding, ui)
		if err == nil {
			stanzas, labels, err = to.WrapWithLabels(fileKey)
		}
		return err
	})
	if err != nil {
		return nil, nil, err
	}
	return stanzas, labels, nil
}

type pluginIdentity struct{ *pluginKey }

// Unwrap reports each failure as a mismatch too, so that age tries the other identities.
func (i pluginIdentity) Unwrap(stanzas []*age.Stanza) ([]byte, error) {
	var fileKey []byte
	err := i.run(func(ui *plugin.ClientUI) error {
		id, err := plugin.NewIdentity(i.encoding, ui)
		if err == nil {
			fileKey, err = id.Unwrap(stanzas)
		}
		return err
	})
	if err != nil {
		return nil, mismatch{err}
	}
	return fileKey, nil
}

type mismatch struct{ error }

func (m mismatch) Unwrap() []error { return []error{m.error, age.ErrIncorrectIdentity} }

// PluginFailure returns the ErrPlugin that explains why no identity has matched, or nil.
func PluginFailure(noMatch *age.NoIdentityMatchError) error {
	for _, err := range noMatch.Errors {
		if errors.Is(err, ErrPlugin) {
			return err
		}
	}
	return nil
}

// run runs the plugin once. age cannot cancel a plugin, so a plugin that times out holds pluginTurn
// until it exits. This keeps processes from piling up.
func (k *pluginKey) run(use func(*plugin.ClientUI) error) error {
	if err := findPlugin(k.name); err != nil {
		return err
	}
	s := &pluginSession{key: k, tty: openTerminal(), pins: map[string]string{}}
	var timeout <-chan time.Time
	if s.tty == nil {
		timeout = time.After(pluginTimeout)
	} else {
		defer s.tty.Close()
	}
	done := make(chan error, 1)
	select {
	case pluginTurn <- struct{}{}:
		go func() {
			defer func() { <-pluginTurn }()
			done <- s.run(use)
		}()
		select {
		case err := <-done:
			return err
		case <-timeout:
		}
	case <-timeout:
	}
	return fmt.Errorf("%w age-plugin-%s: it did not respond within %s", ErrPlugin, k.name, pluginTimeout)
}

// pluginSession is one run of a plugin.
type pluginSession struct {
	key      *pluginKey
	tty      *os.File // nil without a terminal
	pins     map[string]string
	prompted bool
	failed   error // error of a prompt; age discards it
}

func (s *pluginSession) run(use func(*plugin.ClientUI) error) error {
	k := s.key
	if k.refused != nil {
		return k.refused
	}
	err := use(&plugin.ClientUI{
		DisplayMessage: func(_, text string) error { s.show(text); return nil },
		WaitTimer:      func(string) { s.show("waiting; the hardware key may need a touch") },
		RequestValue:   s.requestValue,
		Confirm:        s.confirm,
	})
	if err == nil {
		maps.Copy(k.pins, s.pins)
	}
	if err == nil || (s.failed == nil && errors.Is(err, age.ErrIncorrectIdentity)) {
		return err
	}
	if s.failed != nil {
		err = s.failed
	}
	text := strings.TrimPrefix(strings.ReplaceAll(err.Error(), k.encoding, "(the key)"), k.name+" plugin: ")
	err = fmt.Errorf("%w age-plugin-%s: %s", ErrPlugin, k.name, sanitize.Text(text))
	if s.prompted {
		k.refused = err
	}
	return err
}

func (s *pluginSession) label(text string) string {
	return "age-plugin-" + s.key.name + ": " + sanitize.Text(text)
}

func (s *pluginSession) show(text string) {
	if s.tty != nil {
		fmt.Fprintln(s.tty, s.label(text))
	}
}

func (s *pluginSession) requestValue(_, prompt string, secret bool) (value string, err error) {
	s.prompted = true
	value, known := s.key.pins[prompt]
	if _, rejected := s.pins[prompt]; !known || rejected {
		value, err = s.ask(prompt, secret)
	}
	if secret && err == nil {
		s.pins[prompt] = value
	}
	return value, err
}

func (s *pluginSession) confirm(_, prompt, yes, no string) (bool, error) {
	s.prompted = true
	choices := fmt.Sprintf("[Enter: %s]", yes)
	if no != "" {
		choices = fmt.Sprintf("[1: %s, 2: %s]", yes, no)
	}
	for {
		answer, err := s.ask(prompt+" "+choices, false)
		if err != nil || no == "" || answer == "1" || answer == "2" {
			return err == nil && (no == "" || answer == "1"), err
		}
	}
}

// ask reads in raw mode, in which Ctrl-C ends the prompt although the program handles SIGINT.
func (s *pluginSession) ask(prompt string, secret bool) (answer string, err error) {
	defer func() { s.failed = err }()
	if s.tty == nil {
		return "", fmt.Errorf("it asks %q, but this process has no terminal", prompt)
	}
	before, err := term.MakeRaw(int(s.tty.Fd()))
	if err != nil {
		return "", err
	}
	defer term.Restore(int(s.tty.Fd()), before) //nolint:errcheck // the terminal is gone
	line := term.NewTerminal(s.tty, s.label(prompt)+" ")
	if secret {
		answer, err = line.ReadPassword(s.label(prompt) + " ")
	} else {
		answer, err = line.ReadLine()
	}
	if errors.Is(err, io.EOF) {
		err = errors.New("the prompt was canceled")
	}
	return answer, err
}

// openTerminal returns nil unless this process is in the foreground of a terminal. Reading would stop
// a background process.
func openTerminal() *os.File {
	tty, err := os.OpenFile("/dev/tty", os.O_RDWR, 0)
	if err != nil {
		return nil
	}
	if group, err := unix.IoctlGetUint32(int(tty.Fd()), unix.TIOCGPGRP); err != nil || int(group) != unix.Getpgrp() {
		tty.Close()
		return nil
	}
	return tty
}

func findPlugin(name string) error {
	if _, err := exec.LookPath("age-plugin-" + name); err != nil {
		return fmt.Errorf("%w age-plugin-%s: it is not installed, or not in PATH", ErrPlugin, name)
	}
	return nil
}

// FindPlugin returns ErrPlugin if a parsed recipient or identity needs a plugin that is not in PATH.
// It does not run the plugin.
func FindPlugin(key any) error {
	switch key := key.(type) {
	case pluginRecipient:
		return findPlugin(key.name)
	case pluginIdentity:
		return findPlugin(key.name)
	}
	return nil
}

// StanzasFit reports whether an age header for these recipients can have n stanzas. A plugin may
// write several for one recipient.
func StanzasFit(n int, to []age.Recipient) bool {
	for _, key := range to {
		if _, ok := key.(pluginRecipient); ok {
			return n >= len(to)
		}
	}
	return n == len(to)
}
