package units

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/swarmdr/swarmdr/internal/sys/words"
)

var (
	sizePattern = regexp.MustCompile(`^(?:\+?` + number + `|-0+)\s*(\pL*)$`)
	bitUnit     = regexp.MustCompile(`^[KMGT]i?b$`)
	// A single letter is binary, as in Docker, restic and systemd.
	sizeUnits = map[string]int64{
		"": 1, "b": 1, "byte": 1, "bytes": 1,
		"kb": 1e3, "mb": 1e6, "gb": 1e9, "tb": 1e12,
		"kib": 1 << 10, "mib": 1 << 20, "gib": 1 << 30, "tib": 1 << 40,
		"k": 1 << 10, "m": 1 << 20, "g": 1 << 30, "t": 1 << 40,
	}
)

// ParseSize reads a number of bytes: "1048576", "10MB" (powers of 1000) or "1.5 GiB" (powers of 1024).
func ParseSize(text string) (int64, error) {
	if m := sizePattern.FindStringSubmatch(strings.TrimSpace(text)); m != nil && !bitUnit.MatchString(m[2]) {
		unit := sizeUnits[strings.ToLower(m[2])]
		if unit > 1 || (unit == 1 && !strings.Contains(m[1], ".")) {
			if n := multiply("0"+m[1], unit); n.IsInt64() && n.Int64() <= 1<<62 {
				return n.Int64(), nil
			}
		}
	}
	return 0, fmt.Errorf("size %q: use bytes, or a number with a unit, such as 500kB, 10MB or 1.5GiB", text)
}

// DescribeSize is exact, in the largest unit that divides the size: "10 MiB", "10 MB", "1025 bytes".
func DescribeSize(n int64) string {
	for _, name := range []string{"TiB", "TB", "GiB", "GB", "MiB", "MB", "KiB", "kB"} {
		if unit := sizeUnits[strings.ToLower(name)]; n != 0 && n%unit == 0 {
			return fmt.Sprintf("%d %s", n/unit, name)
		}
	}
	return words.Count(n, "byte", "bytes")
}

// BinarySize is exact and compact, as in a Compose file: "512MiB", "1000B".
func BinarySize(n int64) string {
	names := []string{"B", "KiB", "MiB", "GiB"}
	for len(names) > 1 && n != 0 && n%1024 == 0 {
		n = n / 1024
		names = names[1:]
	}
	return fmt.Sprintf("%d%s", n, names[0])
}

// Size rounds to a decimal unit: "512 B", "1.5 GB", "250 MB".
func Size[N int | int64 | uint64](n N) string {
	f := float64(n)
	names := []string{"B", "kB", "MB", "GB", "TB"}
	for len(names) > 1 && f >= 1000 {
		f = f / 1000
		names = names[1:]
	}
	if n < 1000 || f >= 100 {
		return fmt.Sprintf("%.0f %s", f, names[0])
	}
	return fmt.Sprintf("%.1f %s", f, names[0])
}

// KiB rounds up, so that a small object does not look empty.
func KiB[N int | int64 | uint64](n N) string { return fmt.Sprintf("%d KiB", (n+1023)>>10) }

// MiB rounds down, so that free space does not look larger than it is.
func MiB[N int | int64 | uint64](n N) string { return fmt.Sprintf("%d MiB", n>>20) }
