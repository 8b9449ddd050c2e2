package systemd_test

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

// operator is the user admin at a terminal, who answers the questions of a recovery.
type operator struct {
	// self is the old name of the operator's host, or "" to accept the proposal.
	self string
	// hosts has the answer for each lost node.
	hosts map[string]string
	// correct removes the fault that the screen names. It is cleared after its only call.
	correct func(screen string)
}

var (
	promptPattern = regexp.MustCompile(`\n(Name|IP address|Host|Kit file|yes or no|Press Enter|Are you sure)[^\n]*[:?] $`)
	lostPattern   = regexp.MustCompile(`Which host replaces the (?:manager|worker)\s+(\S+)\?`)
)

func asAdmin(line string) string { return fmt.Sprintf("runuser -l admin -c %q", line) }

// addAdmin gives the ssh login of root to a new user with sudo.
func (h agentHost) addAdmin(t *testing.T) {
	h.must(t, "sh", "-ec", `useradd --create-home --password '*' admin; mkdir ~admin/.ssh; mv /root/.ssh/authorized_keys ~admin/.ssh; chown -R admin ~admin
		echo 'admin ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/admin; echo "127.0.1.1 $(cat /etc/hostname)" >>/etc/hosts`)
}

// admitAdmin leaves the host's ssh key with its user admin alone, who knows no host key yet.
func (h agentHost) admitAdmin(t *testing.T) {
	h.follow(t, "mv /root/.ssh/id_ed25519 ~admin/.ssh && rm /root/.ssh/config && chown -R admin ~admin")
	h.follow(t, "mv /usr/local/bin/swarmdr /usr/bin") // as in the package: sudo on Debian testing does not search /usr/local/bin
}

// run types a command that must succeed, and returns all that the terminal has shown.
func (o *operator) run(t *testing.T, h agentHost, command string) string {
	screen, err := h.converse(t, command, func(label, question string) string { return o.answer(t, label, question) })
	require.NoError(t, err)
	return screen
}

// converse types a command as admin on a terminal. A question is all output since the last answer.
func (h agentHost) converse(t *testing.T, command string, answer func(label, question string) string) (screen string, err error) {
	ctx, cancel := context.WithTimeout(t.Context(), 2*tier.Timeout)
	defer cancel()
	cmd := h.command(ctx, "sh", "-c", asAdmin("script -qefc '"+command+"' /dev/null"))
	keys, err := cmd.StdinPipe()
	require.NoError(t, err)
	defer keys.Close()
	output, err := cmd.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, cmd.Start())
	context.AfterFunc(ctx, func() { output.Close() })
	defer func() { t.Logf("$ %s\n%s", command, screen) }()

	buffer := make([]byte, 4096)
	for answered := 0; err == nil; {
		var n int
		n, err = output.Read(buffer)
		screen += strings.ReplaceAll(string(buffer[:n]), "\r", "")
		if prompt := promptPattern.FindStringSubmatch(screen[answered:]); prompt != nil {
			fmt.Fprintln(keys, answer(prompt[1], screen[answered:]))
			answered = len(screen)
		}
	}
	return screen, cmd.Wait()
}

func (o *operator) answer(t *testing.T, label, question string) string {
	switch label {
	case "Name":
		return o.self
	case "Kit file":
		return kitPath
	case "yes or no", "Are you sure":
		return "yes"
	case "Host":
		if strings.Contains(strings.Join(strings.Fields(question), " "), "check the same host again") {
			if !strings.HasPrefix(strings.TrimSpace(question), "Which host") { // only the first of these questions follows the problems
				o.correctFault(t, question)
			}
			return ""
		}
		lost := lostPattern.FindStringSubmatch(question)
		if lost == nil || o.hosts[lost[1]] == "" {
			t.Fatal("the last question is about no lost node")
		}
		return o.hosts[lost[1]]
	case "Press Enter":
		o.correctFault(t, question)
	}
	return ""
}

func (o *operator) correctFault(t *testing.T, screen string) {
	if o.correct == nil {
		t.Fatal("the plan is refused")
	}
	o.correct(strings.Join(strings.Fields(screen), " "))
	o.correct = nil
}
