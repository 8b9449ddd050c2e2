package snapshot

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"slices"
)

// Checker is a Store that can test everything a backup relies on.
type Checker interface {
	// Check removes its test objects, or reports any that remain. An unreachable store is also a
	// finding.
	Check(ctx context.Context) Report
}

// Verdict grades a finding.
type Verdict string

// CheckOK needs no action, CheckWarn deserves attention, and CheckFail means that backups must not
// rely on the store.
const (
	CheckOK   Verdict = "ok"
	CheckWarn Verdict = "warn"
	CheckFail Verdict = "fail"
)

// Answer is the result of one test of the store. Do is the remedy, and is empty if the test passed.
type Answer struct {
	Name    string  `json:"name"`
	Verdict Verdict `json:"verdict"`
	Seen    string  `json:"seen"`
	Do      string  `json:"do,omitempty"`
	// Workaround is set if a warning needs no action, and explains why. Do repeats it.
	Workaround string `json:"-"`
	// Err is the error behind a failure. It may be nil.
	Err error `json:"-"`
}

// Report holds the results of Check in the order of the tests.
type Report []Answer

// Failed is true if the store must not be trusted with a backup.
func (r Report) Failed() bool { return r.has(CheckFail) }

// Warned reports whether any test produced a warning.
func (r Report) Warned() bool { return r.has(CheckWarn) }

func (r Report) has(v Verdict) bool {
	return slices.ContainsFunc(r, func(a Answer) bool { return a.Verdict == v })
}

// OK adds a test that passed.
func (r *Report) OK(name, seen string) { r.add(name, CheckOK, seen, "") }

// Warn adds a warning and its remedy.
func (r *Report) Warn(name, seen, do string) { r.add(name, CheckWarn, seen, do) }

// WarnHandled adds a warning that needs no action, because the store has a workaround.
func (r *Report) WarnHandled(name, seen, workaround string) {
	*r = append(*r, Answer{Name: name, Verdict: CheckWarn, Seen: seen, Do: "none: " + workaround, Workaround: workaround})
}

// Fail adds a fault that makes the store unsuitable for backups, and its remedy.
func (r *Report) Fail(name, seen, do string) { r.add(name, CheckFail, seen, do) }

func (r *Report) add(name string, v Verdict, seen, do string) {
	*r = append(*r, Answer{Name: name, Verdict: v, Seen: seen, Do: do})
}

// Probe tests a store with an object called name: put, put again, read back,
// list, delete. It ends early if the first put fails.
func Probe(ctx context.Context, s Store, name string) Report {
	p := &probe{ctx: ctx, s: s, name: name, data: []byte(rand.Text())}
	if !p.put() {
		return p.r
	}
	p.putAgain()
	p.readBack()
	p.list()
	p.remove()
	return p.r
}

type probe struct {
	ctx  context.Context
	s    Store
	name string
	data []byte
	r    Report
}

func (p *probe) write(w io.Writer) error {
	_, err := w.Write(p.data)
	return err
}

func (p *probe) put() bool {
	if err := p.s.Put(p.ctx, p.name, p.write); err != nil {
		p.r.Fail("put", err.Error(), "give swarmdr write access")
		return false
	}
	p.r.OK("put", "an object was stored")
	return true
}

func (p *probe) putAgain() {
	err := p.s.Put(p.ctx, p.name, p.write)
	switch {
	case errors.Is(err, ErrExist):
		p.r.OK("write once", "a second put of the same name is rejected")
	case err == nil:
		p.r.Fail("write once", "a second put of the same name succeeded", "use another store, because this one allows a snapshot to be overwritten")
	default:
		p.r.Fail("write once", err.Error(), "use a store that rejects a name that already exists")
	}
}

func (p *probe) readBack() {
	var got bytes.Buffer
	r, err := p.s.Get(p.ctx, p.name)
	if err == nil {
		_, err = io.Copy(&got, io.LimitReader(r, int64(len(p.data))+1))
		err = errors.Join(err, r.Close())
	}
	switch {
	case err != nil:
		p.r.Fail("read back", err.Error(), "give swarmdr read access")
	case !bytes.Equal(got.Bytes(), p.data):
		p.r.Fail("read back", "the data read back differs", "do not trust this store")
	default:
		p.r.OK("read back", "the data read back is identical")
	}
}

func (p *probe) list() {
	for o, err := range p.s.List(p.ctx, p.name) {
		if err != nil {
			p.r.Fail("list after write", err.Error(), "allow swarmdr to list objects")
			return
		}
		if o.Name == p.name && o.Size == int64(len(p.data)) {
			p.r.OK("list after write", "the object is listed immediately")
			return
		}
	}
	p.r.Fail("list after write", "the object is not listed", "use a store whose listings include new objects")
}

// remove only warns if it cannot delete: it is good practice to keep swarmdr
// from deleting snapshots.
func (p *probe) remove() {
	err := p.s.Delete(p.ctx, p.name)
	if err == nil {
		_, err = p.s.Get(p.ctx, p.name)
	}
	switch {
	case errors.Is(err, ErrNotExist):
		p.r.OK("delete", "the object was deleted")
	case err == nil:
		p.r.Fail("delete", "the object still exists", "do not trust this store")
	case errors.Is(err, ErrLocked):
		p.r.WarnHandled("delete", fmt.Sprintf("%s stays: %v", p.name, err), "the store locks new objects, so old snapshots are removed after their locks end")
	default:
		p.r.Warn("delete", fmt.Sprintf("%s stays: %v", p.name, err), "allow this host to delete objects, or expire the snapshots on a host that may")
	}
}
