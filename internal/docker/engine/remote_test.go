package engine_test

import (
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/pki"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

func TestTCPWithTLS(t *testing.T) {
	tier.Need(t, tier.E2E)
	t.Parallel()
	files := pki.New(t)
	host := "tcp://" + freeAddr(t)
	startDockerd(t, "--host", host, "--tlsverify", "--tlscacert", files.CA, "--tlscert", files.Cert, "--tlskey", files.Key)

	good := engine.TLS{CACert: files.CA, Cert: files.Cert, Key: files.Key}
	unverified := good
	unverified.CACert, unverified.SkipVerify = "", true
	for _, c := range []struct {
		name string
		tls  engine.TLS
		ok   bool
	}{
		{"verified both ways", good, true},
		{"server not verified", unverified, true},
		{"no client certificate", engine.TLS{CACert: good.CACert}, false},
		{"another authority", engine.TLS{CACert: pki.New(t).CA, Cert: good.Cert, Key: good.Key}, false},
		{"no TLS", engine.TLS{}, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			wantStatus(t, connect(t, host, engine.Options{TLS: c.tls}), c.ok)
		})
	}
}

func TestSSH(t *testing.T) {
	tier.Need(t, tier.E2E)
	tier.NeedCommands(t, "ssh", "ssh-keygen", "docker")
	d := startDockerd(t)
	addr, flags := startSSHD(t)
	c := connect(t, "ssh://root@"+addr+d.socket, engine.Options{SSHFlags: flags})
	wantStatus(t, c, true)
	wantStatus(t, c, true) // over the existing connection

	c = connect(t, "ssh://root@"+addr+"/nonexistent.sock", engine.Options{SSHFlags: flags})
	wantStatus(t, c, false)
	c = connect(t, "ssh://root@127.0.0.1:1", engine.Options{SSHFlags: flags})
	wantStatus(t, c, false)
}

// TestSlowLogin makes a recovery's requests over an ssh login that takes longer than the API timeout,
// and over an ssh connection that never answers.
func TestSlowLogin(t *testing.T) {
	tier.Need(t, tier.E2E) // not parallel: ssh dies with the thread that started it
	tier.NeedCommands(t, "ssh", "ssh-keygen", "docker")
	d := startDockerd(t)
	addr, flags := startSSHD(t, `ForceCommand sleep 9; exec sh -c "$SSH_ORIGINAL_COMMAND"`)
	slow := engine.Daemon{Client: connect(t, "ssh://root@"+addr+d.socket, engine.Options{SSHFlags: flags})}
	if _, err := slow.Status(longContext(t)); err != nil {
		t.Error(err)
	}
	mute, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer mute.Close()
	dead := engine.Daemon{Client: connect(t, "ssh://root@"+mute.Addr().String()+d.socket, engine.Options{SSHFlags: flags})}
	began := time.Now()
	if _, err := dead.Status(longContext(t)); !errors.Is(err, recovery.ErrTimeout) || time.Since(began) > 25*time.Second {
		t.Errorf("%v after %v", err, time.Since(began))
	}
}

func wantStatus(t *testing.T, c *engine.Client, ok bool) {
	t.Helper()
	st, err := c.Status(longContext(t))
	if (err == nil) != ok {
		t.Errorf("status %+v, %v", st, err)
	}
	if err == nil && (st.Version == "" || st.State != engine.StateInactive) {
		t.Errorf("status %+v", st)
	}
}

// startSSHD runs a real sshd on loopback, with new keys and the given extra configuration lines. It
// returns the address and the flags that ssh needs to log in.
//
// Its callers must not run in parallel with a lab, which ends threads of this process. The kernel
// kills ssh when the thread that started it exits (Pdeathsig).
func startSSHD(t *testing.T, lines ...string) (addr string, flags []string) {
	t.Helper()
	const sshd = "/usr/sbin/sshd"
	tier.NeedRoot(t)
	if _, err := os.Stat(sshd); err != nil {
		tier.Missing(t, "openssh-server")
	}
	dir := require.TempDir(t)
	for _, key := range []string{"host", "user"} {
		if out, err := exec.Command("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", dir+"/"+key).CombinedOutput(); err != nil {
			t.Fatalf("make key: %v: %s", err, out)
		}
	}
	addr = freeAddr(t)
	// HOME keeps root's own .bashrc out of the sessions. A slow one makes the client open a second connection.
	require.WriteFile(t, dir+"/conf", fmt.Sprintf(
		"ListenAddress %s\nHostKey %s/host\nAuthorizedKeysFile %s/user.pub\nStrictModes no\nUsePAM yes\n"+
			"PidFile none\nPasswordAuthentication no\nKbdInteractiveAuthentication no\nPermitRootLogin yes\nSetEnv PATH=%s HOME=%s\n%s\n",
		addr, dir, dir, os.Getenv("PATH"), dir, strings.Join(lines, "\n")))
	require.NoError(t, os.MkdirAll("/run/sshd", 0o755))
	run(t, exec.Command(sshd, "-D", "-e", "-f", dir+"/conf"))
	require.Eventually(t, "sshd", func() error {
		conn, err := net.Dial("tcp", addr)
		if err != nil {
			return err
		}
		return conn.Close()
	})
	return addr, []string{
		"-F", "none", "-i", dir + "/user", "-o", "BatchMode=yes",
		"-o", "StrictHostKeyChecking=accept-new", "-o", "UserKnownHostsFile=" + dir + "/known",
	}
}

func run(t *testing.T, cmd *exec.Cmd) {
	t.Helper()
	cmd.Stderr = os.Stderr
	require.NoError(t, cmd.Start())
	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
	})
}

func freeAddr(t *testing.T) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer l.Close()
	return l.Addr().String()
}
