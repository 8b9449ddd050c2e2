package portforward

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"testing"

	"github.com/vishvananda/netlink"

	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

const isolated = "SWARMDR_RELAY_TEST_ISOLATED"

// TestMain runs the tests in their own network namespace, where the borrowed
// addresses disturb nobody. It needs no root if user namespaces are allowed.
func TestMain(m *testing.M) {
	if os.Getenv(isolated) != "" {
		if err := loopbackUp(); err != nil {
			exitUntested() // AppArmor may allow a user namespace, but no capability in it
		}
		os.Exit(m.Run())
	}
	cmd := exec.Command("/proc/self/exe", os.Args[1:]...)
	cmd.Env = append(os.Environ(), isolated+"=yes")
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	cmd.SysProcAttr = tier.OwnNetwork()
	if cmd.SysProcAttr == nil {
		exitUntested()
	}
	err := cmd.Run()
	if exit := (*exec.ExitError)(nil); errors.As(err, &exit) {
		os.Exit(exit.ExitCode())
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "a network of its own:", err)
		os.Exit(1)
	}
}

func exitUntested() {
	if err := tier.ReportMissing("network namespaces"); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	fmt.Println("NOT TESTED, missing: network namespaces")
	os.Exit(0)
}

func loopbackUp() error {
	lo, err := netlink.LinkByName("lo")
	if err != nil {
		return err
	}
	return netlink.LinkSetUp(lo)
}
