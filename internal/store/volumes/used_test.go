package volumes

import (
	"slices"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

type namedStore struct {
	snapshot.Store
	url string
}

func (s namedStore) URL() string { return s.url }

func TestUsedAt(t *testing.T) {
	point := time.Date(2027, 1, 8, 12, 0, 0, 0, time.UTC)
	var all, want []*Backup
	add := func(isUsed bool, store, service string, minutes int) *Backup {
		started := point.Add(time.Duration(minutes) * time.Minute)
		b := &Backup{Store: namedStore{url: store}, Service: service, NodeID: "n1", Started: started, Finished: started.Add(2 * time.Minute)}
		all = append(all, b)
		if isUsed {
			want = append(want, b)
		}
		return b
	}
	add(false, "a", "db", -30)
	add(true, "a", "db", -10).Run = "r1"
	add(false, "a", "db", -1) // it has finished after the point
	add(true, "b", "db", -20) // the other store lacks the newer one
	add(true, "a", "nested", -1).Run = "r1"

	add(false, "a", "web", -90)
	lastGood := add(true, "a", "share", -80)
	add(true, "a", "share", -70)
	add(true, "a", "web", -60).LastGood = []CopyName{{Backup: lastGood.Name()}}
	add(true, "a", "web", -50).Damaged = true
	add(true, "a", "web", -40).Suspect = []string{"it has shrunk"}

	image := workload.ImageOf("web").String()
	add(true, "a", image, -500).Method = workload.Save
	add(true, "a", image, 5).Method = workload.Save // it was deployed before the point
	add(false, "a", image, 120).Method = workload.Save

	got := UsedAt(all, point)
	for _, b := range all {
		if isUsed := slices.Contains(got, b); isUsed != slices.Contains(want, b) {
			t.Errorf("%s in %s is used: %t", b.Name(), b.Store.URL(), isUsed)
		}
	}
}
