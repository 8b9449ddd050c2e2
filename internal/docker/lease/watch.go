package lease

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/swarmdr/swarmdr/internal/sys/durable"
	"github.com/swarmdr/swarmdr/internal/sys/textfile"
)

const bootIDFile = "/proc/sys/kernel/random/boot_id"

// observation saves a watch for the next process on this host. Otherwise processes
// that are restarted often would never see the lease unchanged for long enough.
type observation struct {
	Boot    string        `json:"boot"`
	ID      string        `json:"id"`
	Version uint64        `json:"version"`
	Since   time.Duration `json:"since"` // by CLOCK_MONOTONIC since that boot, in ns
}

// loadWatch starts a new watch if the file is unusable. That only costs time.
func loadWatch(path string) (watch, error) {
	if path == "" {
		return watch{}, nil
	}
	data, err := textfile.Read(path)
	if errors.Is(err, fs.ErrNotExist) {
		return watch{}, nil
	}
	if err != nil {
		return watch{}, fmt.Errorf("read the last observation of the lease: %w", err)
	}
	boot, now, err := hostClock()
	if err != nil {
		return watch{}, err
	}
	s := observation{}
	if err := json.Unmarshal(data, &s); err != nil || s.Boot != boot || s.Since > now {
		return watch{}, nil //nolint:nilerr // an unusable file starts a new watch
	}
	return watch{s.ID, s.Version, time.Now().Add(s.Since - now)}, nil
}

func (w watch) save(path string) error {
	if path == "" {
		return nil
	}
	boot, now, err := hostClock()
	if err != nil {
		return err
	}
	if err := durable.MkdirAll(filepath.Dir(path)); err != nil {
		return fmt.Errorf("create state directory: %w", err)
	}
	return durable.WriteJSON(path, observation{boot, w.id, w.version, now - time.Since(w.since)})
}

// hostClock is the same for all processes until the next boot.
func hostClock() (boot string, now time.Duration, err error) {
	id, err := os.ReadFile(bootIDFile)
	if err != nil {
		return "", 0, fmt.Errorf("read boot id: %w", err)
	}
	var ts unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_MONOTONIC, &ts); err != nil {
		return "", 0, fmt.Errorf("read clock: %w", err)
	}
	return strings.TrimSpace(string(id)), time.Duration(ts.Nano()), nil
}
