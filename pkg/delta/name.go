package delta

import (
	"encoding/hex"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

const (
	suffix     = ".delta"
	timeLayout = "20060102T150405.000Z"
	// nameDigestBytes is the length of the digest prefix in a name.
	nameDigestBytes = 8
)

// Name is the parsed object name of a delta. Names sort by Last.
type Name struct {
	Cluster string
	// Timeline is the ID of its timeline. It is empty for snapshot.InitialTimeline.
	Timeline string
	// Merged is true for a delta that repeats the entries of many small ones.
	Merged bool
	// First and Last are indexes. For Leadership see Batch.
	First, Last, Leadership uint64
	// From and Until are the times of the first and the last entry, truncated to milliseconds.
	From, Until time.Time
	// Digest is the beginning of the last entry's digest, hexadecimal.
	Digest string
}

// String returns the name of the object in a store.
func (n Name) String() string {
	return fmt.Sprintf("%s-%d-%d-%s-%s-%s%s", indexPrefix(Log(n.Cluster, n.Timeline), n.Merged, n.Last), n.First, n.Leadership,
		n.From.UTC().Format(timeLayout), n.Until.UTC().Format(timeLayout), n.Digest, suffix)
}

// EndsAt reports whether p is the last entry of the delta.
func (n Name) EndsAt(p Point) bool { return n.Last == p.Index && n.Digest == shortDigest(p) }

func shortDigest(p Point) string { return hex.EncodeToString(p.Digest[:nameDigestBytes]) }

// Log names the shipped log of a timeline. For snapshot.InitialTimeline and for "", that is the
// cluster's ID.
func Log(cluster, timeline string) string {
	if timeline = storedID(timeline); timeline == "" {
		return cluster
	}
	return cluster + "/" + timeline
}

// LogOf names the shipped log that continues a snapshot.
func LogOf(m *snapshot.Manifest) string { return Log(m.Name.Cluster(), m.TimelineID()) }

// storedID returns an ID in the form of Name.Timeline.
func storedID(timeline string) string {
	if timeline == snapshot.InitialTimeline {
		return ""
	}
	return timeline
}

func directory(log string, merged bool) string {
	if merged {
		return snapshot.DeltaPrefix + log + "/merged/"
	}
	return snapshot.DeltaPrefix + log + "/small/"
}

func indexPrefix(log string, merged bool, last uint64) string {
	return fmt.Sprintf("%s%020d", directory(log, merged), last)
}

// ParseName accepts only names that Name.String can produce.
func ParseName(object string) (Name, error) {
	dirs := strings.Split(strings.TrimSuffix(object, suffix), "/")
	parts := strings.Split(dirs[len(dirs)-1], "-")
	if (len(dirs) == 4 || (len(dirs) == 5 && snapshot.IsTimelineID(dirs[2]))) && len(parts) == 6 {
		n := Name{Cluster: dirs[1], Merged: dirs[len(dirs)-2] == "merged", Digest: parts[5]}
		if len(dirs) == 5 {
			n.Timeline = dirs[2]
		}
		var errs [6]error
		n.Last, errs[0] = strconv.ParseUint(parts[0], 10, 63)
		n.First, errs[1] = strconv.ParseUint(parts[1], 10, 63)
		n.Leadership, errs[2] = strconv.ParseUint(parts[2], 10, 64)
		n.From, errs[3] = time.Parse(timeLayout, parts[3])
		n.Until, errs[4] = time.Parse(timeLayout, parts[4])
		_, errs[5] = hex.DecodeString(n.Digest)
		hasValidRange := 0 < n.First && n.First <= n.Last
		if errors.Join(errs[:]...) == nil && hasValidRange && len(n.Digest) == 2*nameDigestBytes && n.String() == object {
			return n, nil
		}
	}
	return Name{}, fmt.Errorf("%q is not the name of a delta", object)
}
