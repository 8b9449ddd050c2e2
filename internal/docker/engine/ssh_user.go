package engine

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"os/user"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"

	"github.com/docker/cli/cli/connhelper/ssh"
)

// Under sudo, root often has neither the keys nor the known hosts of the operator. So ssh runs as the user who has
// called sudo, unless root's own ssh reaches the host.

// sshPrograms has the result of sshProgram for each URL.
var sshPrograms sync.Map

// sshProgram returns the command that starts ssh for a host, without its arguments.
func sshProgram(ctx context.Context, host string) []string {
	asCaller := callersSSH()
	if asCaller == nil {
		return []string{"ssh"}
	}
	choose, _ := sshPrograms.LoadOrStore(host, sync.OnceValue(func() []string {
		if _, err := tryLogin(context.WithoutCancel(ctx), []string{"ssh"}, host); err == nil {
			return []string{"ssh"}
		}
		return asCaller
	}))
	return choose.(func() []string)()
}

// runsAsCaller reports whether sshProgram has chosen the caller of sudo.
func runsAsCaller(host string) bool {
	choose, isChosen := sshPrograms.Load(host)
	return isChosen && len(choose.(func() []string)()) > 1
}

func tryLogin(ctx context.Context, program []string, host string) (output string, err error) {
	ctx, cancel := context.WithTimeout(ctx, loginTimeout)
	defer cancel()
	cmd, err := loginCommand(ctx, program, host, "-o", "BatchMode=yes")
	if err != nil {
		return "", err
	}
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func loginCommand(ctx context.Context, program []string, host string, flags ...string) (*exec.Cmd, error) {
	spec, err := ssh.ParseURL(host)
	if err != nil {
		return nil, err
	}
	args, err := spec.Command(append(flags, sshConnectTimeout, "-T"), "true")
	return exec.CommandContext(ctx, program[0], slices.Concat(program[1:], args)...), err
}

// OfferHostKey lets ssh show an unknown host key on the terminal, and ask whether to trust it. It does nothing for a host
// that is known or cannot be reached.
func OfferHostKey(ctx context.Context, host string, terminal *os.File) {
	if !strings.HasPrefix(host, "ssh://") {
		return
	}
	sshPrograms.Delete(host) // the operator may have given root a key since
	program := sshProgram(ctx, host)
	if output, _ := tryLogin(ctx, program, host); !isUnknownHost(output) {
		return
	}
	if cmd, err := loginCommand(ctx, program, host, "-o", "StrictHostKeyChecking=ask", "-o", "NumberOfPasswordPrompts=0"); err == nil {
		cmd.Stderr = terminal
		_ = cmd.Run() // the next login reports what is left to do
	}
}

// callersSSH returns nil unless root runs this program through sudo.
var callersSSH = sync.OnceValue(func() []string {
	caller, err := user.LookupId(os.Getenv("SUDO_UID"))
	setpriv, pathErr := exec.LookPath("setpriv")
	if err != nil || pathErr != nil || os.Geteuid() != 0 || caller.Uid == "0" {
		return nil
	}
	command := []string{setpriv, "--reuid", caller.Uid, "--regid", caller.Gid, "--init-groups"}
	command = append(command, "env", "-i", "HOME="+caller.HomeDir, "USER="+caller.Username, "PATH="+os.Getenv("PATH"))
	if socket := callersAgent(caller.Uid); socket != "" {
		command = append(command, "SSH_AUTH_SOCK="+socket)
	}
	return append(command, "ssh")
})

// callersAgent returns the socket of the ssh agent in the shell that has called sudo, which removes that variable.
func callersAgent(uid string) string {
	for pid := os.Getppid(); pid > 1; pid = parentOf(pid) {
		dir := fmt.Sprint("/proc/", pid)
		info, err := os.Stat(dir)
		if err != nil || fmt.Sprint(info.Sys().(*syscall.Stat_t).Uid) != uid {
			continue
		}
		variables, _ := os.ReadFile(dir + "/environ") // the process may have exited
		for variable := range bytes.SplitSeq(variables, []byte{0}) {
			if socket, found := bytes.CutPrefix(variable, []byte("SSH_AUTH_SOCK=")); found {
				return string(socket)
			}
		}
	}
	return os.Getenv("SSH_AUTH_SOCK")
}

// parentOf returns 0 for a process that has exited.
func parentOf(pid int) int {
	status, _ := os.ReadFile(fmt.Sprint("/proc/", pid, "/status"))
	_, rest, _ := strings.Cut(string(status), "\nPPid:")
	text, _, _ := strings.Cut(rest, "\n")
	parent, _ := strconv.Atoi(strings.TrimSpace(text))
	return parent
}
