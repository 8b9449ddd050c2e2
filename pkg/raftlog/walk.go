package raftlog

import (
	"errors"
	"io"
	"iter"
	"runtime"
	"sync"
	"time"

	"go.etcd.io/raft/v3/raftpb"
)

type item[T any] struct {
	at  place
	raw raftpb.Entry // its data is encrypted
	out T
	err error
	// plain is the buffer for the decrypted data. Code that keeps it must replace it with another
	// buffer.
	plain []byte
	seen  time.Time // set for an extension's entries
}

// batch holds the entries of one window of a segment.
type batch[T any] struct {
	buf []byte // the encrypted data of the items
	// actions is shared storage for the actions of the items.
	actions []rawAction
	items   []item[T]
	err     error // error that ended reading, after the items
	ready   chan struct{}
}

// walker processes the entries of a log: one goroutine reads, one for each
// processor decrypts and calls work, and the caller gets the results in order.
// The number of batches limits the memory.
type walker[T any] struct {
	work func(b *batch[T], it *item[T])

	free, todo, order chan *batch[T]
	quit              chan struct{}
	current           *batch[T] // filled by the reader
}

// walk calls work concurrently for each entry that read adds, and yields the results in log order.
// Data in the batch is valid until the loop continues. read must return early if window or add signals
// a stop.
func walk[T any](read func(w *walker[T]) error, work func(b *batch[T], it *item[T])) iter.Seq2[T, error] {
	return func(yield func(T, error) bool) {
		workers := runtime.GOMAXPROCS(0)
		n := workers + 2
		w := &walker[T]{
			work: work, quit: make(chan struct{}),
			free: make(chan *batch[T], n), todo: make(chan *batch[T], n), order: make(chan *batch[T], n),
		}
		for range n {
			w.free <- &batch[T]{ready: make(chan struct{}, 1)}
		}
		var running sync.WaitGroup
		defer running.Wait()
		defer close(w.quit)
		running.Go(func() { w.read(read) })
		for range workers {
			running.Go(w.decrypt)
		}
		w.yield(yield)
	}
}

func (w *walker[T]) yield(yield func(T, error) bool) {
	var none T
	for b := range w.order {
		<-b.ready
		for i := range b.items {
			it := &b.items[i]
			if it.err != nil {
				yield(none, it.err)
				return
			}
			if !yield(it.out, nil) {
				return
			}
		}
		if b.err != nil {
			yield(none, b.err)
			return
		}
		w.free <- b
	}
}

func (w *walker[T]) decrypt() {
	for b := range w.todo {
		for i := range b.items {
			w.work(b, &b.items[i])
		}
		b.ready <- struct{}{}
	}
}

func (w *walker[T]) read(read func(w *walker[T]) error) {
	defer close(w.order)
	defer close(w.todo)
	err := read(w)
	if w.current != nil || (err != nil && w.nextBatch()) {
		w.current.err = err
		w.send()
	}
}

// window sends the current batch to the workers and returns an empty buffer, nil
// if the caller has stopped.
func (w *walker[T]) window() []byte {
	if w.current != nil {
		w.send()
	}
	if !w.nextBatch() {
		return nil
	}
	return w.current.buf
}

func (w *walker[T]) nextBatch() bool {
	w.current = nil
	select {
	case b := <-w.free:
		if b.buf == nil {
			b.buf = make([]byte, windowBytes)
		}
		b.items = b.items[:0]
		b.actions = b.actions[:0]
		w.current = b
		return true
	case <-w.quit:
		return false
	}
}

func (w *walker[T]) send() {
	w.order <- w.current
	w.todo <- w.current
	w.current = nil
}

func (w *walker[T]) add(at place, e raftpb.Entry) {
	b := w.current
	if n := len(b.items); n < cap(b.items) {
		b.items = b.items[:n+1]
		b.items[n] = item[T]{at: at, raw: e, plain: b.items[n].plain}
		return
	}
	b.items = append(b.items, item[T]{at: at, raw: e})
}

// reread reads the entries from an index on, as the scan found them.
func reread[T any](l *Log, from uint64) func(w *walker[T]) error {
	return func(w *walker[T]) error {
		alive := l.scan.span.survivors()
		for i, seg := range l.scan.segments {
			if i+1 < len(l.scan.segments) && l.scan.segments[i+1].next <= from {
				continue
			}
			err := l.rereadSegment(seg, w.window, func(offset int64, e raftpb.Entry) {
				if e.Index >= from && !l.ext.holds(e.Index) && alive.has(spot{segment: i, offset: offset}, e.Index) {
					w.add(place{file: seg.path, offset: offset}, e)
				}
			})
			if errors.Is(err, errStopped) {
				return nil
			}
			if err != nil {
				return err
			}
		}
		return readExtension(w, l.ext, from)
	}
}

// rereadSegment reads one file as far as the scan did.
func (l *Log) rereadSegment(seg segment, window func() []byte, add func(offset int64, e raftpb.Entry)) error {
	file, _, err := open(l.fsys, seg.path)
	if err != nil {
		return err
	}
	defer file.Close()
	f := newFrames(file, seg.end, seg.crc, window)
	f.unpadded = l.layout.clear
	for f.offset < seg.end {
		fr, err := f.next()
		if err != nil {
			return changedError(seg, f.offset, err)
		}
		if fr.kind != entryRecord {
			continue
		}
		e, damage := parseEntry(fr.data)
		if damage != nil {
			return place{file: seg.path, offset: fr.offset}.mark(damage)
		}
		add(fr.offset, e)
	}
	return nil
}

// changedError returns the error for a record that the scan has read and that is
// now missing.
func changedError(seg segment, offset int64, err error) error {
	bad := (*frameError)(nil)
	if errors.As(err, &bad) || errors.Is(err, io.EOF) {
		return &DamageError{File: seg.path, Offset: offset, What: "log changed while it was read", Err: err}
	}
	return readError(seg.path, err)
}
