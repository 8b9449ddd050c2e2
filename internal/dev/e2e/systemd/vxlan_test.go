package systemd_test

import (
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

// TestLeftoverVXLAN makes the device by hand, because dockerd leaves one behind only by chance.
func TestLeftoverVXLAN(t *testing.T) {
	tier.Need(t, tier.E2E)
	t.Parallel()
	h := startRack(t, 1).hosts[0]
	copyFile(t, program(t), h.path("/usr/local/bin/swarmdr"))
	const device = "vx-001388-abcde"
	h.follow(t, "tar -C /usr/bin -c busybox | docker import - 127.0.0.1/busybox",
		"ip link add "+device+" type vxlan id 5000 dstport 4789",
		"docker network create --driver overlay --attachable --opt com.docker.network.driver.overlay.vxlanid_list=5000 back",
		"docker service create --detach --no-resolve-image --name web --network back --endpoint-mode dnsrr 127.0.0.1/busybox /busybox sleep 1d")
	h.await(t, "several tasks have failed", "test $(docker service ps --no-trunc web | grep -c 'vxlan interface: file exists') -ge 3")
	const list = "ip -brief link show type vxlan"
	wantContains(t, onOneLine(h.follow(t, "swarmdr services || true")), "On m1", list, "ip link delete NAME")
	h.follow(t, list+" | grep ^"+device, "ip link delete "+device)
	h.await(t, "the task runs", "docker ps --quiet --filter name=web | grep .")
	h.follow(t, "docker run --rm --network back 127.0.0.1/busybox /busybox ping -c 1 web", "! "+list+" | grep .")

	h.follow(t, "ip link add vx-001389-abcde type vxlan id 5001 dstport 4789", "docker swarm update --autolock=false",
		"swarmdr backup --mode cold --allow-outage --recipient $(swarmdr key new /root/identity.txt)",
		"! ip link show vx-001389-abcde")
}
