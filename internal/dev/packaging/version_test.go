package packaging

import (
	"os/exec"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

func TestPackageVersion(t *testing.T) {
	day := time.Date(2026, 11, 22, 3, 9, 43, 0, time.UTC)
	for describe, want := range map[string]string{
		"v1.2.3":                       "1.2.3",
		"1.2.3":                        "1.2.3",
		"v1.2.3-dirty":                 "1.2.3+dirty",
		"v1.2.3-4-gabcdef0":            "1.2.3+4.gabcdef0",
		"v1.2.3-4-gabcdef0-dirty":      "1.2.3+4.gabcdef0+dirty",
		"v1.2.3-rc.1":                  "1.2.3~rc.1",
		"v1.2.3-rc.1-4-gabcdef0":       "1.2.3~rc.1+4.gabcdef0",
		"0d84b7b":                      "0.0.0~20261122030943.g0d84b7b",
		"1234567-dirty":                "0.0.0~20261122030943.g1234567+dirty",
		"dev":                          "",
		"":                             "",
		"v1.2":                         "",
		"v1.2.3 -X main.other=1":       "",
		"v1.2.3-4-gabcdef0\nnext line": "",
	} {
		got, err := PackageVersion(describe, day)
		if got != want || (err == nil) != (want != "") {
			t.Errorf("%q: %q, %v, want %q", describe, got, err, want)
		}
	}
}

// TestVersionsSort has dpkg compare each version with the next.
func TestVersionsSort(t *testing.T) {
	tier.NeedCommands(t, "dpkg")
	day := time.Date(2026, 11, 22, 3, 9, 43, 0, time.UTC)
	before := ""
	for _, d := range []struct {
		describe string
		at       time.Time
	}{
		{"fffffff", day}, {"0000000", day.Add(time.Second)},
		{"v0.0.0-rc.1", day}, {"v0.0.0", day}, {"v1.2.3-rc.1", day}, {"v1.2.3-rc.1-4-gabcdef0", day},
		{"v1.2.3-rc.2", day}, {"v1.2.3", day}, {"v1.2.3-4-gabcdef0", day}, {"v1.2.3-10-g0000000", day}, {"v1.2.4", day},
	} {
		version, err := PackageVersion(d.describe, d.at)
		if err != nil {
			t.Fatal(err)
		}
		if out, err := exec.Command("dpkg", "--compare-versions", before, "lt", version).CombinedOutput(); before != "" && (err != nil || len(out) > 0) {
			t.Errorf("%s is not before %s: %v, %s", before, version, err, out)
		}
		before = version
	}
}
