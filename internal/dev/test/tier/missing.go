package tier

import (
	"fmt"
	"os"
	"os/exec"
	"sync"
	"syscall"
	"testing"
)

// reportVariable names a file that gets one line for each test with a missing prerequisite.
// testfixtures/test.sh sums it up.
const reportVariable = "SWARMDR_NOT_TESTED"

// Missing stops a test whose prerequisite is missing. The test fails if CI is set in the environment,
// and is otherwise skipped with a message.
func Missing(t testing.TB, what string) {
	t.Helper()
	Need(t, Quick)
	if err := ReportMissing(what); err != nil {
		t.Fatal(err)
	}
	t.Skipf("NOT TESTED, missing: %s", what)
}

// ReportMissing is Missing for TestMain. It returns an error if the tests must fail.
func ReportMissing(what string) error {
	DisableCache() // the next run may have the prerequisite
	if os.Getenv("CI") != "" {
		return fmt.Errorf("missing: %s", what)
	}
	path := os.Getenv(reportVariable)
	if path == "" {
		return nil
	}
	report, err := os.OpenFile(path, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	defer report.Close()
	_, err = fmt.Fprintln(report, what)
	return err
}

// NeedRootUser reports Missing unless the test runs as root, perhaps in an ordinary container.
func NeedRootUser(t testing.TB) {
	t.Helper()
	Need(t, Quick)
	if os.Geteuid() != 0 {
		Missing(t, "root")
	}
}

// NeedRoot reports Missing unless the test runs as root, and may mount and create namespaces.
func NeedRoot(t testing.TB) {
	t.Helper()
	NeedRootUser(t)
	if !isPrivileged() {
		Missing(t, "the permission to mount and to create namespaces (CAP_SYS_ADMIN and CAP_NET_ADMIN)")
	}
}

// isPrivileged tries the calls, because seccomp and AppArmor may refuse what the capabilities allow.
// Go remounts the root directory in a new mount namespace.
var isPrivileged = sync.OnceValue(func() bool {
	return canStart(&syscall.SysProcAttr{
		Unshareflags: syscall.CLONE_NEWNS | syscall.CLONE_NEWNET,
		AmbientCaps:  []uintptr{capNetAdmin},
	})
})

// From linux/capability.h.
const (
	capNetBind  = 10
	capNetAdmin = 12
)

// OwnNetwork returns the attributes that start a process in an empty network namespace, or nil if this machine
// allows none. Root is not needed if user namespaces are allowed.
var OwnNetwork = sync.OnceValue(func() *syscall.SysProcAttr {
	for _, flags := range []uintptr{syscall.CLONE_NEWNET, syscall.CLONE_NEWNET | syscall.CLONE_NEWUSER} {
		attributes := &syscall.SysProcAttr{Cloneflags: flags, AmbientCaps: []uintptr{capNetAdmin, capNetBind}}
		if canStart(attributes) {
			return attributes
		}
	}
	return nil
})

// NeedOwnNetwork reports Missing if OwnNetwork returns nil.
func NeedOwnNetwork(t testing.TB) {
	t.Helper()
	if OwnNetwork() == nil {
		Missing(t, "network namespaces")
	}
}

func canStart(attributes *syscall.SysProcAttr) bool {
	cmd := exec.Command("/bin/sh", "-c", ":")
	cmd.SysProcAttr = attributes
	return cmd.Run() == nil
}

// NeedCommands reports Missing unless the commands are installed.
func NeedCommands(t testing.TB, names ...string) {
	t.Helper()
	Need(t, Quick)
	for _, n := range names {
		if _, err := exec.LookPath(n); err != nil {
			Missing(t, "the command "+n)
		}
	}
}
