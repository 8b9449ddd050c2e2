package systemd_test

import (
	"fmt"
	"testing"
)

const (
	aPort          = `\bport\b`
	goodDaemonJSON = "/root/daemon.json"
	notRunning     = `dockerd (is not running|is stopped|does not run)`
	howToStart     = `systemctl start docker|swarmdr status`
)

// onHost returns a step that runs commands as root.
func onHost(slot int, lines ...string) func(*testing.T, *everydaySwarm) {
	return func(t *testing.T, s *everydaySwarm) { s.hosts[slot].follow(t, lines...) }
}

// there returns a check of status on the affected host.
func there(slot int, c content) func(*testing.T, *everydaySwarm) {
	return func(t *testing.T, s *everydaySwarm) {
		c.check(t, "status on "+s.names[slot], firstProblem(s.statusThere(t, slot)))
	}
}

var managerStopped = everydayRow{
	name: "05 dockerd stopped on a manager", cause: onHost(m2, stopDocker), alarm: "m2",
	first: content{names: []string{"m2", notRunning, howToStart}, never: []string{aPort}},
	undo:  onHost(m2, startDocker),
}

var workerStopped = everydayRow{
	name: "05 dockerd stopped on the worker", cause: onHost(w1, stopDocker), alarm: "w1", isOnlyAlarm: true,
	first: content{names: []string{"w1", notRunning, howToStart}, never: []string{aPort}},
	undo:  onHost(w1, startDocker),
}

var allManagersStopped = everydayRow{
	name: "06 dockerd stopped on all managers", alarm: "dockerd|quorum",
	cause: func(t *testing.T, s *everydaySwarm) {
		for _, h := range s.hosts[:s.managers] {
			h.follow(t, stopDocker)
		}
	},
	first: content{names: []string{"m2", "m3", "start"}, before: "key unlock", never: []string{aPort}},
}

var invalidDaemonJSON = everydayRow{
	name: "07 invalid configuration", alarm: "m2",
	cause: onHost(m2, "cp /etc/docker/daemon.json "+goodDaemonJSON, "sed -i 's/}$/,}/' /etc/docker/daemon.json", "! systemctl restart docker.service"),
	first: content{names: []string{"m2", "dockerd"}, never: []string{aPort}},
	look:  there(m2, content{names: []string{"daemon.json", "invalid character"}, never: []string{aPort}}),
	undo:  onHost(m2, "cp "+goodDaemonJSON+" /etc/docker/daemon.json", startDocker),
}

// lockedAfterReboot sets m3 up without --unlock-at-start, also for the later rows. TestKeyStaysOffTheDisks has the default.
var lockedAfterReboot = everydayRow{
	name: "08 locked after a reboot", alarm: "m3",
	cause: func(t *testing.T, s *everydaySwarm) {
		s.hosts[m3].follow(t, "swarmdr setup --unlock-at-start=false --unlock-key-file /etc/swarmdr/unlock-key")
		s.shutDown(t, m3)
		s.boot(t, m3)
	},
	first: content{names: []string{"m3", "swarmdr key unlock"}},
	look: func(t *testing.T, s *everydaySwarm) {
		noRecovery := content{names: []string{"swarmdr key unlock"}, never: []string{"recover"}}
		there(m1, noRecovery)(t, s)
		there(m3, noRecovery)(t, s)
	},
	undo: onHost(m3, "swarmdr key unlock"),
}

var portClosed = everydayRow{
	name: "09 port closed", alarm: "m3",
	cause:  func(t *testing.T, s *everydaySwarm) { s.closePort(t, m3) },
	first:  content{names: []string{"m3", "port 2377"}, never: []string{`node (rm|demote)|\bremove|recover plan`, notRunning}},
	byHand: func(t *testing.T, s *everydaySwarm) { s.reconnect(t, m3) },
}

const (
	publicAddress = "192.168.77.3"
	theInterface  = `interface|VPN`
)

var vpnDown = everydayRow{
	name: "10 VPN down", cause: stopVPN, alarm: "m3",
	first: content{names: []string{"m3"}},
	look: func(t *testing.T, s *everydaySwarm) {
		there(m3, content{names: []string{theInterface}})(t, s)
		dialogue := s.tryDialogue(t, m3)
		content{names: []string{theInterface}, before: `IP address.*\[|new address|--advertise-addr`}.check(t, "the dialogue", dialogue)
		if findIn(dialogue, "run this plan") != "" {
			content{names: []string{`(may|still) (still )?(have|had) a quorum`}}.check(t, "the plan", dialogue)
		}
	},
	byHand: onHost(m3, "ip address add 10.0.0.3/24 dev eth0", "ip link set eth0 up", "ip link delete wan0"),
}

// stopVPN takes eth0 for the VPN. The host still reaches the store and the webhook by another interface.
func stopVPN(t *testing.T, s *everydaySwarm) {
	h := s.hosts[m3]
	s.onSwitch(t, fmt.Sprintf("ip link add wan up master br0 type veth peer name wan0 netns %d && ip address replace 192.168.77.254/24 dev br0", h.pid))
	h.follow(t, "ip address add "+publicAddress+"/24 dev wan0", "ip link set wan0 up", "ip route add "+switchAddr+" dev wan0",
		"ip link set eth0 down", "ip address flush dev eth0")
}

var managerNotEnabled, workerNotEnabled = notEnabled("a manager", m2, "m2"), notEnabled("the worker", w1, "w1")

func notEnabled(role string, slot int, host string) everydayRow {
	return everydayRow{
		name: "12 dockerd not enabled on " + role, alarm: host + ".*reboot|reboot.*" + host,
		cause: onHost(slot, "systemctl disable docker.socket docker.service"),
		first: content{names: []string{host, "dockerd", "reboot", "systemctl enable|swarmdr status"}},
		look:  there(slot, content{names: []string{"reboot", "systemctl enable"}}),
		undo:  onHost(slot, "systemctl enable docker.socket docker.service"),
	}
}
