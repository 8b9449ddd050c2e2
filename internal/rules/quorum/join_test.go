package quorum

import "testing"

func TestJoinFault(t *testing.T) {
	versions := map[string]bool{
		"29.1.0": true, "29.1.0-rc.1": true, "29.1.3-0ubuntu3~24.04.1": true, "29.2.1+dfsg1": true, "29.4.3": true,
		"20.10.24+dfsg1": false, "28.1.1": false, "29.0.4": false, "29.5.0": false, "29.10.0": false, "30.1.0": false, "dev": false, "": false,
	}
	sizes := map[int64]bool{0: true, 1: false, JoinLimit - 1: false, JoinLimit: true, 9 << 20: true}
	for version, isFaulty := range versions {
		for size, mayBeLarge := range sizes {
			got := JoinFault([]Voter{{Hostname: "m1", Engine: "29.6.0", Leader: true}, {Hostname: "m2", Engine: version}}, size)
			if (got != "") != (isFaulty && mayBeLarge) {
				t.Errorf("version %q with %d bytes: %q", version, size, got)
			}
		}
	}
}
