package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/swarmdr/swarmdr/internal/docker/lab"
	"github.com/swarmdr/swarmdr/internal/sys/durable"
)

const (
	scratchPrefix = "sdr-" // short, because the paths of sockets are limited
	scratchLock   = "swarmdr-suite.lock"
)

// scratch is the TMPDIR of a run. Its lock distinguishes it from that of a killed run.
type scratch struct {
	dir, id string
	lock    io.Closer
}

func newScratch(ctx context.Context) (*scratch, error) {
	turn, err := durable.Lock(ctx, filepath.Join(os.TempDir(), scratchLock))
	if err != nil {
		return nil, err
	}
	defer turn.Close()
	if err := removeAbandoned(); err != nil {
		return nil, err
	}
	dir := filepath.Join(os.TempDir(), scratchPrefix+strings.ToLower(rand.Text()[:4]))
	if err := os.Mkdir(dir, 0o700); err != nil {
		return nil, err
	}
	if err := os.Chmod(dir, os.ModeSticky|0o777); err != nil { // some tests switch to another user
		return nil, err
	}
	return lockScratch(dir)
}

func lockScratch(dir string) (*scratch, error) {
	noWait, cancel := context.WithCancel(context.Background())
	cancel()
	lock, err := durable.Lock(noWait, filepath.Join(dir, scratchLock))
	return &scratch{dir, strings.TrimPrefix(filepath.Base(dir), scratchPrefix), lock}, err
}

func removeAbandoned() error {
	locks, err := filepath.Glob(filepath.Join(os.TempDir(), scratchPrefix+strings.Repeat("[a-z2-7]", 4), scratchLock))
	for _, lock := range locks {
		if s, busy := lockScratch(filepath.Dir(lock)); busy == nil {
			err = errors.Join(err, s.remove())
		}
	}
	return err
}

// remove also removes the directories and cgroups that tests have named with tier.TempPrefix.
func (s *scratch) remove() error {
	defer s.lock.Close()
	s.removeLabs()
	var paths []string
	for _, dir := range []string{"/var/tmp", "/run", "/sys/fs/cgroup", "/sys/fs/cgroup/*"} {
		found, _ := filepath.Glob(filepath.Join(dir, "swarmdr-test-"+s.id+"-*")) // the pattern is valid
		paths = append(paths, found...)
	}
	for _, path := range append(paths, s.dir) {
		if err := os.RemoveAll(path); err != nil {
			return fmt.Errorf("remove temporary files: %w", err)
		}
	}
	return nil
}

// removeLabs removes the cgroups and sockets of the labs that were killed.
func (s *scratch) removeLabs() {
	dirs, _ := filepath.Glob(filepath.Join(s.dir, "lab-*/lab"))
	for _, dir := range dirs {
		if l, err := lab.Load(dir); err == nil {
			_ = l.Down(context.Background()) // an empty cgroup does no harm
		}
	}
}
