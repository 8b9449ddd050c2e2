package systemd_test

import (
	"strings"
	"testing"
)

const longerRetention = "within: 30d"

var configEdited = everydayRow{
	name: "26 configuration edited", cause: editConfig, alarm: "m2", isOnlyAlarm: true,
	first: content{
		names: []string{"m2", "volumes.retention.within", "systemctl reload swarmdr"},
		never: []string{"agents? on m3|(to|for|and) m3"}, // m3 may send the alarm
	},
	look: func(t *testing.T, s *everydaySwarm) {
		content{names: []string{"systemctl reload swarmdr"}, never: []string{"good"}}.check(t, "config check", s.hosts[m2].follow(t, "swarmdr config check"))
		if strings.Contains(s.hosts[m2].follow(t, "cat /var/lib/swarmdr/state/agent.yaml"), longerRetention) {
			t.Error("the agent has loaded the file unasked")
		}
	},
	undo: onHost(m2, "systemctl reload swarmdr"),
}

// editConfig also makes the changes on m3 that need no reload.
func editConfig(t *testing.T, s *everydaySwarm) {
	s.hosts[m3].follow(t, "sed -i '1i # Ask before you change this.' /etc/swarmdr/config.yaml", "echo >>/etc/swarmdr/s3-credentials", "swarmdr config check | grep good")
	s.hosts[m2].follow(t, `sed -i 's/^volumes:$/&\n  retention: {`+longerRetention+`}/' /etc/swarmdr/config.yaml`, "grep -c '"+longerRetention+"' /etc/swarmdr/config.yaml")
}
