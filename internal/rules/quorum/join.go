package quorum

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/swarmdr/swarmdr/internal/sys/remedy"
	"github.com/swarmdr/swarmdr/internal/sys/units"
	"github.com/swarmdr/swarmdr/internal/sys/words"
)

// JoinLimit is the size of a raft snapshot from which JoinFault applies. It is 512 KiB below the size that
// fails, because the state grows between a check and the join.
const JoinLimit = 4<<20 - 512<<10

// JoinRemedy is the sentence that follows a JoinFault.
const JoinRemedy = "Upgrade Docker Engine on the managers to 29.5.0 or later, or set `patched_engine: true` if your build has the fix"

// JoinFault explains why a joining manager could crash the leader, or get a vote but never the log. It returns ""
// if nothing speaks against a join. leaders are all managers that could lead meanwhile. snapshotBytes is the larger
// of the present raft snapshot and the next one, or 0 if that is unknown.
func JoinFault(leaders []Voter, snapshotBytes int64) string {
	var names, versions []string
	for _, m := range leaders {
		if m.TruncatesSnapshots() {
			names = append(names, m.name())
			versions = append(versions, m.Engine)
		}
	}
	if len(names) == 0 || (snapshotBytes > 0 && snapshotBytes < JoinLimit) {
		return ""
	}
	size := "this swarm's size is unknown"
	if snapshotBytes > 0 {
		size = "this swarm needs about " + units.Size(snapshotBytes)
	}
	slices.Sort(names)
	slices.Sort(versions)
	return fmt.Sprintf("Docker Engine %s on %s cannot send a raft snapshot above 4.2 MB, and %s", words.List(slices.Compact(versions)), words.List(names), size)
}

// TruncatesSnapshots reports whether its Docker Engine version splits a large raft snapshot wrongly (swarmkit#3231).
func (m Voter) TruncatesSnapshots() bool {
	version := ParseVersion(m.Engine)
	return slices.Compare(version, []int{29, 1, 0}) >= 0 && slices.Compare(version, []int{29, 5, 0}) < 0
}

func (v View) findJoinFault(f *Findings) {
	if v.JoinFault != "" && !v.IsSingle() {
		f.Add(StatusWarning, CodeJoinUnsafe, "", "a manager that joins or falls behind can break the quorum, because %s", v.JoinFault).Fix(remedy.Say(JoinRemedy))
	}
}

// ParseVersion parses a Docker Engine version, such as 20.10.24+dfsg1, 18.09.1-ce or 29.0. It returns
// nil if that is not a release, such as dev or 0.0.0-20260101.
func ParseVersion(version string) []int {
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
