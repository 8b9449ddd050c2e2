package node

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/store/restic"
	"github.com/swarmdr/swarmdr/internal/sys/await"
	"github.com/swarmdr/swarmdr/internal/sys/durable"
	"github.com/swarmdr/swarmdr/internal/sys/units"
)

// The name of a segment of the WAL has 8 hexadecimal digits for its timeline, and 16 for its position.
const timelineDigits, segmentDigits = 8, 24

var hasSegmentName = regexp.MustCompile(`^[0-9A-F]{24}(\.|$)`).MatchString

// isWAL reports whether a file is a segment in the WAL of a server, or the status of one.
func isWAL(path string) bool {
	if !hasSegmentName(filepath.Base(path)) {
		return false
	}
	dir := filepath.Dir(path)
	return filepath.Base(dir) == "archive_status" || isDir(filepath.Join(dir, "archive_status"))
}

// walRange is the WAL that a base backup needs. All values are in bytes.
type walRange struct{ start, end, segmentSize int64 }

// positions returns the names of its segments without their timelines, because a standby may change to another one.
func (w walRange) positions() (all []string) {
	perLog := (1 << 32) / w.segmentSize
	for n := w.start / w.segmentSize; n <= max(w.start, w.end-1)/w.segmentSize; n++ {
		all = append(all, fmt.Sprintf("%08X%08X", n/perLog, n%perLog))
	}
	return all
}

// patterns make restic read nothing of a root but the directory of the WAL, and no segment outside of the range.
// restic descends from the root, because it would follow a link that the container has put into a longer path.
func (w walRange) patterns(root, dir string) (exclude []string) {
	for name := range strings.SplitSeq(dir[len(root):], "/") {
		if name != "" {
			exclude = append(exclude, restic.Literal(root)+"/*")
			root = filepath.Join(root, name)
			exclude = append(exclude, "!"+restic.Literal(root))
		}
	}
	anyTimeline := restic.Literal(dir) + "/**/" + strings.Repeat("?", timelineDigits)
	exclude = append(exclude, anyTimeline+strings.Repeat("?", segmentDigits-timelineDigits)+"*")
	lastDigits := map[string]string{} // one pattern for 16 segments keeps the command line short
	for _, position := range w.positions() {
		lastDigits[position[:len(position)-1]] += position[len(position)-1:]
	}
	for prefix, digits := range lastDigits {
		exclude = append(exclude, "!"+anyTimeline+prefix+"["+digits+"]*")
	}
	return exclude
}

// walSpace guards the disk of a WAL that a slot retains.
type walSpace struct {
	dir string
	// initial is the size of the directory before the slot, and maxSize is the server's max_wal_size, in bytes.
	initial, maxSize int64
}

func (w walSpace) size() (size int64) {
	entries, _ := os.ReadDir(w.dir) // check reports a missing directory
	for _, e := range entries {
		if info, err := e.Info(); err == nil {
			size += info.Size()
		}
	}
	return size
}

// check keeps more space free the more the WAL has grown, because the server removes it only at its next checkpoint.
func (w walSpace) check() error {
	free, err := durable.Free(w.dir)
	if err != nil {
		return err
	}
	growth := max(w.size()-w.initial, 0)
	if needed := reservedSpace + min(growth, w.maxSize); int64(free) < needed {
		return fmt.Errorf("%w: the server keeps its WAL until the upload ends, and its disk has %s free, of which %s must stay free. Enlarge that disk",
			ErrNoSpace, units.Size(int64(free)), units.Size(needed))
	}
	return nil
}

// watch returns when ctx is done, or with the error of check.
func (w walSpace) watch(ctx context.Context, session *postgresSession) error {
	const interval = 250 * time.Millisecond
	lastHeard := time.Now()
	return await.Until(ctx, interval, func() (bool, error) {
		if time.Since(lastHeard) > keepAliveInterval {
			session.keepAlive()
			lastHeard = time.Now()
		}
		return false, w.check()
	})
}
