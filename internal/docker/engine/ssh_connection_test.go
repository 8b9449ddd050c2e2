package engine_test

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
)

func writeProgram(t *testing.T, path, script string) {
	t.Helper()
	require.NoError(t, os.WriteFile(path, []byte("#!/bin/sh\n"+script+"\n"), 0o755))
}

func wordsIn(t *testing.T, path string) []string {
	t.Helper()
	text, err := os.ReadFile(path)
	require.NoError(t, err)
	return strings.Fields(string(text))
}

// TestSharedLogin has more sessions at once than sshd allows, and a login shell that prints before and after each command.
func TestSharedLogin(t *testing.T) {
	tier.Need(t, tier.E2E)
	tier.NeedCommands(t, "ssh", "ssh-keygen", "docker")
	d := startDockerd(t)
	dir := require.TempDir(t)
	t.Setenv("PATH", dir+":"+os.Getenv("PATH"))
	t.Setenv("SUDO_UID", "")
	writeProgram(t, dir+"/shell", `echo "$SSH_CLIENT" | tr ' ' : >>`+dir+`/clients
printf '{"result":{}}\nWelcome to this host'; echo 'motd: Permission denied' >&2; trap 'echo Goodbye' EXIT; eval "$SSH_ORIGINAL_COMMAND"`)
	writeProgram(t, dir+"/swarmdr", `echo '{"node_id":"n1"}'`)
	addr, flags := startSSHD(t, "ForceCommand "+dir+"/shell")
	writeProgram(t, dir+"/ssh", `exec /usr/bin/ssh `+strings.Join(flags, " ")+` "$@"`)
	url := "ssh://root@" + addr + d.socket
	ctx := longContext(t)

	engine.OfferHostKey(ctx, url)
	wantStatus(t, connect(t, url, engine.Options{}), true)
	if h, err := engine.InspectRemote(ctx, url); err != nil || !h.IsRoot || h.User != "root" || !h.HasDocker {
		t.Errorf("the login is %+v, %v", h, err)
	}
	if p, err := engine.RemotePosition(ctx, url); err != nil || p.NodeID != "n1" {
		t.Errorf("the position is %+v, %v", p, err)
	}
	require.NoError(t, engine.RunSwarmdr(ctx, url, func(cmd *exec.Cmd) error {
		out, err := cmd.Output()
		if own, _ := io.ReadAll(engine.SkipLoginOutput(cmd, strings.NewReader(string(out)))); string(own) != `{"node_id":"n1"}`+"\n" {
			t.Errorf("the output is %q", own)
		}
		return err
	}))
	empty := t.TempDir()
	var wg sync.WaitGroup
	for range 14 {
		wg.Go(func() {
			if isEmpty, err := engine.RemoteIsEmptyDir(ctx, url, empty); !isEmpty || err != nil {
				t.Errorf("an empty directory gives %v, %v", isEmpty, err)
			}
		})
	}
	wg.Wait()
	if clients := slices.Compact(wordsIn(t, dir+"/clients")); len(clients) != 1 {
		t.Errorf("the connections are %v", clients)
	}

	writeProgram(t, dir+"/ssh", fmt.Sprintf(`case "$*" in *" -N "*) echo x >>%s/attempts; esac; exec /usr/bin/ssh %s "$@"`, dir, strings.Join(flags, " ")))
	for range 3 {
		_, err := engine.InspectRemote(ctx, "ssh://no-such-user@"+addr)
		if _, ok := errors.AsType[engine.LoginError](err); !ok {
			t.Errorf("an unknown user gives %v", err)
		}
	}
	if attempts := len(wordsIn(t, dir+"/attempts")); attempts != 1 {
		t.Errorf("a failed login was tried %d times", attempts)
	}
	_, err := engine.InspectRemote(ctx, "ssh://root@127.0.0.1:1")
	if _, ok := errors.AsType[engine.LoginError](err); ok || err == nil {
		t.Errorf("a host that is down gives %v", err)
	}
}
