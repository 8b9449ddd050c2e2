package dockerd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

const (
	// logBytes and logLines leave room for the stack trace after a panic.
	logBytes       = 512 << 10
	logLines       = "2000"
	journalTimeout = 2 * time.Second
	// initLog is where the init scripts of SysV and OpenRC send dockerd's output.
	initLog = "/var/log/docker.log"
)

// ReadLog returns the last lines that dockerd has logged, unsanitized, and a command that shows them.
// s are the settings of the dockerd at the docker host URL.
func ReadLog(ctx context.Context, host string, s Settings) (lines, show []string, err error) {
	var data []byte
	switch {
	case s.Unit.Name != "":
		show = []string{"journalctl", "-u", s.Unit.Name, "-n", "100"}
		data, err = readJournal(ctx, s.Unit.Name)
	case s.ConfigFile == "":
		err = errors.New("its location is unknown")
	default:
		file := initLog
		if !IsDefaultHost(host) { // a lab
			file = filepath.Join(filepath.Dir(s.ConfigFile), "dockerd.log")
		}
		show = []string{"tail", "-n", "100", file}
		data, err = readEnd(file)
	}
	if err != nil {
		return nil, nil, err
	}
	return slices.DeleteFunc(strings.Split(string(data), "\n"), func(line string) bool { return line == "" }), show, nil
}

func readJournal(ctx context.Context, unit string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, journalTimeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, "journalctl", "--unit", unit, "--lines", logLines, "--output", "cat", "--quiet", "--no-pager")
	cmd.WaitDelay = 100 * time.Millisecond
	data, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("run journalctl: %v", cmp.Or(ctx.Err(), err))
	}
	return data, nil
}

// readEnd returns the whole lines among the last logBytes of a file.
func readEnd(path string) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	size, err := f.Seek(0, io.SeekEnd)
	if err != nil {
		return nil, err
	}
	data, err := io.ReadAll(io.NewSectionReader(f, max(size-logBytes, 0), logBytes))
	if size > logBytes {
		data = data[slices.Index(data, '\n')+1:]
	}
	return data, err
}
