package engine

import (
	"net/netip"
	"strings"
)

// zonesScript prints the input of FirewalldZone. Another user than root might be asked for a password.
const zonesScript = `test "$(id -u)" = 0 && timeout 10 firewall-cmd --get-active-zones && ip -o address`

// FirewalldZone returns the zone that filters traffic from another host to an address of this host. It is empty
// for the default zone, and if the zone is unknown. The zone of a source takes precedence over the zone of an interface.
func (h RemoteHost) FirewalldZone(from, to string) string {
	var zone, device string
	zoneOfDevice := map[string]string{}
	for line := range strings.Lines(h.zones) {
		fields := strings.Fields(line)
		switch {
		case len(fields) == 0:
		case fields[0] == "interfaces:":
			for _, name := range fields[1:] {
				zoneOfDevice[name] = zone
			}
		case fields[0] == "sources:":
			if containsAddress(fields[1:], from) {
				return zone
			}
		case !strings.HasSuffix(fields[0], ":"):
			zone = fields[0]
		case len(fields) > 3 && strings.HasPrefix(fields[3]+"/", to+"/"): // 2: eth0 inet 10.0.0.1/24
			device = fields[1]
		}
	}
	return zoneOfDevice[device]
}

func containsAddress(sources []string, address string) bool {
	ip, _ := netip.ParseAddr(address) // no prefix contains the zero value
	for _, source := range sources {
		if prefix, _ := netip.ParsePrefix(source); source == address || prefix.Contains(ip) {
			return true
		}
	}
	return false
}
