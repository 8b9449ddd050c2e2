package cause

import (
	"net/netip"
	"testing"
)

func TestAddress(t *testing.T) {
	for name, c := range map[string]struct {
		advertised, local, host string
		isGone, hasChanged      bool
	}{
		"unchanged":          {"10.0.0.1:2377", "", "10.0.0.1", false, false},
		"new":                {"10.0.0.1:2377", "", "10.0.1.1", true, true},
		"new and public":     {"192.0.2.1", "", "192.0.2.2", true, true},
		"no longer public":   {"192.0.2.1", "192.0.2.1", "10.0.0.1", true, true},
		"no network":         {"10.0.0.1", "10.0.0.1", "127.0.0.1", true, false},
		"NAT":                {"10.0.0.1", "192.168.0.1", "192.168.0.1", false, false},
		"NAT without record": {"192.0.2.1", "", "10.0.0.1", true, false},
		"NAT and IPv6":       {"192.0.2.1", "", "2001:db8::1", true, false},
	} {
		a := Address{Advertised: IPOf(c.advertised), Local: IPOf(c.local), Host: []netip.Addr{IPOf(c.host)}}
		if a.IsGone() != c.isGone || a.HasChanged() != c.hasChanged {
			t.Errorf("%s: gone %t, changed %t", name, a.IsGone(), a.HasChanged())
		}
	}
}
