package recover

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// warnDowngrade names the hosts whose Docker Engine is older than the version that wrote the snapshot.
// That is no reason to refuse, because it usually works.
func (p *Plan) warnDowngrade() {
	e := &p.Evidence
	p.Warnings = append(p.Warnings, describeDowngrade(e.thisHost(), e.Snapshot.Engine, e.Engine.Engine)...)
	for _, m := range e.Managers {
		p.Warnings = append(p.Warnings, describeDowngrade(m.Name, e.Snapshot.Engine, m.Status.Engine)...)
	}
}

// warnOlder names the managers whose Docker Engine is older than the version that wrote the log.
func (p *Plan) warnOlder() {
	for _, m := range p.Evidence.Managers {
		p.Warnings = append(p.Warnings, describeOlder(m.Name, "the survivor runs", p.Evidence.Engine.Engine, m.Status.Engine)...)
	}
}

func describeDowngrade(host, snapshot, there string) []string {
	return describeOlder(host, "the snapshot is from", snapshot, there)
}

// describeOlder returns a warning if both versions are known and the host has the older one.
func describeOlder(host, whose, version, there string) []string {
	from := parseVersion(version)
	to := parseVersion(there)
	if from == nil || to == nil || slices.Compare(to, from) >= 0 {
		return nil
	}
	return []string{fmt.Sprintf("%s runs Docker %s, but %s %s. Docker does not support a downgrade, and an older version may fail to read newer data. If you can, install %[4]s or later on %[1]s.", host, there, whose, version)}
}

// parseVersion parses a Docker Engine version, such as 20.10.24+dfsg1, 18.09.1-ce or 29.0. It returns
// nil if that is not a release, such as dev or 0.0.0-20260101.
func parseVersion(version string) []int {
	end := strings.IndexFunc(version, func(r rune) bool { return r != '.' && (r < '0' || r > '9') })
	if end >= 0 {
		version = version[:end]
	}
	all := make([]int, 3)
	parts := strings.Split(version, ".")
	if len(parts) < 2 || len(parts) > len(all) {
		return nil
	}
	for i, part := range parts {
		n, err := strconv.Atoi(part)
		if err != nil {
			return nil
		}
		all[i] = n
	}
	if all[0] == 0 {
		return nil
	}
	return all
}
