package dockerd

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// StartTime returns a process's start in clock ticks since boot (proc(5), stat field 22). It
// distinguishes processes that had the same pid. The error wraps fs.ErrNotExist if it is
// gone.
func StartTime(pid int) (uint64, error) {
	data, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if errors.Is(err, unix.ESRCH) { // the process exited between open and read
		err = os.ErrNotExist
	}
	if err != nil {
		return 0, fmt.Errorf("read start of process %d: %w", pid, err)
	}
	t, err := parseStartTime(string(data))
	if err != nil {
		return 0, fmt.Errorf("read start of process %d: %v", pid, err)
	}
	return t, nil
}

// parseStartTime counts fields after the last parenthesis: the second field is the command's name, and
// may contain blanks and parentheses.
func parseStartTime(stat string) (uint64, error) {
	const stateField, startField = 3, 22
	end := strings.LastIndexByte(stat, ')')
	fields := strings.Fields(stat[end+1:])
	if end < 0 || len(fields) <= startField-stateField {
		return 0, errors.New("stat is too short")
	}
	return strconv.ParseUint(fields[startField-stateField], 10, 64)
}

// WaitGone waits until the process with this pid and start time has exited, or ctx is done. The
// process need not be a child. WaitGone needs Linux 5.3.
func WaitGone(ctx context.Context, pid int, startTime uint64) error {
	fd, err := unix.PidfdOpen(pid, 0)
	if errors.Is(err, unix.ESRCH) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("open process %d: %w", pid, err)
	}
	defer func() { _ = unix.Close(fd) }()
	// Read the start after the open, so that both refer to the same process.
	now, err := StartTime(pid)
	if errors.Is(err, os.ErrNotExist) || (err == nil && now != startTime) {
		return nil
	}
	if err != nil {
		return err
	}
	return waitReadable(ctx, fd)
}

func waitReadable(ctx context.Context, fd int) error {
	const slice = 200 * time.Millisecond
	for {
		n, err := unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}, int(slice.Milliseconds()))
		if err != nil && !errors.Is(err, unix.EINTR) {
			return fmt.Errorf("wait for process: %w", err)
		}
		if n > 0 {
			return nil
		}
		if ctx.Err() != nil {
			return ctx.Err()
		}
	}
}
