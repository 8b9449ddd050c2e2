package ship

import (
	"context"
	"os"
	"time"

	"golang.org/x/sys/unix"

	"github.com/swarmdr/swarmdr/internal/sys/await"
)

// watchInterval limits how often a busy log is read. A removal has no timestamp, so this is also the
// precision of its recorded time.
const watchInterval = 25 * time.Millisecond

// watch reports changes of the files in dir until ctx is done. If the host has no inotify instance
// left, it reports a change after each interval.
func (s *Shipper) watch(ctx context.Context, dir string, changed chan<- struct{}) {
	events, err := s.openEvents(dir)
	if err == nil {
		context.AfterFunc(ctx, func() { events.Close() })
	}
	buf := make([]byte, 4096)
	for {
		select {
		case changed <- struct{}{}:
		case <-ctx.Done():
		}
		if await.Sleep(ctx, watchInterval) != nil {
			return
		}
		if err == nil {
			_, err = events.Read(buf)
		}
	}
}

func openInotify(dir string) (*os.File, error) {
	fd, err := unix.InotifyInit1(unix.IN_CLOEXEC | unix.IN_NONBLOCK)
	if err != nil {
		return nil, err
	}
	events := os.NewFile(uintptr(fd), "inotify")
	if _, err := unix.InotifyAddWatch(fd, dir, unix.IN_MODIFY|unix.IN_MOVED_TO|unix.IN_DELETE); err != nil {
		events.Close()
		return nil, err
	}
	return events, nil
}
