package data_test

import (
	"cmp"
	"crypto/rand"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/nodetest"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// foundOutcome is what a recovery does with a mount.
type foundOutcome int

const (
	foundRestored foundOutcome = iota
	foundKept
	// foundReported keeps the files too, but the run exits with 8.
	foundReported
)

// foundRow is something that a new host may already have.
type foundRow struct {
	name string
	// old and found are scripts that fill the mount on the lost host and on the new one. $OLD has the lost files.
	// Without found, the new host lacks the volume or the directory.
	old, found string
	// disk, if set, has the files instead of the system disk. A volume then reaches them by the options in its spec.
	disk string
	// lacksUploads leaves the recovery nothing to restore for the service.
	lacksUploads bool
	// isAccepted means that the operator wants the files that were found.
	isAccepted bool
	outcome    foundOutcome
}

// inImage names the row whose bound directories are part of the cloud image, and so are equally old on both hosts.
const inImage = "directory-in-image"

// The mount points of the server. Both hosts have a clone of the same system disk.
const (
	systemDisk    = "system"
	survivingDisk = "surviving"
	replacedDisk  = "replaced"
)

const (
	writeConfig = "mkdir conf; seq 500 >conf/routes; echo 'listen: 8080' >app.yml; "
	editConfig  = "echo 'workers: 4' >>app.yml; "
	writeKey    = "head -c 32 /dev/urandom >secret.key; "
	// writeSchema creates an empty database of 250 kB.
	writeSchema = `sqlite3 db.sqlite "BEGIN; $(seq -f 'CREATE TABLE t%g (name TEXT PRIMARY KEY, secret);' 30) COMMIT"; `
)

// insertRows adds about 700 bytes for each row.
func insertRows(count int) string {
	return fmt.Sprintf("sqlite3 db.sqlite 'INSERT INTO t1 SELECT hex(randomblob(8)), randomblob(600) FROM generate_series(1, %d)'; ", count)
}

var (
	writeDatabase = writeSchema + insertRows(200)

	foundRows = []foundRow{
		{name: "nothing", old: writeConfig + writeDatabase, outcome: foundRestored},
		{name: "empty-directories", old: writeConfig + writeDatabase, found: "mkdir conf", outcome: foundRestored},
		{name: "placeholder", old: writeConfig + writeDatabase, found: "echo 'It works' >index.html", outcome: foundReported},
		{name: "same-files", old: writeConfig, found: writeConfig, outcome: foundKept},
		{name: "same-on-new-disk", old: writeConfig, found: writeConfig, disk: replacedDisk, outcome: foundKept},
		{name: "newer-config", old: writeConfig, found: writeConfig + editConfig, outcome: foundReported},
		{name: "accepted-config", old: writeConfig, found: writeConfig + editConfig, isAccepted: true, outcome: foundReported},
		{name: "new-key", old: writeConfig + writeKey, found: writeConfig + writeKey, outcome: foundReported},
		{name: "empty-database", old: writeDatabase, found: writeSchema, outcome: foundReported},
		{name: inImage, old: writeDatabase, found: writeSchema, outcome: foundReported},
		{name: "far-smaller-database", old: writeSchema + insertRows(3000), found: writeSchema, outcome: foundReported},
		{name: "copy", old: writeConfig + writeDatabase, found: `cp -a "$OLD/." .`, outcome: foundKept},
		{name: "surviving-disk", old: writeDatabase, found: insertRows(100), disk: survivingDisk, outcome: foundKept},
		{name: "all-survives", old: writeDatabase, found: insertRows(100), disk: survivingDisk, lacksUploads: true, outcome: foundKept},
	}
)

// The kinds of mounts.
const (
	inVolume   = "volume"
	inBind     = "bind"
	inReadOnly = "readonly"
)

// foundCell is a service with one kind of mount at /data, and a volume of uploads that the new host lacks.
type foundCell struct {
	foundRow
	kind, service string
	// dir is where the host has /data.
	dir string
	// These are the files at the backup, and before the recovery.
	savedFiles, savedUploads, foundFiles map[string]string
}

func foundCells(areReported bool) (cells []*foundCell) {
	for _, row := range foundRows {
		for _, kind := range []string{inVolume, inBind, inReadOnly} {
			c := &foundCell{foundRow: row, kind: kind, service: row.name + "_" + kind}
			if (c.outcome == foundReported) == areReported {
				cells = append(cells, c)
			}
		}
	}
	return cells
}

// TestFoundOnNewHost recovers the only server onto a host from the same cloud image, which already has files in some mounts.
// The cells that must lead to the same exit code share a server.
func TestFoundOnNewHost(t *testing.T) {
	tier.Need(t, tier.E2E)
	tier.NeedCommands(t, "sqlite3")
	t.Parallel()
	for _, wantCode := range []int{0, 8} {
		t.Run(fmt.Sprint("exit ", wantCode), func(t *testing.T) {
			r := newFoundRig(t, foundCells(wantCode == 8))
			r.deployAndBackUp()
			r.replaceHost()

			flags := []string{"--kit", r.kit}
			run := e2e.RecoverRun(r.Plan("m1", flags).Token, flags)
			problems := r.recover(run, wantCode)
			r.forCells("recovery", func(v *e2e.VolumeRig, c *foundCell) {
				c.checkRecovery(v, problems[c.service])
				if len(problems[c.service]) > 0 {
					c.followAdvice(v, problems[c.service][0].Remedy, r.kit)
				}
			})
			if len(problems) > 0 {
				r.recover(run, 0)
			}
			r.checkNextBackup()
		})
	}
}

// foundRig is the only server of a swarm.
type foundRig struct {
	*e2e.VolumeRig
	cells []*foundCell
	kit   string
	// disks is the directory of the mount points.
	disks string
}

func newFoundRig(t *testing.T, cells []*foundCell) *foundRig {
	v := newFastRig(t, lab.Options{Managers: 1})
	v.Configs = v.BareConfigs()
	r := &foundRig{VolumeRig: v, cells: cells, kit: v.Dir + "/kit.txt", disks: v.HostDir()}
	r.Succeed("m1", "mkdir -p image/"+inImage+"_{"+inBind+","+inReadOnly+"} && mkfs.ext4 -q -d image cloud.img 512M") // with space for the local copy of a pause
	nodetest.MountDisk(t, "ext4", filepath.Join(r.disks, survivingDisk))
	r.mountNewDisks()
	return r
}

// mountNewDisks hides the disks of an earlier host. A clone of the cloud image has its ID and its time of creation.
func (r *foundRig) mountNewDisks() {
	nodetest.MountDisk(r.T, "ext4", filepath.Join(r.disks, replacedDisk))
	system := filepath.Join(r.disks, systemDisk)
	r.Succeed("m1", fmt.Sprintf("mkdir -p %s && cp cloud.img %s && mount -o loop %[2]s %[1]s", system, rand.Text()))
	r.Cleanup(func() { r.Check(syscall.Unmount(system, syscall.MNT_DETACH)) })
}

func (r *foundRig) forCells(phase string, test func(*e2e.VolumeRig, *foundCell)) {
	for _, c := range r.cells {
		r.Run(c.service+" "+phase, func(t *testing.T) { test(&e2e.VolumeRig{Fixture: r.With(t), Configs: r.Configs}, c) })
	}
}

// place sets the directory of a cell, and returns the value of --mount for /data.
func (r *foundRig) place(c *foundCell) string {
	c.dir = filepath.Join(r.disks, cmp.Or(c.disk, systemDisk), c.service)
	switch {
	case c.kind == inBind:
		return "dst=/data,type=bind,src=" + c.dir
	case c.kind == inReadOnly:
		return "dst=/data,type=bind,readonly,src=" + c.dir
	case c.disk != "":
		return "dst=/data,src=" + c.service + ",volume-opt=type=none,volume-opt=o=bind,volume-opt=device=" + c.dir
	}
	c.dir = r.VolumeDir("m1", c.service)
	return "dst=/data,src=" + c.service
}

// write runs a script in the mount of a cell, which it creates if necessary.
func (r *foundRig) write(c *foundCell, script string) {
	create := "mkdir -p " + c.dir
	if c.kind == inVolume && c.disk == "" {
		create = "docker volume create " + c.service
	}
	r.Succeed("m1", fmt.Sprintf("set -e; OLD=$PWD/old/%s; %s; cd %s; %s", c.service, create, c.dir, script))
}

func (c *foundCell) upload(v *e2e.VolumeRig) {
	if !c.lacksUploads {
		v.Write(filepath.Join(v.VolumeDir("m1", c.uploads()), rand.Text()), rand.Text())
	}
}

func (c *foundCell) uploads() string { return c.service + "_uploads" }

func (c *foundCell) listUploads(v *e2e.VolumeRig) map[string]string {
	if c.lacksUploads {
		return nil
	}
	return v.ListFiles(v.VolumeDir("m1", c.uploads()))
}

func (c *foundCell) wantFiles(v *e2e.VolumeRig, files, uploads map[string]string) {
	v.Helper()
	v.WantFiles(c.dir, files)
	if !c.lacksUploads {
		v.WantFiles(v.VolumeDir("m1", c.uploads()), uploads)
	}
}

func (r *foundRig) deployAndBackUp() {
	for _, c := range r.cells {
		mounts := "--mount " + r.place(c)
		if !c.lacksUploads {
			mounts += " --mount dst=/uploads,src=" + c.uploads()
		}
		r.write(c, c.old+`mkdir -p "$OLD"; cp -a . "$OLD"`)
		r.Succeed("m1", "docker service create --detach --no-resolve-image --name "+c.service+" "+mounts+" "+lab.TaskImage)
	}
	for _, c := range r.cells {
		r.WaitFor("a task of "+c.service, func() bool { return len(r.RunningOn(c.service)) > 0 })
		c.upload(r.VolumeRig)
		c.savedFiles = r.ListFiles(c.dir)
		c.savedUploads = c.listUploads(r.VolumeRig)
	}
	r.SetUp("m1", "--store", r.Store(), "--new-kit", r.kit, "--volumes", "all")
	r.Must("volume", "policy", "--exclude", "image:swarmdr/task")
	r.Must("volume", "backup")
	r.Must("backup", "--mode", "hot")
}

func (r *foundRig) replaceHost() {
	r.Succeed("m1", "docker swarm leave --force")
	r.WaitFor("the volumes to be removed", func() bool {
		_, code := r.Shell("m1", "docker volume ls --quiet | xargs -r docker volume rm")
		return code == 0
	})
	r.LoseWithSettings(r.Configs)
	r.mountNewDisks()
	for _, c := range r.cells {
		if c.found != "" {
			r.write(c, c.found)
			c.foundFiles = r.ListFiles(c.dir)
		}
	}
}

// recover returns the problems of a run by their service.
func (r *foundRig) recover(run []string, wantCode int) map[string][]recovery.Problem {
	r.Helper()
	out, stderr, code := r.Try("m1", slices.Concat(run, []string{"-o", "json"})...)
	r.Log(stderr, out)
	if code != wantCode {
		r.Errorf("the run exits with %d, want %d", code, wantCode)
	}
	var result struct{ Problems []recovery.Problem }
	r.Decode(out, &result)
	problems := map[string][]recovery.Problem{}
	for _, p := range result.Problems {
		problems[p.Service] = append(problems[p.Service], p)
	}
	return problems
}

func (c *foundCell) checkRecovery(v *e2e.VolumeRig, problems []recovery.Problem) {
	if isReported := len(problems) > 0; isReported != (c.outcome == foundReported) {
		v.Errorf("reported: %t, with the problems %+v", isReported, problems)
	}
	want := c.foundFiles
	if c.outcome == foundRestored {
		want = c.savedFiles
	}
	c.wantFiles(v, want, c.savedUploads)
}

// followAdvice wants each way out to spare an upload that has come since the recovery.
func (c *foundCell) followAdvice(v *e2e.VolumeRig, remedy, kit string) {
	v.Log(remedy)
	c.upload(v)
	uploads := c.listUploads(v)
	printed := printedCommands(remedy)
	restore := slices.IndexFunc(printed, func(line string) bool { return strings.HasPrefix(line, "swarmdr volume restore "+c.service+" ") })
	accept := slices.Index(printed, "swarmdr volume backup "+c.service+" --accept")
	if restore < 0 || accept < restore {
		v.Fatal("want a restore, and then --accept as the alternative")
	}

	line, want := printed[restore], c.savedFiles
	if c.isAccepted {
		line, want = printed[accept], c.foundFiles
	}
	(&adviceRig{VolumeRig: v, kit: kit}).runPrinted(line, c.service, 0)
	c.wantFiles(v, want, uploads)
}

// checkNextBackup lets each service write again, and wants it to run, and to get a good backup.
func (r *foundRig) checkNextBackup() {
	for _, c := range r.cells {
		c.upload(r.VolumeRig)
		if c.kind != inReadOnly {
			r.write(c, "date >>log; test -e db.sqlite || exit 0; "+insertRows(10))
		}
	}
	begin := time.Now()
	if out, stderr, code := r.Try("m1", "volume", "backup"); code != 0 {
		r.Errorf("the next backup exits with %d:\n%s%s", code, stderr, out)
	}
	r.forCells("next backup", func(v *e2e.VolumeRig, c *foundCell) {
		v.WantReleased(c.service, "m1")
		b := backups(v, c.service)[0]
		switch {
		case b.Started.Before(begin):
			v.Error("the service has no new backup")
		case len(b.Suspect) > 0:
			v.Errorf("the backup is suspect: %q", b.Suspect)
		case len(b.Omitted) > 0:
			v.Errorf("the backup omits %+v", b.Omitted)
		}
	})
}
