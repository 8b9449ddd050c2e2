package volume_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/dev/test/volumetest"
	"github.com/swarmdr/swarmdr/internal/host"
	volumebackup "github.com/swarmdr/swarmdr/internal/ops/volume/backup"
	volumerestore "github.com/swarmdr/swarmdr/internal/ops/volume/restore"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

func TestVerdict(t *testing.T) {
	tests := map[string]func(*testing.T){}
	for name, test := range map[string]func(*world){
		"mistyped label": testMistypedLabel, "replaced policy": testReplacedPolicy, "nothing on disk": testNothingOnDisk,
		"other needs": testOtherNeeds, "shared backup": testSharedBackup, "review": testPolicyReview,
		"unreachable node": testUnreachableNode, "damaged record": testDamagedRecord, "unreadable image": testUnreadableImageRecord,
	} {
		tests[name] = func(t *testing.T) { test(newWorld(t, "n1")) }
	}
	volumetest.Concurrently(t, tests)
}

func testMistypedLabel(w *world) {
	w.Deploy("new", volumetest.Labels(".exlude=*.log"), volumetest.VolumeAt("new", "/data"))
	w.WantStatus("new=unprotected")

	w.SetPolicy(workload.AllData, volumebackup.PolicyChange{})
	w.Deploy("db", volumetest.DumpLabels(".dump.mounts=/db"), volumetest.VolumeAt("rows", "/db"))
	w.Deploy("web", nil, volumetest.VolumeAt("site", "/site"))
	dirs := []string{w.Nodes["n1"].VolumeDir("rows"), w.Nodes["n1"].VolumeDir("site"), w.Nodes["n1"].VolumeDir("new")}
	writeAll := func(text string) {
		for _, dir := range dirs {
			w.Write(dir, files{"rows": text})
		}
	}
	writeAll("1")
	w.BackUp("no such label")
	w.Edit("db", func(s *workload.Service) { s.Labels["swarmdr.backup.exlude"] = "*.log" })
	w.Edit("web", func(s *workload.Service) { s.Labels = volumetest.Labels(".exlude=*.log") })
	writeAll("2")
	w.BackUp("no such label")
	if got := len(health.ServicesIn(w.Report().Protection(), health.NotKnown)); got != 3 {
		w.Errorf("%d of 3 services with invalid labels are in doubt: %v", got, w.Report().Protection())
	}
	writeAll("3")
	for i, service := range []string{"db", "web", "new"} {
		w.MustRestore(service, volumerestore.Options{KeepOld: true})
		w.Want(dirs[i], files{"rows": "2"})
	}
}

// testReplacedPolicy removes the config of the policy, and then creates a new one as the finding advises.
func testReplacedPolicy(w *world) {
	w.Write(w.Nodes["n1"].VolumeDir("certificates"), files{"key": "1"})
	w.Deploy("db", nil, volumetest.VolumeAt("rows", "/db"))
	w.SetPolicy(workload.AllData, volumebackup.PolicyChange{Include: []string{"certificates"}, Set: []string{"db:pause=true"}})
	w.BackUp("")
	for _, p := range []workload.Policy{{}, {Volumes: workload.AllData, Created: time.Now()}} {
		w.State.Policy = p
		for range 2 {
			if outcomes := w.BackUp(""); len(outcomes) != 2 || outcomes[0].Backup.Method != workload.Pause {
				w.Fatalf("with the policy %+v, the backups do not continue as before: %+v", p, outcomes)
			}
		}
		w.WantFinding("db", "`swarmdr volume policy --set db:pause=true`")
		w.WantFinding("_certificates", "`swarmdr volume policy --include certificates`")
	}
	w.SetPolicy(workload.AllData, volumebackup.PolicyChange{Include: []string{"certificates"}, Set: []string{"db:pause=true"}})
	w.WantStatus("db=protected _certificates=protected")
	w.BackUp("")
	w.SetPolicy(workload.AllData, volumebackup.PolicyChange{Remove: []string{"certificates", "db:pause"}})
	w.WantStatus("db=protected")
}

func testNothingOnDisk(w *world) {
	w.SetPolicy(workload.AllData, volumebackup.PolicyChange{})
	w.Deploy("cache", nil, volumetest.VolumeAt("cache", "/data"))
	w.BackUp("")
	if v := w.VerdictOf(w.Report(), "cache"); !strings.Contains(v.Note, "were empty") {
		w.Errorf("without files, the verdict is %+v", v)
	}
	w.Write(w.Nodes["n1"].VolumeDir("cache"), files{"appendonly.aof": "keys"})
	w.BackUp("")
	if v := w.VerdictOf(w.Report(), "cache"); v.Note != "" || v.State != health.Protected {
		w.Errorf("with files, the verdict is %+v", v)
	}
}

func testUnreachableNode(w *world) {
	w.SetPolicy(workload.AllData, volumebackup.PolicyChange{})
	w.Deploy("web", nil)
	w.WantStatus("web=protected")
	w.State.Nodes[0].Ready = false // its task stays, and could have an anonymous volume
	w.WantStatus("web=unknown")
}

func testOtherNeeds(w *world) {
	w.SetPolicy(workload.AllData, volumebackup.PolicyChange{})
	w.Deploy("db", nil, volumetest.VolumeAt("rows", "/db"))
	w.BackUp("")
	for want, change := range map[string]func(*health.Report){
		"service db is protected":               func(*health.Report) {},
		"not protected: no snapshot":            func(r *health.Report) { r.Snapshots = nil },
		"may not be protected: the snapshots":   func(r *health.Report) { r.Snapshots, r.SnapshotsError = nil, "timeout" },
		"not protected: its newest backup is 3": func(r *health.Report) { r.Data.At = r.Data.At.Add(73 * time.Hour) },
		"not protected: it has failed its last drill": func(r *health.Report) {
			r.Drill = &health.Drill{Services: []health.ServiceDrill{{Service: "db", Result: health.Failed}}}
		},
	} {
		r := w.Report()
		change(r)
		if got := w.VerdictOf(r, "db").String(); !strings.Contains(got, want) {
			w.Errorf("got %q, want %q", got, want)
		}
	}
}

// testSharedBackup has services whose data only the backup of another service could have.
func testSharedBackup(w *world) {
	top := w.Nodes["n1"].Binds
	w.Write(top, files{"photos/a": "1", "cache/b": "2"})
	w.Deploy("outer", volumetest.Labels(".exclude=cache"), volumetest.BindAt(top, "/top"))
	w.Deploy("cache", nil, volumetest.BindAt(top+"/cache", "/data"))
	w.Deploy("photos", nil, volumetest.BindAt(top+"/photos", "/data"))
	w.BackUp("")
	w.WantStatus("cache=unprotected outer=protected photos=protected data-unprotected")
	r := w.Report()
	r.Data.At = r.Data.At.Add(73 * time.Hour)
	if v := w.VerdictOf(r, "photos"); v.State != health.Unprotected {
		w.Errorf("with an old shared backup, the verdict is %+v", v)
	}
}

func testPolicyReview(w *world) {
	top := w.Nodes["n1"].Binds
	w.Write(top, files{"shop/photo": "1", "shop/access.log": "2", "wiki/page": "3"})
	w.SetPolicy(workload.AllData, volumebackup.PolicyChange{})
	w.Deploy("shop", nil, volumetest.BindAt(top+"/shop", "/data"), volumetest.VolumeAt("thumbnails", "/thumbnails"))
	w.Deploy("wiki", volumetest.Labels("=true"), volumetest.BindAt(top+"/wiki", "/data"))
	for _, c := range []struct {
		volumebackup.PolicyChange
		stops   []string
		warning string
	}{
		{volumebackup.PolicyChange{Exclude: []string{"mount:" + top}}, []string{"path " + top + "/shop of service shop"}, ""},
		{volumebackup.PolicyChange{Exclude: []string{"target:wiki:/data"}}, []string{"path " + top + "/wiki of service wiki"}, ""},
		{volumebackup.PolicyChange{Set: []string{"shop:mounts=/data"}}, []string{"volume thumbnails of service shop"}, ""},
		{volumebackup.PolicyChange{Exclude: []string{"files:*.log"}}, []string{"the files that match *.log in shop and wiki"}, ""},
		{volumebackup.PolicyChange{Exclude: []string{"files:*.lg"}}, []string{"the files that match *.lg in shop and wiki"}, "files:*.lg matches no file"},
		{volumebackup.PolicyChange{Exclude: []string{"service:wiki"}}, nil, "the labels of wiki override it"},
		{volumebackup.PolicyChange{Exclude: []string{"mount:thumbnail"}}, nil, "mount:thumbnail matches nothing"},
		{volumebackup.PolicyChange{Exclude: []string{"target:shop:/date"}}, nil, "target:shop:/date matches nothing"},
		{volumebackup.PolicyChange{Exclude: []string{"image:ngnix"}}, nil, "image:ngnix matches nothing"},
		{volumebackup.PolicyChange{Exclude: []string{"container:traefik"}}, nil, "container:traefik matches nothing"},
		{volumebackup.PolicyChange{Include: []string{"certificates"}}, nil, "no node has that data"},
		{volumebackup.PolicyChange{Set: []string{"shp:pause.max=1m"}}, nil, "no service shp"},
	} {
		var notices []string
		s := w.Open()
		s.Host = host.New(w.Host.Config, host.Options{Notice: func(text string) { notices = append(notices, text) }})
		result, err := volumebackup.ChangePolicyIn(w.Context(), s, c.PolicyChange)
		require.NoError(w, err)
		if diff := cmp.Diff(c.stops, slices.Clip(result.Stops), cmpopts.EquateEmpty()); diff != "" {
			w.Errorf("%+v stops other backups than expected:\n%s", c.PolicyChange, diff)
		}
		if got := strings.Join(notices, "\n"); !strings.Contains(got, c.warning) || (c.warning == "") != (got == "") {
			w.Errorf("%+v: got the warnings %q, want %q", c.PolicyChange, got, c.warning)
		}
		w.State.Policy = workload.Policy{Volumes: workload.AllData}
	}
	_, err := volumebackup.ChangePolicyIn(w.Context(), w.Open(), volumebackup.PolicyChange{Set: []string{"shop:dump=SECRET"}})
	w.WantError(err, "must both be set")
}

func testDamagedRecord(w *world) {
	w.Deploy("db", volumetest.Labels("=true"), volumetest.VolumeAt("rows", "/db"))
	w.Write(w.Nodes["n1"].VolumeDir("rows"), files{"table": "1"})
	w.BackUp("")
	records, _ := filepath.Glob(w.Store + "/volume-index/*/db/*/*")
	require.WriteFile(w.T, records[0], "{")
	w.WantStatus("db=unprotected")
	w.WantOneVerdict(w.State)
}

func testUnreadableImageRecord(w *world) {
	w.SetPolicy(workload.AllData, volumebackup.PolicyChange{})
	w.Deploy("notes", nil, volumetest.VolumeAt("notes", "/notes"))
	w.Write(w.Nodes["n1"].VolumeDir("notes"), files{"note": "text"})
	dir := w.DeployApp()
	deploy := func(image string) {
		w.RemoveService("web")
		w.BuildImage("n1", image, image)
		w.DeployImage("web", image, "n1")
	}
	deploy("web:1")
	w.BackUp("")
	deploy("web:2")
	w.Empty(dir)
	w.BackUp("is suspect")
	deploy("web:3")
	state, err := w.Workloads(w.Context())
	require.NoError(w, err)
	records, _ := filepath.Glob(w.Store + "/volume-index/*/_image.web/*/*")
	require.NoError(w, os.RemoveAll(health.RecordCache(w.Host).Dir))
	makeUnreadable(w, records[0])

	data := health.ReadDataBackups(w.Context(), w.Host, w.Cluster, workload.New(state), nil)
	if data.Error == "" || len(data.Services[0].Suspect) == 0 {
		w.Errorf("got the error %q and %+v", data.Error, data.Services)
	}
	data.At = data.At.AddDate(0, 1, 0)
	problems := (&health.Report{Data: data}).Problems()
	if !slices.ContainsFunc(problems, func(f quorum.Finding) bool { return f.Code == quorum.CodeDataStale }) {
		w.Errorf("no backup is overdue after a month: %+v", problems)
	}
}

// makeUnreadable mounts a file over a record that fails each read with EIO.
func makeUnreadable(w *world, path string) {
	tier.NeedRoot(w.T)
	require.NoError(w, syscall.Mount("/proc/self/mem", path, "", syscall.MS_BIND, ""))
	w.Cleanup(func() { require.NoError(w, syscall.Unmount(path, syscall.MNT_DETACH)) })
}
