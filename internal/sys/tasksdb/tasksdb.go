// Package tasksdb checks worker/tasks.db, the bbolt file in which dockerd caches the tasks of its
// node. dockerd crashes at every start on a damaged file, such as one with zeroed pages, and creates a
// new one if there is none. [Check] also works
// on dockerd's other databases.
//
// The package reads the pages itself, because bbolt waits for dockerd's lock and panics on damage. The
// format is defined in go.etcd.io/bbolt/internal/common.
package tasksdb

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/fnv"
	"io"
	"io/fs"
	"math"
	"os"
	"syscall"
)

// File is the path below a swarm directory.
const File = "worker/tasks.db"

// MaxSize is the size above which the file counts as oversized. It also limits how much Check reads.
const MaxSize = 256 << 20

// MaxCopySize is the size above which backups and recoveries leave the file out.
const MaxCopySize = 32 << 20

// IsBulky reports whether a file in a swarm directory is a tasks.db that is too large to copy.
func IsBulky(name string, d fs.DirEntry) bool {
	if name != File {
		return false
	}
	info, err := d.Info()
	return err == nil && info.Size() > MaxCopySize
}

// State is the result of Check. It is zero if there is no file.
type State struct {
	Size int64
	// Damage describes what is wrong with the file. It is empty if no damage was found.
	Damage string
}

// Oversized reports whether the file is larger than MaxSize.
func (s State) Oversized() bool { return s.Size > MaxSize }

// Check examines the file at path, which dockerd may be writing. It takes no lock.
func Check(path string) (State, error) {
	f, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0) // a FIFO must not block
	if errors.Is(err, fs.ErrNotExist) {
		return State{}, nil
	}
	if err != nil {
		return State{}, err
	}
	defer f.Close()
	before := newestMeta(f)
	info, err := f.Stat() // after the meta page: the file grows before a commit
	if err != nil {
		return State{}, err
	}
	s := State{Size: info.Size()}
	switch {
	case !info.Mode().IsRegular():
		s.Damage = "it is not a regular file"
	case s.Size > 0: // dockerd initializes an empty file
		// A commit during the walk may have reused pages.
		if err := before.check(f, s.Size); err != nil && newestMeta(f) == before {
			s.Damage = err.Error()
		}
	}
	return s, nil
}

const (
	headerSize, elementSize            = 16, 16
	branchPage, leafPage, freelistPage = 0x01, 0x02, 0x10
	magic                              = 0xED0CDAED
	minPageSize, maxPageSize           = 1 << 10, 64 << 10
)

var order = binary.NativeEndian

type meta struct{ pageSize, root, freelist, pages, txID uint64 }

// newestMeta returns the valid meta page with the highest transaction, or zero.
func newestMeta(f io.ReaderAt) meta {
	newest := readMeta(f, 0)
	for at := uint64(minPageSize); at <= maxPageSize; at *= 2 {
		if m := readMeta(f, at); m.pageSize == at && m.txID >= newest.txID {
			return m
		}
	}
	return newest
}

func readMeta(f io.ReaderAt, at uint64) meta {
	b := make([]byte, 64)
	_, err := f.ReadAt(b, int64(at+headerSize))
	sum := fnv.New64a()
	_, _ = sum.Write(b[:56])
	size := uint64(order.Uint32(b[8:]))
	if err != nil || order.Uint32(b) != magic || order.Uint64(b[56:]) != sum.Sum64() || size < minPageSize || size > maxPageSize {
		return meta{}
	}
	return meta{size, order.Uint64(b[16:]), order.Uint64(b[32:]), order.Uint64(b[40:]), order.Uint64(b[48:])}
}

// check visits the pages that are in use.
func (m meta) check(f io.ReaderAt, size int64) error {
	if m.pageSize == 0 {
		return errors.New("it has no valid header")
	}
	if m.pages > uint64(size)/m.pageSize {
		return errors.New("it is truncated")
	}
	todo := []uint64{m.root}
	seen := map[uint64]bool{}
	if m.freelist != math.MaxUint64 {
		todo = append(todo, m.freelist)
	}
	for read := 0; len(todo) > 0 && read < MaxSize; todo = todo[1:] {
		id := todo[0]
		page := m.readPage(f, id)
		children, ok := childPages(page, id == m.freelist)
		if !ok || seen[id] {
			return fmt.Errorf("page %d is invalid", id)
		}
		seen[id], read, todo = true, read+len(page), append(todo, children...)
	}
	return nil
}

// readPage returns a page with its overflow, or nil if it is not where it belongs.
func (m meta) readPage(f io.ReaderAt, id uint64) []byte {
	header := make([]byte, headerSize)
	if _, err := f.ReadAt(header, int64(id*m.pageSize)); err != nil || id >= m.pages || order.Uint64(header) != id {
		return nil
	}
	pages := 1 + uint64(order.Uint32(header[12:]))
	if id+pages > m.pages || pages*m.pageSize > MaxSize {
		return nil
	}
	page := make([]byte, pages*m.pageSize)
	if _, err := f.ReadAt(page, int64(id*m.pageSize)); err != nil {
		return nil
	}
	return page
}

// childPages returns the pages of a branch, or the roots of the buckets in a leaf.
func childPages(page []byte, isFreelist bool) (children []uint64, ok bool) {
	if page == nil {
		return nil, false
	}
	kind := order.Uint16(page[8:])
	count := int(order.Uint16(page[10:]))
	if isFreelist {
		return nil, kind == freelistPage
	}
	if (kind != branchPage && kind != leafPage) || headerSize+count*elementSize > len(page) {
		return nil, false
	}
	for i := range count {
		e := page[headerSize+i*elementSize:]
		if kind == branchPage {
			children = append(children, order.Uint64(e[8:]))
			continue
		}
		isBucket := order.Uint32(e)&1 != 0
		value := uint64(order.Uint32(e[4:])) + uint64(order.Uint32(e[8:]))
		size := uint64(order.Uint32(e[12:]))
		if value+size > uint64(len(e)) || (isBucket && size < 8) {
			return nil, false
		}
		if isBucket && order.Uint64(e[value:]) != 0 { // 0 is an inline bucket
			children = append(children, order.Uint64(e[value:]))
		}
	}
	return children, true
}
