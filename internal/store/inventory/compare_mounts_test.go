package inventory

import (
	"testing"

	"github.com/swarmdr/swarmdr/internal/store/volumes"
)

func isSuspectAfter(old, now volumes.Measurement) bool {
	backup := func(m volumes.Measurement) *volumes.Backup {
		return &volumes.Backup{Contents: volumes.Contents{Parts: []volumes.Part{{Data: pg, Snapshot: "id", Measurement: m}}}}
	}
	good, b := backup(old), backup(now)
	new(Service).Compare(&Item{Backup: good, Good: good}, b, func(string) *volumes.Backup { return good })
	return len(b.Suspect) > 0
}

func TestCompareIgnoresNASDirectories(t *testing.T) {
	earlier := func(files int64) volumes.Measurement {
		return volumes.Measurement{Files: files, Size: 100 * files, FileSystem: "share"}
	}
	with := func(files, inBin int64) volumes.Measurement {
		m := earlier(files)
		m.NAS = &volumes.Amount{Files: inBin, Size: 100 * inBin}
		return m
	}
	for name, c := range map[string]struct {
		old, now  volumes.Measurement
		isSuspect bool
	}{
		"deleted into the bin":     {with(100, 0), with(10, 90), true},
		"a loss beside snapshots":  {with(100, volumes.MaxNASFiles), with(10, volumes.MaxNASFiles), true},
		"an emptied bin":           {with(100, 900), with(100, 0), false},
		"upgrade, a large bin":     {earlier(1000), with(100, 900), false},
		"upgrade, snapshots":       {earlier(1e6), with(100, volumes.MaxNASFiles), false},
		"upgrade, an unused share": {earlier(1), with(0, 1), false},
		"upgrade, all deleted":     {earlier(100), with(0, 100), true},
		"upgrade, a loss over NFS": {earlier(100), with(10, 1), true},
	} {
		if got := isSuspectAfter(c.old, c.now); got != c.isSuspect {
			t.Errorf("%s: suspect is %v", name, got)
		}
	}
}

func TestCompareAfterAnotherMount(t *testing.T) {
	for pair, want := range map[[2]string]bool{
		{"2011bab0 100 /mnt/usb", "2011bab0 200 /mnt/usb"}: false,
		{"2011bab0 100 /mnt/usb", "2011bab0 100 /mnt"}:     true,
		{"2011bab0 100 /mnt/usb", "ef53 100 /"}:            true,
		{"ef53 100 /mnt/usb", "ef53 200 /mnt/usb"}:         true,
	} {
		if got := isSuspectAfter(volumes.Measurement{FileSystem: pair[0]}, volumes.Measurement{FileSystem: pair[1]}); got != want {
			t.Errorf("%q: suspect is %v", pair, got)
		}
	}
}
