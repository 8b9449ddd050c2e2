package unlock

// Verdict describes how a key relates to a swarm directory.
type Verdict string

// The results of Judge.
const (
	// VerdictCurrent: the key unlocks the directory and is the swarm's current key.
	VerdictCurrent Verdict = "current"
	// VerdictOlder: the key unlocks the directory, but the swarm now has another key, or none. The
	// manager was down when the key changed, or the directory is an older copy.
	VerdictOlder Verdict = "older"
	// VerdictOpens: the key unlocks the directory; the swarm's current key is not known.
	VerdictOpens Verdict = "opens"
	// VerdictNotLocked: the directory needs no key.
	VerdictNotLocked Verdict = "not locked"
	// VerdictMissing: the directory is locked and there is no key.
	VerdictMissing Verdict = "missing"
	// VerdictWrong: the directory is locked and the key does not unlock it. It may still be the
	// swarm's current key.
	VerdictWrong Verdict = "wrong"
)

// Known is one source's information about the swarm's unlock key.
type Known struct {
	// Fingerprint is empty when autolock is off.
	Fingerprint string
	// Version is Cluster.Meta.Version.Index at that time. Within one cluster, the
	// higher one is newer.
	Version uint64
}

// Newest returns the newest information, nil if there is none. If versions are
// equal, the first one counts.
func Newest(known ...*Known) *Known {
	var newest *Known
	for _, k := range known {
		if k != nil && (newest == nil || k.Version > newest.Version) {
			newest = k
		}
	}
	return newest
}

// Judge reports how key relates to a directory. locked and opens indicate whether the directory is
// locked and whether key unlocks it. newest may be nil.
func Judge(locked, opens bool, key Key, newest *Known) Verdict {
	switch {
	case !locked:
		return VerdictNotLocked
	case key.IsZero():
		return VerdictMissing
	case !opens:
		return VerdictWrong
	case newest == nil:
		return VerdictOpens
	case newest.Fingerprint == key.Fingerprint():
		return VerdictCurrent
	}
	return VerdictOlder
}
