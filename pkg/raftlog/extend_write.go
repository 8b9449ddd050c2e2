package raftlog

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"

	"github.com/gogo/protobuf/proto"
	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/etcd/server/v3/storage/wal/walpb"
	"go.etcd.io/raft/v3/raftpb"
)

// WriteLastSegment writes a replacement for the last of [Log.Segments] to dst. With it, the directory
// holds the log and its extension up to the index through, all committed, and no later entry. An
// amendment, if there is one, follows as one more entry. enc must use the directory's key.
//
// The errors come from [Log.Entries] and dst, and [ErrNotInLog] for an index that is beyond the end,
// or in the raft snapshot. The raft snapshot's last index is allowed only with an amendment.
func (l *Log) WriteLastSegment(dst io.Writer, enc Encrypter, through uint64, amendment []Action) error {
	base := l.RaftSnapshot()
	if through < base.Index || (through == base.Index && len(amendment) == 0) || through > l.LastIndex() {
		return fmt.Errorf("%w: it can end at %d to %d, not at %d", ErrNotInLog, base.Index+1, l.LastIndex(), through)
	}
	if l.Unencrypted() {
		return errors.New("write segment: the log is unencrypted")
	}
	w := &recordWriter{out: bufio.NewWriterSize(dst, windowBytes), enc: enc, index: base.Index, term: base.Term}
	if err := l.copyLastSegment(w); err != nil {
		return err
	}
	from := max(through, base.Index+1) // rewriting an entry drops all later entries
	if l.ext.holds(through) {
		from = l.ext.After + 1
	}
	if err := l.writeEntries(w, from, through); err != nil {
		return err
	}
	if err := w.amend(amendment); err != nil {
		return err
	}
	st := l.scan.state
	st.Term = max(st.Term, l.LastTerm())
	st.Commit = w.index
	if err := w.writeMessage(wal.StateType, &st); err != nil {
		return err
	}
	// Zeros end the segment, as in a segment that dockerd preallocated.
	_, err := w.out.Write(make([]byte, sectorBytes))
	return errors.Join(err, w.out.Flush())
}

// copyLastSegment copies the whole records of the last segment, and completes a
// header that is torn.
func (l *Log) copyLastSegment(w *recordWriter) error {
	seg := l.scan.segments[len(l.scan.segments)-1]
	w.crc = seg.crc
	if l.scan.header == 0 {
		if err := w.write(wal.CrcType, nil); err != nil {
			return err
		}
		return w.write(wal.MetadataType, l.scan.metadata)
	}
	file, _, err := open(l.fsys, seg.path)
	if err != nil {
		return err
	}
	defer file.Close()
	for f := newFrames(file, seg.end, seg.crc, noTap(make([]byte, windowBytes)).window); f.offset < seg.end; {
		fr, err := f.next()
		if err != nil {
			return changedError(seg, f.offset, err)
		}
		if err := w.write(fr.kind, fr.data); err != nil {
			return err
		}
	}
	return nil
}

func (l *Log) writeEntries(w *recordWriter, from, through uint64) error {
	for e, err := range l.PlainEntries(from) {
		if err != nil || e.Index > through {
			return err
		}
		if err := w.writeEntry(e); err != nil {
			return err
		}
	}
	return nil
}

// recordWriter frames records as etcd does, whose own writer needs a directory.
type recordWriter struct {
	out         *bufio.Writer
	enc         Encrypter
	crc         uint32
	index, term uint64 // of the last entry
}

func (w *recordWriter) writeEntry(e PlainEntry) error {
	data, err := w.enc.Encrypt(e.Data)
	if err != nil {
		return fmt.Errorf("encrypt entry %d: %w", e.Index, err)
	}
	w.index = e.Index
	w.term = e.Term
	return w.writeMessage(wal.EntryType, &raftpb.Entry{Index: e.Index, Term: e.Term, Type: e.Type, Data: data})
}

func (w *recordWriter) amend(actions []Action) error {
	if len(actions) == 0 {
		return nil
	}
	data, err := encodeActions(w.index+1, actions)
	if err != nil {
		return err
	}
	return w.writeEntry(PlainEntry{Index: w.index + 1, Term: w.term, Data: data})
}

func (w *recordWriter) writeMessage(kind int64, m proto.Marshaler) error {
	data, err := m.Marshal()
	if err != nil {
		return fmt.Errorf("encode record: %v", err)
	}
	return w.write(kind, data)
}

func (w *recordWriter) write(kind int64, data []byte) error {
	w.crc = crc32.Update(w.crc, castagnoli, data)
	record, err := (&walpb.Record{Type: kind, Crc: w.crc, Data: data}).Marshal()
	if err != nil {
		return fmt.Errorf("encode record: %v", err)
	}
	length := uint64(len(record))
	pad := -len(record) & 7
	if pad > 0 {
		length |= uint64(0x80|pad) << 56
	}
	framed := append(binary.LittleEndian.AppendUint64(w.out.AvailableBuffer(), length), record...)
	_, err = w.out.Write(append(framed, make([]byte, pad)...))
	return err
}
