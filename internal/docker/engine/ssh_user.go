package engine

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/user"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
)

// Under sudo, root often has neither the keys nor the known hosts of the operator. So ssh runs as the user who has
// called sudo, unless root's own ssh reaches the host.

// sshUser is a local user who runs ssh.
type sshUser struct {
	// prefix is the command that changes to the user with this uid. It is nil for the user of this process.
	prefix []string
	uid    int
	// isOperator is false for root under sudo.
	isOperator bool
}

// sshUsers returns the users to try. Each attempt counts against a rate limit, so a root without settings is last.
func sshUsers() []sshUser {
	switch caller := sudoCaller(); {
	case caller == nil:
		return []sshUser{{isOperator: true}}
	case rootUsesSSH():
		return []sshUser{{}, *caller}
	default:
		return []sshUser{*caller, {}}
	}
}

// OperatorSSH returns the command with which a root shell runs ssh for the operator.
func OperatorSSH() []string {
	caller, err := user.LookupId(os.Getenv("SUDO_UID"))
	if err != nil || caller.Uid == "0" || rootHasSSHFile(func(name string) bool { return strings.HasPrefix(name, "id_") }) {
		return []string{"ssh"}
	}
	command := []string{"sudo", "-u", caller.Username}
	if socket := callersAgent(caller.Uid, os.Getppid()); socket != "" {
		command = append(command, "env", "SSH_AUTH_SOCK="+socket)
	}
	return append(command, "ssh")
}

func rootUsesSSH() bool {
	return rootHasSSHFile(func(name string) bool { return !strings.HasPrefix(name, "authorized_keys") })
}

func rootHasSSHFile(matches func(name string) bool) bool {
	root, err := user.LookupId("0")
	if err != nil {
		return true
	}
	files, _ := os.ReadDir(root.HomeDir + "/.ssh") // it may not exist
	return slices.ContainsFunc(files, func(f os.DirEntry) bool { return matches(f.Name()) })
}

func (u sshUser) command(argv ...string) *exec.Cmd {
	argv = slices.Concat(u.prefix, argv)
	return exec.Command(argv[0], argv[1:]...)
}

// socketDir makes a private directory. TMPDIR may be too long for a socket, or closed to the caller of sudo.
func (u sshUser) socketDir() (string, error) {
	dir, err := os.MkdirTemp("/tmp", "swarmdr-ssh-")
	if err != nil || u.prefix == nil {
		return dir, err
	}
	if err := os.Lchown(dir, u.uid, -1); err != nil {
		return "", errors.Join(err, os.Remove(dir))
	}
	return dir, nil
}

// sudoCaller returns nil unless root runs this program through sudo.
var sudoCaller = sync.OnceValue(func() *sshUser {
	caller, err := user.LookupId(os.Getenv("SUDO_UID"))
	setpriv, pathErr := exec.LookPath("setpriv")
	if err != nil || pathErr != nil || os.Geteuid() != 0 || caller.Uid == "0" {
		return nil
	}
	command := []string{setpriv, "--reuid", caller.Uid, "--regid", caller.Gid, "--init-groups"}
	command = append(command, "env", "-i", "HOME="+caller.HomeDir, "USER="+caller.Username, "PATH="+os.Getenv("PATH"))
	if socket := callersAgent(caller.Uid, os.Getppid()); socket != "" {
		command = append(command, "SSH_AUTH_SOCK="+socket)
	}
	uid, _ := strconv.Atoi(caller.Uid) // it is a number on Linux
	return &sshUser{prefix: command, uid: uid, isOperator: true}
})

// callersAgent returns the socket of the ssh agent in the shell that has called sudo, which removes that variable. It
// searches a process and its ancestors. /proc shows only the variables that a process began with, so an agent that
// was started in that shell appears only in the process of sudo, which belongs to root.
func callersAgent(uid string, pid int) string {
	for ; pid > 1; pid = parentOf(pid) {
		dir := fmt.Sprint("/proc/", pid)
		variables, _ := os.ReadFile(dir + "/environ") // the process may have exited
		for variable := range strings.SplitSeq(string(variables), "\x00") {
			socket, found := strings.CutPrefix(variable, "SSH_AUTH_SOCK=")
			if found && (belongsTo(uid, dir) || belongsTo(uid, socket)) {
				return socket
			}
		}
	}
	return os.Getenv("SSH_AUTH_SOCK")
}

func belongsTo(uid, path string) bool {
	info, err := os.Stat(path)
	return err == nil && fmt.Sprint(info.Sys().(*syscall.Stat_t).Uid) == uid
}

// parentOf returns 0 for a process that has exited.
func parentOf(pid int) int {
	status, _ := os.ReadFile(fmt.Sprint("/proc/", pid, "/status"))
	_, rest, _ := strings.Cut(string(status), "\nPPid:")
	text, _, _ := strings.Cut(rest, "\n")
	parent, _ := strconv.Atoi(strings.TrimSpace(text))
	return parent
}
