package cli

import (
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/cluster/keyring"
	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
)

// A rotation replaces the key file on one host only. The other managers have their own files.
func TestRemindOfKeyFiles(t *testing.T) {
	for _, c := range []struct {
		managers int
		lab      string
		saved    []string
		want     bool
	}{
		{3, "", []string{"/key"}, true},
		{1, "", []string{"/key"}, false},
		{3, "/lab", []string{"/key"}, false},
		{3, "", nil, false},
	} {
		var printed strings.Builder
		o := keyRotateOptions{}
		o.lab, o.rotate.ReplaceKeyFile = c.lab, true
		o.warnOfOldKey(host.New(config.Config{UnlockKeyFile: "/key"}, host.Options{Notice: notice(&terminal.Streams{Err: &printed})}),
			&keyring.Result{Saved: c.saved, Managers: make([]keyring.Taken, c.managers)})
		if got := strings.Contains(printed.String(), "to each manager"); got != c.want {
			t.Errorf("%+v: %q", c, printed.String())
		}
	}
}

// systemd copies the key when the agent's unit starts.
func TestRemindOfCredentials(t *testing.T) {
	var printed strings.Builder
	o := keyRotateOptions{}
	o.warnOfOldKey(host.New(config.Config{UnlockKeyFile: "credential:unlock-key"}, host.Options{Notice: notice(&terminal.Streams{Err: &printed})}), &keyring.Result{})
	if got := printed.String(); !strings.Contains(got, "systemctl restart swarmdr") || strings.Contains(got, "--replace-key-file") {
		t.Errorf("%q", got)
	}
}
