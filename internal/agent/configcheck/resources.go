package configcheck

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/report/notify"
	"github.com/swarmdr/swarmdr/internal/store/kit"
	"github.com/swarmdr/swarmdr/internal/sys/agekey"
	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// Resources returns the checks of the files and services that a configuration names. An agent
// starts even if they would fail: it can still watch the quorum and report the failures.
func Resources(notes io.Writer) []config.Check {
	return []config.Check{checkServices, Plugins, checkFiles(notes)}
}

// Plugins checks that the age plugins of the recipients are installed. It does not run them.
func Plugins(c *config.Config, wrong func(field, text string)) {
	for i, name := range c.Recipients {
		_, key, _ := agekey.ParseRecipient(name) // Keys reports the error
		if err := agekey.FindPlugin(key); err != nil {
			wrong(fmt.Sprintf("recipients[%d]", i), err.Error())
		}
	}
}

// checkFiles reads the files that a configuration names. It writes a note for each file that only the
// agent can read.
func checkFiles(notes io.Writer) config.Check {
	return func(c *config.Config, wrong func(field, text string)) {
		check := func(field, file string, parse func([]byte) error) {
			if file == "" {
				return
			}
			data, err := config.ReadSecretFile(file)
			switch {
			case errors.Is(err, config.ErrNoCredential), errors.Is(err, fs.ErrPermission):
				fmt.Fprintf(notes, "note: %s was not checked: %s\n", field, sanitize.Text(err.Error()))
			case err != nil:
				wrong(field, err.Error())
			default:
				if err := parse(data); err != nil {
					wrong(field, file+": "+err.Error())
				}
			}
		}
		if !config.IsInMemory(c.UnlockKeyFile) { // it is missing after a reboot
			check("unlock_key_file", c.UnlockKeyFile, checkUnlockKeyFile)
		}
		check("drill.identity_file", c.Drill.IdentityFile, checkIdentityFile)
		check("notify.urls_file", c.Notify.URLsFile, checkURLsFile)
		for i, h := range c.Notify.Heartbeats {
			if fileWarning(h.URLFile) == "" { // otherwise HostWarnings reports it
				check(fmt.Sprintf("notify.heartbeats[%d].url_file", i), h.URLFile, func([]byte) error { return checkHeartbeat(h) })
			}
		}
	}
}

func checkHeartbeat(h config.Heartbeat) error {
	_, err := notify.ReadPing(h)
	return err
}

func checkUnlockKeyFile(data []byte) error {
	_, err := unlock.FindKey(data)
	return err
}

// checkIdentityFile accepts a file that needs a passphrase or another identity: the drill's command
// line may name them.
func checkIdentityFile(data []byte) error {
	if kit.IsKit(data) {
		k, err := kit.Parse(data, nil)
		if errors.Is(err, kit.ErrNeedPassphrase) {
			return nil
		}
		if err != nil || len(k.Identity) == 0 {
			return err
		}
		data = k.Identity
	}
	ids, err := agekey.ParseIdentities(data, nil)
	if errors.Is(err, agekey.ErrNeedPassphrase) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("parse identity: %w", err)
	}
	for _, id := range ids {
		err = cmp.Or(err, agekey.FindPlugin(id))
	}
	return err
}

func checkURLsFile(data []byte) error {
	urls, err := config.URLLines(data)
	if err != nil {
		return err
	}
	for i, url := range urls {
		for _, check := range []func(string) error{notify.CheckService, notify.CheckURL} {
			if err := check(url); err != nil {
				return fmt.Errorf("URL %d: %w", i+1, err)
			}
		}
	}
	return nil
}

// checkServices finds URLs that are well-formed but cannot receive a message.
func checkServices(c *config.Config, wrong func(field, text string)) {
	for i, url := range c.Notify.URLs {
		if err := notify.CheckService(url); err != nil {
			wrong(fmt.Sprintf("notify.urls[%d]", i), err.Error())
		}
	}
}
