package volume

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/sys/find"
)

func TestVerdict(t *testing.T) {
	tests := map[string]func(*testing.T){}
	for name, test := range map[string]func(*world){
		"mistyped label": testMistypedLabel, "replaced policy": testReplacedPolicy, "nothing on disk": testNothingOnDisk,
		"other needs": testOtherNeeds, "shared backup": testSharedBackup, "review": testPolicyReview,
		"unreachable node": testUnreachableNode, "damaged record": testDamagedRecord,
	} {
		tests[name] = func(t *testing.T) { test(newWorld(t, "n1")) }
	}
	concurrently(t, tests)
}

func (w *world) verdictOf(r *health.Report, service string) health.Protection {
	v, _ := find.First(r.Protection(), func(v health.Protection) bool { return v.Service == service })
	return v
}

func testMistypedLabel(w *world) {
	w.deploy("new", labels(".exlude=*.log"), volumeAt("new", "/data"))
	w.wantStatus("new=unprotected")

	w.setPolicy(workload.AllData, PolicyChange{})
	w.deploy("db", dumpLabels(".dump.mounts=/db"), volumeAt("rows", "/db"))
	w.deploy("web", nil, volumeAt("site", "/site"))
	dirs := []string{w.nodes["n1"].VolumeDir("rows"), w.nodes["n1"].VolumeDir("site"), w.nodes["n1"].VolumeDir("new")}
	writeAll := func(text string) {
		for _, dir := range dirs {
			w.write(dir, files{"rows": text})
		}
	}
	writeAll("1")
	w.backUp("no such label")
	w.edit("db", func(s *workload.Service) { s.Labels["swarmdr.backup.exlude"] = "*.log" })
	w.edit("web", func(s *workload.Service) { s.Labels = labels(".exlude=*.log") })
	writeAll("2")
	w.backUp("no such label")
	if got := len(health.ServicesIn(w.report().Protection(), health.NotKnown)); got != 3 {
		w.Errorf("%d of 3 services with invalid labels are in doubt: %v", got, w.report().Protection())
	}
	writeAll("3")
	for i, service := range []string{"db", "web", "new"} {
		w.mustRestore(service, RestoreOptions{KeepOld: true})
		w.want(dirs[i], files{"rows": "2"})
	}
}

// testReplacedPolicy removes the config of the policy, and then creates a new one as the finding advises.
func testReplacedPolicy(w *world) {
	w.write(w.nodes["n1"].VolumeDir("certificates"), files{"key": "1"})
	w.deploy("db", nil, volumeAt("rows", "/db"))
	w.setPolicy(workload.AllData, PolicyChange{Include: []string{"certificates"}, Set: []string{"db:pause=true"}})
	w.backUp("")
	for _, p := range []workload.Policy{{}, {Volumes: workload.AllData, Created: time.Now()}} {
		w.state.Policy = p
		for range 2 {
			if outcomes := w.backUp(""); len(outcomes) != 2 || outcomes[0].Backup.Method != workload.Pause {
				w.Fatalf("with the policy %+v, the backups do not continue as before: %+v", p, outcomes)
			}
		}
		w.wantFinding("db", "`swarmdr volume policy --set db:pause=true`")
		w.wantFinding("_certificates", "`swarmdr volume policy --include certificates`")
	}
	w.setPolicy(workload.AllData, PolicyChange{Include: []string{"certificates"}, Set: []string{"db:pause=true"}})
	w.wantStatus("db=protected _certificates=protected")
	w.backUp("")
	w.setPolicy(workload.AllData, PolicyChange{Remove: []string{"certificates", "db:pause"}})
	w.wantStatus("db=protected")
}

func testNothingOnDisk(w *world) {
	w.setPolicy(workload.AllData, PolicyChange{})
	w.deploy("cache", nil, volumeAt("cache", "/data"))
	w.backUp("")
	if v := w.verdictOf(w.report(), "cache"); !strings.Contains(v.Note, "were empty") {
		w.Errorf("without files, the verdict is %+v", v)
	}
	w.write(w.nodes["n1"].VolumeDir("cache"), files{"appendonly.aof": "keys"})
	w.backUp("")
	if v := w.verdictOf(w.report(), "cache"); v.Note != "" || v.State != health.Protected {
		w.Errorf("with files, the verdict is %+v", v)
	}
}

func testUnreachableNode(w *world) {
	w.setPolicy(workload.AllData, PolicyChange{})
	w.deploy("web", nil)
	w.wantStatus("web=protected")
	w.state.Nodes[0].Ready = false // its task stays, and could have an anonymous volume
	w.wantStatus("web=unknown")
}

func testOtherNeeds(w *world) {
	w.setPolicy(workload.AllData, PolicyChange{})
	w.deploy("db", nil, volumeAt("rows", "/db"))
	w.backUp("")
	for want, change := range map[string]func(*health.Report){
		"service db is protected":               func(*health.Report) {},
		"not protected: no snapshot":            func(r *health.Report) { r.Snapshots = nil },
		"may not be protected: the snapshots":   func(r *health.Report) { r.Snapshots, r.SnapshotsError = nil, "timeout" },
		"not protected: its newest backup is 3": func(r *health.Report) { r.Data.At = r.Data.At.Add(73 * time.Hour) },
		"not protected: it has failed its last drill": func(r *health.Report) {
			r.Drill = &health.Drill{Services: []health.ServiceDrill{{Service: "db", Result: health.Failed}}}
		},
	} {
		r := w.report()
		change(r)
		if got := w.verdictOf(r, "db").String(); !strings.Contains(got, want) {
			w.Errorf("got %q, want %q", got, want)
		}
	}
}

// testSharedBackup has services whose data only the backup of another service could have.
func testSharedBackup(w *world) {
	top := w.nodes["n1"].Binds
	w.write(top, files{"photos/a": "1", "cache/b": "2"})
	w.deploy("outer", labels(".exclude=cache"), bindAt(top, "/top"))
	w.deploy("cache", nil, bindAt(top+"/cache", "/data"))
	w.deploy("photos", nil, bindAt(top+"/photos", "/data"))
	w.backUp("")
	w.wantStatus("cache=unprotected outer=protected photos=protected data-unprotected")
	r := w.report()
	r.Data.At = r.Data.At.Add(73 * time.Hour)
	if v := w.verdictOf(r, "photos"); v.State != health.Unprotected {
		w.Errorf("with an old shared backup, the verdict is %+v", v)
	}
}

func testPolicyReview(w *world) {
	top := w.nodes["n1"].Binds
	w.write(top, files{"shop/photo": "1", "shop/access.log": "2", "wiki/page": "3"})
	w.setPolicy(workload.AllData, PolicyChange{})
	w.deploy("shop", nil, bindAt(top+"/shop", "/data"), volumeAt("thumbnails", "/thumbnails"))
	w.deploy("wiki", labels("=true"), bindAt(top+"/wiki", "/data"))
	for _, c := range []struct {
		PolicyChange
		stops   []string
		warning string
	}{
		{PolicyChange{Exclude: []string{"mount:" + top}}, []string{"path " + top + "/shop of service shop"}, ""},
		{PolicyChange{Exclude: []string{"target:wiki:/data"}}, []string{"path " + top + "/wiki of service wiki"}, ""},
		{PolicyChange{Set: []string{"shop:mounts=/data"}}, []string{"volume thumbnails of service shop"}, ""},
		{PolicyChange{Exclude: []string{"files:*.log"}}, []string{"the files that match *.log in shop and wiki"}, ""},
		{PolicyChange{Exclude: []string{"files:*.lg"}}, []string{"the files that match *.lg in shop and wiki"}, "files:*.lg matches no file"},
		{PolicyChange{Exclude: []string{"service:wiki"}}, nil, "the labels of wiki override it"},
		{PolicyChange{Exclude: []string{"mount:thumbnail"}}, nil, "mount:thumbnail matches nothing"},
		{PolicyChange{Exclude: []string{"target:shop:/date"}}, nil, "target:shop:/date matches nothing"},
		{PolicyChange{Exclude: []string{"image:ngnix"}}, nil, "image:ngnix matches nothing"},
		{PolicyChange{Exclude: []string{"container:traefik"}}, nil, "container:traefik matches nothing"},
		{PolicyChange{Include: []string{"certificates"}}, nil, "no node has that data"},
		{PolicyChange{Set: []string{"shp:pause.max=1m"}}, nil, "no service shp"},
	} {
		var notices []string
		s := w.open()
		s.host = host.New(w.host.Config, host.Options{Notice: func(text string) { notices = append(notices, text) }})
		result, err := s.changePolicy(w.Context(), c.PolicyChange)
		require.NoError(w, err)
		if diff := cmp.Diff(c.stops, slices.Clip(result.Stops), cmpopts.EquateEmpty()); diff != "" {
			w.Errorf("%+v stops other backups than expected:\n%s", c.PolicyChange, diff)
		}
		if got := strings.Join(notices, "\n"); !strings.Contains(got, c.warning) || (c.warning == "") != (got == "") {
			w.Errorf("%+v: got the warnings %q, want %q", c.PolicyChange, got, c.warning)
		}
		w.state.Policy = workload.Policy{Volumes: workload.AllData}
	}
	_, err := w.open().changePolicy(w.Context(), PolicyChange{Set: []string{"shop:dump=SECRET"}})
	w.wantError(err, "must both be set")
}

func testDamagedRecord(w *world) {
	w.deploy("db", labels("=true"), volumeAt("rows", "/db"))
	w.write(w.nodes["n1"].VolumeDir("rows"), files{"table": "1"})
	w.backUp("")
	records, _ := filepath.Glob(w.store + "/volume-index/*/db/*/*")
	require.WriteFile(w.T, records[0], "{")
	w.wantStatus("db=unprotected")
	w.wantOneVerdict(w.state)
}
