package agent

import (
	"fmt"
	"io/fs"
	"log/slog"
	"strings"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"
	"golang.org/x/sys/unix"
)

// systemd sends sd_notify(3) messages, if systemd runs the agent.
type systemd struct {
	log      *slog.Logger
	interval time.Duration // a third of the watchdog's timeout; 0 without one
	ready    bool
}

func newSystemd(log *slog.Logger) *systemd {
	s := &systemd{log: log}
	timeout, err := daemon.SdWatchdogEnabled(false)
	if err != nil {
		log.Warn("cannot notify the systemd watchdog", "err", err)
	}
	s.interval = timeout / 3
	return s
}

// alive feeds the watchdog. The main loop calls it after each check.
func (s *systemd) alive(status string) {
	text := "STATUS=" + oneLine(status)
	if s.interval > 0 {
		text += "\n" + daemon.SdNotifyWatchdog
	}
	if !s.ready {
		s.ready = true
		text += "\n" + daemon.SdNotifyReady
	}
	s.send(text)
}

// reloading announces a reload, which lasts until the next call of alive.
func (s *systemd) reloading() {
	var now unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_MONOTONIC, &now); err != nil {
		return // systemd still regards the agent as ready
	}
	s.send(fmt.Sprintf("%s\nMONOTONIC_USEC=%d", daemon.SdNotifyReloading, now.Nano()/1000))
	s.ready = false
}

func (s *systemd) stopping() { s.send(daemon.SdNotifyStopping) }

func (s *systemd) send(text string) {
	if _, err := daemon.SdNotify(false, text); err != nil {
		s.log.Warn("cannot notify systemd", "err", err)
	}
}

// oneLine keeps untrusted text from setting further variables.
func oneLine(text string) string {
	line := []rune(text)
	for i, r := range line {
		if r < ' ' {
			line[i] = ' '
		}
	}
	return string(line)
}

// runsInUnit reports whether this process runs as swarmdr.service.
func runsInUnit(root fs.FS) bool {
	cgroups, _ := fs.ReadFile(root, "proc/self/cgroup")
	return strings.Contains(string(cgroups), "/swarmdr.service\n")
}

// unitIsDisabled reports whether this process runs as swarmdr.service, and no unit pulls that in at
// boot. It reads the links of `systemctl enable`, which takes no process and no access to systemd.
func unitIsDisabled(root fs.FS) bool {
	if !runsInUnit(root) {
		return false
	}
	for _, dir := range []string{"etc", "usr/local/lib", "usr/lib", "lib"} {
		for _, kind := range []string{"wants", "requires", "upholds"} {
			if links, _ := fs.Glob(root, dir+"/systemd/system/*."+kind+"/swarmdr.service"); len(links) > 0 {
				return false
			}
		}
	}
	return true
}
