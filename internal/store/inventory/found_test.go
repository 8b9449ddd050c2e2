package inventory

import (
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
)

var boundDirectory = map[string]string{"type": "none", "o": "bind", "device": "/srv/pg"}

func newMeasuredFixture() *fixture {
	f := newFixture()
	f.backup.Parts[0].Measurement = volumes.Measurement{Files: 20, Size: 1e6, Modified: hour(0), FileSystem: "ext4"}
	return f
}

func TestDataOnAnotherFileSystem(t *testing.T) {
	verify := func(fileSystem string) func(*fixture, *volumes.Part) {
		return func(f *fixture, _ *volumes.Part) {
			f.Policy.Runs.AddRestoredMount(workload.RestoredMount{Placed: workload.Placed{Service: "db", NodeID: "n1"}, Data: pg, At: hour(2), FoundOn: fileSystem})
		}
	}
	for name, c := range map[string]struct {
		change    func(*fixture, *volumes.Part)
		isDoubted bool
	}{
		"changed":          {func(*fixture, *volumes.Part) {}, true},
		"unchanged":        {func(_ *fixture, p *volumes.Part) { p.Modified = hour(0) }, false},
		"read-only volume": {func(f *fixture, _ *volumes.Part) { f.db.Mounts[0].ReadOnly = true }, true},
		"read-only path": {func(f *fixture, _ *volumes.Part) {
			f.db.Mounts[0].ReadOnly = true
			f.db.Mounts[0].Options = boundDirectory
		}, true},
		"verified":                 {verify("xfs"), false},
		"verified on another disk": {verify("btrfs"), true},
	} {
		f := newMeasuredFixture()
		p := f.backup.Parts[0]
		p.FileSystem = "xfs"
		p.Modified = hour(2)
		c.change(f, &p)
		if reason := f.inventory().Service("db").replaced(f.backup, "n1", p); (reason != "") != c.isDoubted {
			t.Errorf("%s: got %q", name, reason)
		}
	}
}

func TestSurvivorMayBeInitializedAgain(t *testing.T) {
	for foundOn, want := range map[string]string{"": "", "ext4": "initialized again"} {
		f := newMeasuredFixture()
		f.backup.Parts[0].Servers = []string{"old"}
		f.Policy.Runs.AddRestoredMount(workload.RestoredMount{Placed: workload.Placed{Service: "db", NodeID: "n1"}, Data: pg, At: hour(2), FoundOn: foundOn})
		p := f.backup.Parts[0]
		p.Servers = []string{"new"}
		wantText(t, "doubt", strings.Join(volumes.DescribeDoubts(f.inventory().Service("db").comparePart(past{base: f.backup}, f.backup, p)), "; "), want)
	}
}

func TestNewNodeIsUnverified(t *testing.T) {
	rejoin := func(f *fixture) {
		f.backup.Parts[0].Files = 20
		f.Nodes[0].Ready = false
		f.Nodes[1].Hostname = "w1"
		f.runOn("n2")
	}
	runVerdictCases(t, map[string]verdictCase{
		"joined again": {change: rejoin, state: NotKnown, reason: "w1 is a new node", isDue: true},
		"backed up since": {state: Protected, change: func(f *fixture) {
			rejoin(f)
			f.backUp(f.Nodes[1], 2)
		}},
	})
}

func TestRenameIsNoGuessForOtherData(t *testing.T) {
	media := workload.Data{Kind: workload.Volume, Source: "media"}
	for name, c := range map[string]struct {
		// hasBackedUp is what the service web has in its backup.
		hasBackedUp workload.Data
		files       int64
		isRenamed   bool
	}{
		"its backup has the volume":   {hasBackedUp: media, files: 1},
		"that copy is empty":          {hasBackedUp: media, isRenamed: true},
		"it has no backup":            {isRenamed: true},
		"it has had the old one, too": {hasBackedUp: pg, files: 1, isRenamed: true},
	} {
		f := newFixture()
		f.db.Mounts[0].Source = media.Source
		f.Services = append(f.Services, workload.Service{ID: "web", Name: "web", Mounts: f.db.Mounts})
		if c.hasBackedUp.Source != "" {
			b := f.backUp(f.Nodes[0], 1)
			b.Service = "web"
			b.Parts[0].Data = c.hasBackedUp
			b.Parts[0].Files = c.files
		}
		if got := f.inventory().Service("db").AsMounted(f.backup).Covers(media); got != c.isRenamed {
			t.Errorf("%s: the volume counts as renamed: %t", name, got)
		}
	}
}

func TestAdviceForAVolumeOfAnotherService(t *testing.T) {
	f := newFixture()
	f.db.Mounts[0].Source = "media"
	f.Services = append(f.Services, workload.Service{ID: "web", Name: "web", Mounts: f.db.Mounts})
	media := volumes.Part{Data: workload.Data{Kind: workload.Volume, Source: "media"}, Target: f.backup.Parts[0].Target}
	media.Files = 1
	own := f.backUp(f.Nodes[0], 2)
	own.Parts = []volumes.Part{media}
	own.AddDoubts("n1", volumes.Doubt{Kind: volumes.Replaced, Data: media.Data, Text: "it has another volume"})
	other := f.backUp(f.Nodes[0], 2)
	other.Service = "web"
	other.Parts = own.Parts

	remedy := f.inventory().Assess()[0].RestoreRemedy
	for _, want := range []string{"--target", "into volume media", "`swarmdr volume backup db --accept`"} {
		wantText(t, "remedy", remedy, want)
	}
}

func TestAdviceBacksUpTheOldNodeFirst(t *testing.T) {
	const backup, restore = "`swarmdr volume backup db`, and then ", "`swarmdr volume restore db --from w1 "
	for name, c := range map[string]struct {
		change func(*fixture)
		want   string
	}{
		"running":         {func(*fixture) {}, backup + restore + "--keep-old"},
		"down":            {func(f *fixture) { f.Nodes[0].Ready = false }, restore + "--at"},
		"backed up since": {func(f *fixture) { f.backup.Parts[0].Idle = true }, restore + "--at"},
		"replaced": {func(f *fixture) {
			f.Nodes[0].Ready = false
			f.Nodes = append(f.Nodes, workload.Node{ID: "n9", Hostname: "w9", Ready: true})
			f.Policy.Runs.NoteRestored("db", "n9", hour(2))
		}, backup + "`swarmdr volume restore db --from w9 --keep-old"},
	} {
		f := newFixture()
		f.backup.Parts[0].UsedUntil = hour(1)
		f.runOn("n2")
		c.change(f)
		if got := f.inventory().Assess()[0].RestoreRemedy; !strings.HasPrefix(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestAdviceReplacesOnlyWhatIsInDoubt(t *testing.T) {
	for database, want := range map[string]string{"": "db --mount /pg --at", "PostgreSQL": "db --at"} {
		f := newFixture()
		f.mount("more", nil)
		f.backup.Parts[0].Database = database
		f.backup.Parts = append(f.backup.Parts, volumes.Part{Data: workload.Data{Kind: workload.Volume, Source: "more"}, Target: "/more", Database: database})
		b := f.backUp(f.Nodes[0], 2)
		b.Parts = f.backup.Parts
		b.AddDoubts("n1", volumes.Doubt{Kind: volumes.Replaced, Data: pg, Text: "it was created again"})
		wantText(t, "remedy", f.inventory().Assess()[0].RestoreRemedy, want)
	}
}
