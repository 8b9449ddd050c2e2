package packaging

import (
	"fmt"
	"regexp"
	"strings"
	"time"
)

var (
	tagged   = regexp.MustCompile(`^v?([0-9]+\.[0-9]+\.[0-9]+)(?:-([0-9A-Za-z.]+?))?(?:-([0-9]+)-g([0-9a-f]+))?$`)
	untagged = regexp.MustCompile(`^([0-9a-f]{7,40})$`)
)

// PackageVersion converts git describe's version for dpkg and rpm. A pre-release sorts
// before its release, later commits after it, and untagged ones by day before every release.
func PackageVersion(describe string, date time.Time) (string, error) {
	clean, isDirty := strings.CutSuffix(describe, "-dirty")
	version := ""
	if m := untagged.FindStringSubmatch(clean); m != nil {
		version = "0.0.0~" + date.UTC().Format("20060102150405") + ".g" + m[1]
	} else if m := tagged.FindStringSubmatch(clean); m != nil {
		version = m[1]
		if m[2] != "" {
			version += "~" + m[2]
		}
		if m[3] != "" {
			version += "+" + m[3] + ".g" + m[4]
		}
	} else {
		return "", fmt.Errorf("read version %q: want v1.2.3 or the output of git describe", describe)
	}
	if isDirty {
		version += "+dirty"
	}
	return version, nil
}
