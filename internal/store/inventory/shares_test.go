package inventory

import (
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/store/volumes"
)

// backUpShare adds a backup in which pg is on a share.
func (f *fixture) backUpShare(node, at int) *volumes.Backup {
	b := f.backUp(f.Nodes[node], at)
	b.Parts[0].Shared = true
	b.Parts[0].Measurement = volumes.Measurement{Files: 20, Size: 1e6, FileSystem: b.NodeID}
	return b
}

func TestShareHasTheNewestBackupOfAnyNode(t *testing.T) {
	for name, change := range map[string]func(*fixture){
		"returned":       func(*fixture) {},
		"node down":      func(f *fixture) { f.Nodes[1].Ready = false },
		"node removed":   func(f *fixture) { f.Nodes = f.Nodes[:1] },
		"stopped":        func(f *fixture) { f.runOn() },
		"first failover": func(f *fixture) { f.backups = f.backups[1:] },
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture()
			f.backup.Parts[0].Shared = true
			newest := f.backUpShare(1, 2)
			change(f)
			x := f.inventory()
			s := x.Service("db")
			if it := s.Items[0]; len(s.Items) != 1 || it.Backup != newest || it.Good != newest || x.MovedFrom(s, it) != "" {
				t.Errorf("got %d items, and first %+v", len(s.Items), it)
			}
			if v := x.Judge(f.evidence)[0]; v.State != Protected || !x.Needs(newest) || !x.Needs(f.backups[0]) {
				t.Errorf("got the verdict %+v", v)
			}
		})
	}
}

// Releases up to 123fe1a0 have called each backup after a failover suspect.
func TestEarlierFailoverIsNoLongerSuspect(t *testing.T) {
	for name, c := range map[string]struct {
		wasShared, isSuspect bool
		size                 int64
	}{
		"intact":     {wasShared: true, size: 1e6},
		"emptied":    {wasShared: true, isSuspect: true},
		"left local": {size: 1e6, isSuspect: true},
	} {
		f := newFixture()
		f.backups = nil
		f.backUpShare(0, 1).Parts[0].Shared = c.wasShared
		f.runOn("n2")
		moved := f.backUpShare(1, 2)
		moved.Suspect = []string{"the service has moved from w1 to w2, and Swarm does not move data"}
		moved.ComparedWith = "n1"
		moved.Parts[0].Size = c.size
		s := f.inventory().Service("db")
		next := f.backUpShare(1, 3)
		next.Parts[0].Size = c.size
		s.Compare(s.Items[0], next, nil)
		if (len(next.Suspect) > 0) != c.isSuspect {
			t.Errorf("%s: got the doubts %q", name, next.Suspect)
		}
	}
}

func TestShareIsInTheBackupOfAnotherService(t *testing.T) {
	for _, nodes := range [][]string{{"n1"}, nil} {
		f := newFixture()
		f.backups = nil
		f.runOn(nodes...)
		b := f.backUpShare(1, 2)
		b.Service = "other"
		b.Image = &volumes.Image{Name: "wordpress"}
		f.Nodes = f.Nodes[:1]
		other := *f.db
		other.ID = "other"
		other.Name = "other"
		f.Services = append(f.Services, other)
		items := f.inventory().Service("db").Items
		if len(items) != 1 || items[0].Good == nil || !items[0].Good.Covers(pg) {
			t.Fatalf("with tasks on %q, got the items %+v", nodes, items)
		}
		if text := items[0].Good.ImageCaution("nginx", ""); text != "" {
			t.Errorf("the image of the other service counts as a change: %s", text)
		}
	}
}

func TestShareVolumeNeedsAChoice(t *testing.T) {
	f := newFixture()
	f.mount("films", map[string]string{"type": "nfs", "device": ":/films"})
	x := f.inventory()
	if needs := x.unsupportedNeeds(*f.db, f.evidence); len(needs) != 1 || !strings.Contains(needs[0].Finding.Remedy.String(), "--share films`") {
		t.Errorf("got the needs %+v", needs)
	}
	if err := f.Policy.AddShare("films"); err != nil {
		t.Fatal(err)
	}
	if v := New(x.Model.WithPolicy(f.Policy), f.backups).Judge(f.evidence)[0]; v.Reason != "volume films has no backup" {
		t.Errorf("after the choice, got the verdict %+v", v)
	}
}
