package node_test

import (
	"crypto/sha256"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
)

// writer stands for a program in a container. It does what hides changes from a backup. Whoever holds its mutex has
// paused it.
type writer struct {
	sync.Mutex
	dir    string
	random *rand.Rand
	mapped [][]byte
}

const (
	writerDirs  = 6
	writerFiles = 40
)

func newWriter(t *testing.T, dir string, seed uint64) *writer {
	w := &writer{dir: dir, random: rand.New(rand.NewPCG(seed, 0))}
	for d := range writerDirs {
		for f := range writerFiles {
			require.WriteFile(t, w.name(d, f), w.text())
		}
	}
	for _, name := range []string{"mapped", "d1/mapped", "caf\xe9/mapped"} {
		require.WriteFile(t, filepath.Join(dir, name), string(make([]byte, 8192)))
		f, err := os.OpenFile(filepath.Join(dir, name), os.O_RDWR, 0)
		require.NoError(t, err)
		pages, err := unix.Mmap(int(f.Fd()), 0, 8192, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED)
		require.NoError(t, err)
		require.NoError(t, f.Close())
		t.Cleanup(func() { require.NoError(t, unix.Munmap(pages)) })
		pages[0]++ // the page is dirty and writable before the first backup
		w.mapped = append(w.mapped, pages)
	}
	return w
}

func (w *writer) name(dir, file int) string { return fmt.Sprintf("%s/d%d/f%d", w.dir, dir, file) }

// text always has the same length.
func (w *writer) text() string { return fmt.Sprintf("%016x", w.random.Uint64()) }

// run writes until stop is called.
func (w *writer) run() (stop func()) {
	stopped, done := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(done)
		for {
			select {
			case <-stopped:
				return
			case <-time.After(15 * time.Millisecond):
			}
			w.step()
		}
	}()
	return func() { close(stopped); <-done }
}

// step ignores errors, because its paths may be gone or have another type.
func (w *writer) step() {
	w.Lock()
	defer w.Unlock()
	pages := w.mapped[w.random.IntN(len(w.mapped))]
	copy(pages[w.random.IntN(100):], w.text())
	anyFile := func() string { return w.name(w.random.IntN(writerDirs), w.random.IntN(writerFiles)) }
	file, other := anyFile(), anyFile()
	dir, otherDir := filepath.Dir(file), filepath.Dir(other)
	switch w.random.IntN(40) {
	case 0: // the size and the modification time stay
		if info, err := os.Stat(file); err == nil {
			_ = os.WriteFile(file, []byte(w.text()), 0o600)
			_ = os.Chtimes(file, time.Time{}, info.ModTime())
		}
	case 1:
		_ = os.WriteFile(file+".new", []byte(w.text()), 0o640)
		_ = os.Rename(file+".new", file)
	case 2:
		_ = os.Remove(file)
	case 3:
		_ = os.Remove(other)
		_ = os.Link(file, other)
	case 4:
		_ = os.RemoveAll(file)
		_ = os.MkdirAll(file+"/caf\xe9\n", 0o750)
	case 5:
		_ = os.RemoveAll(file)
		_ = os.Symlink("nowhere"+w.text(), file)
	case 6:
		_ = os.Chmod(file, 0o700|fs.FileMode(w.random.IntN(0o100)))
	case 7, 8, 9: // the next such step may bring it back
		if os.Rename(dir, dir+".away") != nil {
			_ = os.Rename(dir+".away", dir)
		}
	case 10, 11:
		_ = unix.Renameat2(unix.AT_FDCWD, dir, unix.AT_FDCWD, otherDir, unix.RENAME_EXCHANGE)
	}
}

// describeTree returns the type, the mode, the modification time, the contents and the first link of each entry.
func describeTree(t *testing.T, dir string) map[string]string {
	all, firstName := map[string]string{}, map[uint64]string{}
	require.NoError(t, filepath.Walk(dir, func(path string, info fs.FileInfo, err error) error {
		if err != nil {
			return err
		}
		name, inode := path[len(dir):], info.Sys().(*syscall.Stat_t).Ino
		if firstName[inode] == "" {
			firstName[inode] = name
		}
		all[name] = fmt.Sprint(info.Mode(), " ", info.ModTime().UnixNano())
		if info.Mode().IsRegular() {
			contents, err := os.ReadFile(path)
			all[name] += fmt.Sprintf(" %.6x %q", sha256.Sum256(contents), firstName[inode])
			return err
		}
		target, _ := os.Readlink(path) // a directory has none
		all[name] += " " + target
		return nil
	}))
	return all
}
