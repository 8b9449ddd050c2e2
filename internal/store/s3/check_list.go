package s3

import (
	"fmt"
	"slices"
	"strings"
)

// listed are the names for the check of listings, in the order of their upload. The first page of
// two looks sorted on a server that lists by time, and a-b/ sorts before the folder a/.
var listed = []string{"b/1", "b/2", "a/1", "c", "a-b/1"}

// listings tests listing without cached knowledge of the server, like a restore on a new host: across
// pages, from the middle, and by name prefix.
func (c *check) listings() bool {
	dir := c.name + "/list/"
	for _, name := range listed {
		if err := c.unlocked.Put(c.ctx, dir+name, c.write); err != nil {
			c.fail("listing", err.Error(), err, "PutObject")
			return true
		}
	}
	unsorted := false
	for _, l := range []listing{{page: 2}, {page: 2, after: "a/1"}, {page: pageSize, after: "b/0"}, {page: pageSize, prefix: "a"}} {
		reader := *c.s
		reader.order, l.s = &order{}, &reader
		if err := c.compareListing(dir, l); err != nil {
			c.r.Fail("listing", err.Error(), "use another server, or a newer version: a restore from this one could miss snapshots and deltas")
			return true
		}
		unsorted = unsorted || reader.order.unsorted.Load()
	}
	if unsorted {
		c.r.WarnHandled("listing", "the server does not list names in order", "swarmdr reads whole listings and sorts them, which is slow with many deltas")
	} else {
		c.r.OK("listing", "names are listed in order, across pages and from the middle")
	}
	return true
}

// compareListing runs l, whose names are relative to dir.
func (c *check) compareListing(dir string, l listing) error {
	want := slices.DeleteFunc(slices.Sorted(slices.Values(listed)), func(name string) bool {
		return !strings.HasPrefix(name, l.prefix) || name <= l.after
	})
	l.prefix = dir + l.prefix
	if l.after != "" {
		l.after = dir + l.after
	}
	var got []string
	for o, err := range l.objects(c.ctx) {
		if err != nil {
			return err
		}
		if o.Size != int64(len(c.data)) || o.Modified.IsZero() {
			return fmt.Errorf("the server listed %s with a wrong size or without a time", o.Name)
		}
		got = append(got, strings.TrimPrefix(o.Name, dir))
	}
	if !slices.Equal(got, want) {
		return fmt.Errorf("the server listed %q instead of %q", got, want)
	}
	return nil
}
