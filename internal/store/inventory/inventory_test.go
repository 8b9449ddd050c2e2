package inventory

import (
	"fmt"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/rules/successor"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
)

// describeItem names each backup as NODE@HOUR.
func describeItem(it *Item) string {
	name := func(b *volumes.Backup) string { return fmt.Sprintf("%s@%d", b.NodeID, b.Started.Hour()) }
	text := it.NodeID
	if len(it.InUse) == 0 {
		text += " idle"
	}
	if it.Awaited {
		text += " awaited"
	}
	if it.Backup != nil {
		text += " backup=" + name(it.Backup)
	}
	if it.Good != it.Backup {
		text += " good=" + name(it.Good)
	}
	if it.Left != nil {
		text += " left=" + name(it.Left)
	}
	return text
}

func TestItems(t *testing.T) {
	backUpUnused := func(f *fixture) { f.backUp(f.Nodes[1], 2).Parts = []volumes.Part{{Data: pg, Idle: true}} }
	for name, c := range map[string]struct {
		change func(*fixture)
		want   string
	}{
		"running": {
			change: func(*fixture) {},
			want:   "n1 backup=n1@1",
		},
		"stopped": {
			change: func(f *fixture) { f.runOn() },
			want:   "n1 idle backup=n1@1",
		},
		"suspect": {
			change: func(f *fixture) { f.backUpSuspect(f.Nodes[0]) },
			want:   "n1 backup=n1@2 good=n1@1",
		},
		"new replica": {
			change: func(f *fixture) { f.runOn("n1", "n2") },
			want:   "n1 backup=n1@1, n2",
		},
		"moved": {
			change: func(f *fixture) { f.runOn("n2") },
			want:   "n2 left=n1@1, n1 idle backup=n1@1",
		},
		"moved, with a suspect backup": {
			change: func(f *fixture) {
				f.runOn("n2")
				f.backUpSuspect(f.Nodes[1])
			},
			want: "n2 backup=n2@2 good=n1@1, n1 idle backup=n1@1",
		},
		"moved, with a good backup": {
			change: func(f *fixture) {
				f.runOn("n2")
				f.backUp(f.Nodes[1], 2)
			},
			want: "n2 backup=n2@2",
		},
		"rejoined as a new node": {
			change: func(f *fixture) {
				f.Nodes[0].ID = "n3"
				f.runOn("n3")
			},
			want: "n3 backup=n1@1",
		},
		"replaced by another host": {
			change: func(f *fixture) {
				f.Nodes = f.Nodes[1:]
				f.Nodes[0].Labels = map[string]string{successor.Label("n1"): "w1"}
				f.runOn("n2")
			},
			want: "n2 backup=n1@1",
		},
		"host lost while stopped": {
			change: func(f *fixture) {
				f.Nodes = f.Nodes[1:]
				f.runOn()
			},
			want: "n1 idle awaited backup=n1@1",
		},
		"host lost, running elsewhere": {
			change: func(f *fixture) {
				f.Nodes = f.Nodes[1:]
				f.runOn("n2")
			},
			want: "n2 left=n1@1",
		},
		"unused copy on an allowed node": {
			change: func(f *fixture) {
				f.runOn()
				f.backups = nil
				backUpUnused(f)
			},
			want: "n2 idle backup=n2@2",
		},
		"unused copy on an excluded node": {
			change: func(f *fixture) {
				f.runOn()
				f.backups = nil
				backUpUnused(f)
				f.db.Constraints = []string{"node.hostname==w1"}
			},
			want: "",
		},
		"used copy on an excluded node": {
			change: func(f *fixture) {
				f.runOn()
				f.db.Constraints = []string{"node.hostname==w2"}
			},
			want: "n1 idle backup=n1@1",
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture()
			c.change(f)
			var items []string
			for _, it := range f.inventory().Service("db").Items {
				items = append(items, describeItem(it))
			}
			if got := strings.Join(items, ", "); got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}
