package configcheck

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/report/notify"
	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// Resources returns the checks of the files and services that a configuration names. An agent
// starts even if they would fail: it can still watch the quorum and report the failures.
func Resources(notes io.Writer) []config.Check {
	return []config.Check{checkServices, checkFiles(notes)}
}

// checkFiles reads the files that a configuration names. It writes a note for each one
// that only the agent can read.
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
		check("unlock_key_file", c.UnlockKeyFile, checkUnlockKeyFile)
		check("drill.identity_file", c.Drill.IdentityFile, checkIdentityFile)
		check("notify.urls_file", c.Notify.URLsFile, checkURLsFile)
	}
}

func checkUnlockKeyFile(data []byte) error {
	_, err := unlock.FindKey(data)
	return err
}

func checkIdentityFile(data []byte) error {
	_, err := snapshot.ParseIdentities(bytes.NewReader(data))
	if errors.Is(err, snapshot.ErrNeedPassphrase) { // the drill's command line may name it
		return nil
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
