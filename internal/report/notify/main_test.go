package notify_test

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/report/notify"
)

// asChild makes the test binary behave like `swarmdr notify deliver`.
const asChild = "SWARMDR_TEST_NOTIFY_CHILD"

func TestMain(m *testing.M) {
	if os.Getenv(asChild) == "" {
		os.Exit(m.Run())
	}
	if err := notify.Serve(os.Stdin, os.Stdout); err != nil {
		os.Exit(1)
	}
}

func child(t *testing.T) notify.Deliver {
	t.Helper()
	t.Setenv(asChild, "1")
	return notify.Child(os.Args[0])
}

func target(t *testing.T, url string) notify.Target {
	t.Helper()
	to, err := notify.ParseTarget(url)
	if err != nil {
		t.Fatal(err)
	}
	return to
}

func limited(t *testing.T) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	t.Cleanup(cancel)
	return ctx
}

// freePort returns a port for a server. Any later listener may get it too, so a test that needs a refusal uses port 1.
func freePort(t *testing.T) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	return fmt.Sprint(l.Addr().(*net.TCPAddr).Port)
}

// mailServer starts Debian's aiosmtpd, which stores mails in a directory.
func mailServer(t *testing.T, options ...string) (port, maildir string) {
	t.Helper()
	tier.NeedCommands(t, "aiosmtpd")
	port, maildir = freePort(t), t.TempDir()+"/mail"
	cmd := exec.Command("aiosmtpd", append(options, "-n", "-l", "127.0.0.1:"+port, "-c", "mailbox_handler.Handler", maildir)...)
	cmd.Env = append(os.Environ(), "PYTHONPATH=testdata", "PYTHONDONTWRITEBYTECODE=1")
	var output strings.Builder
	cmd.Stdout, cmd.Stderr = &output, &output
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		cmd.Process.Kill()
		cmd.Wait()
	})
	for begin := time.Now(); time.Since(begin) < time.Minute; time.Sleep(20 * time.Millisecond) {
		if conn, err := net.Dial("tcp", "127.0.0.1:"+port); err == nil {
			conn.Close()
			return port, maildir
		}
	}
	t.Fatalf("no mail server: %s", output.String())
	return "", ""
}
