package data_test

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

// advice is a situation, and one of the ways out of it that swarmdr prints.
type advice struct {
	// name is the service, the container or the included data that the text names.
	name string
	// prepare precedes the backup of its round, and provoke follows it.
	prepare, provoke func(r *adviceRig, name string)
	// The text is the finding of status with this code, or else the output of the command trigger.
	code, trigger string
	// follow has the signatures of the printed commands to run, and exit is their exit code.
	follow []string
	exit   int
	// check runs at the end. It replaces the repetition of trigger, which must otherwise succeed then.
	check func(r *adviceRig, name string)
}

const (
	backUp         = "swarmdr volume backup"
	accept         = "swarmdr volume backup --accept"
	restoreKeeping = "swarmdr volume restore --at --keep-old --kit"
	exclude        = "swarmdr volume policy --exclude"
	include        = "swarmdr volume policy --include"
	setRule        = "swarmdr volume policy --set"
	setUpForAll    = "swarmdr setup --volumes all"
)

// adviceRounds has situations that exist together. A row that backs up all services follows those that make this fail.
var adviceRounds = []struct {
	name string
	rows []advice
}{
	{"policy labels", []advice{
		{name: "path-allowed", prepare: bindOtherPath, code: quorum.CodeNoDataBackup, follow: []string{"swarmdr setup --bind-path", backUp}},
		{name: "path-excluded", prepare: bindOtherPath, code: quorum.CodeNoDataBackup, follow: []string{exclude, backUp}},
		{name: bystander, code: quorum.CodeUnprotected, follow: []string{"swarmdr setup --volumes external"}, check: returnToLabels},
		{name: bystander, code: quorum.CodeUnprotected, follow: []string{setUpForAll}},
	}},
	{"policy all", []advice{
		{name: "new-data", provoke: createFilled, code: quorum.CodeNoDataBackup, follow: []string{backUp}, check: wantProtected},
		{name: "new-image", provoke: createWithOwnImage, code: quorum.CodeNoImageBackup, follow: []string{backUp}, check: wantProtected},
		{name: "pulled", provoke: createFromRegistry, code: quorum.CodeNoImageBackup, follow: []string{exclude}, check: wantProtected},
		{name: "wiped", prepare: createFilled, provoke: makeSuspect, code: quorum.CodeDataSuspect, follow: []string{restoreKeeping, backUp}, check: wantRestored},
		{name: "accepted", prepare: createFilled, provoke: makeSuspect, code: quorum.CodeDataSuspect, follow: []string{accept}, check: wantProtected},
		{name: "varying", prepare: createFilled, provoke: makeSuspect, code: quorum.CodeDataSuspect, follow: []string{setRule}, check: wantProtected},
		{
			name: "varying-label", prepare: createVarying, provoke: makeSuspect, code: quorum.CodeDataSuspect,
			follow: []string{"docker service update --detach --label-add"}, check: wantProtected,
		},
		{name: "emptied", prepare: createFilled, provoke: emptyVolume, trigger: "swarmdr volume backup SERVICE", follow: []string{restoreKeeping}},
		{
			name: "doubted", prepare: createFilled, provoke: makeSuspect, trigger: "swarmdr volume restore SERVICE --keep-old --kit FILE",
			follow: []string{"swarmdr volume restore --at --keep-old --kit --suspect"}, check: wantSuspectRestored,
		},
		{name: "pruned", prepare: createFilled, provoke: pruneVolume, trigger: "swarmdr volume backup SERVICE", follow: []string{"swarmdr volume restore --kit"}},
		{name: "retired", prepare: createFilled, provoke: pruneVolume, trigger: "swarmdr volume backup SERVICE", follow: []string{"swarmdr volume remove --node"}},
		{name: "interrupted", prepare: createLarge, provoke: interruptRestore, code: quorum.CodeServiceHeld, follow: []string{"swarmdr volume restore --keep-old --kit"}, check: wantRestored},
		{
			name: "live-label", prepare: createLive("--label swarmdr.backup.pause=false", false), code: quorum.CodeLiveDatabase,
			follow: []string{"docker service update --detach --label-add --label-rm", backUp}, check: wantProtected,
		},
		{
			name: "live-rule", prepare: createLive("", true), code: quorum.CodeLiveDatabase,
			follow: []string{"swarmdr volume policy --remove --set", backUp}, check: wantProtected,
		},
		{
			name: "live-both", prepare: createLive("--label swarmdr.backup.pause.max=30s", true), code: quorum.CodeLiveDatabase,
			follow: []string{"swarmdr volume policy --remove", "docker service update --detach --label-add", backUp}, check: wantProtected,
		},
		{name: "anonymous", prepare: createAnonymous, code: quorum.CodeAnonymous, follow: []string{exclude}, check: wantProtected},
		{name: "remote", provoke: createRemote, code: quorum.CodeUnprotected, follow: []string{exclude}},
		{name: "job-excluded", prepare: createJob, code: quorum.CodeUnprotected, follow: []string{exclude}},
		{name: "container-excluded", prepare: runContainer, code: quorum.CodeOutside, follow: []string{exclude}},
		{name: "job-included", prepare: createJob, code: quorum.CodeUnprotected, follow: []string{include, backUp}, check: wantProtected},
		{name: "container-included", prepare: runContainer, code: quorum.CodeOutside, follow: []string{include, backUp}},
	}},
	{"old and linked data", []advice{
		{name: "stale", prepare: createLabelled, provoke: ageBackups, code: quorum.CodeDataStale, follow: []string{backUp}},
		{name: "linked", prepare: bindInnerPath, provoke: replaceByLink, trigger: "swarmdr volume backup SERVICE", follow: []string{"swarmdr setup --bind-path"}},
	}},
	{"renamed volumes", []advice{
		{name: "old-exists", prepare: createFilled, provoke: renameVolume, code: quorum.CodeDataSuspect, follow: []string{"docker service update --mount-add", backUp}, check: wantMountedFiles},
		{name: "old-gone", prepare: createFilled, provoke: renameAndPrune, code: quorum.CodeDataSuspect, follow: []string{restoreKeeping, backUp}, check: wantMountedFiles},
	}},
	{"removed service", []advice{
		{name: "removed", prepare: createFilled, provoke: removeService, code: quorum.CodeDataUnused, follow: []string{"swarmdr volume remove"}},
	}},
	{"short pauses", []advice{
		{name: "too-large", prepare: createBusy("WiredTiger"), code: quorum.CodeDataFailed, follow: []string{setRule, backUp}, check: wantProtected},
		{name: "not-instant", prepare: createBusy("jobs"), code: quorum.CodeLiveDatabase, follow: []string{setRule, backUp}, check: wantProtected},
	}},
	{"lost policy", []advice{
		{name: workload.PolicyConfig, provoke: damagePolicy, code: quorum.CodeDataLabels, follow: []string{"docker config rm"}, check: wantBackupsWithoutPolicy},
		{name: "tuned", prepare: createTuned, code: quorum.CodeDataLabels, follow: []string{setUpForAll, setRule}, check: wantPaused},
		{name: "_archive", prepare: includeVolume, code: quorum.CodeDataLabels, follow: []string{include}, check: wantProtected},
	}},
	{"damaged store", []advice{
		{name: bystander, provoke: damageRepository, trigger: "swarmdr drill --volumes --kit FILE", follow: []string{"swarmdr volume backup --read-data"}, exit: 5, check: wantProtected},
		{name: bystander, code: quorum.CodeDataDamaged, follow: []string{"swarmdr volume remove --damaged"}, check: wantProtected},
	}},
	{"damaged index", []advice{
		// The exit code is for the previous repository, whose damaged packs the backups of removed services still keep.
		{name: bystander, provoke: damageIndex, code: quorum.CodeDataDamaged, trigger: backUp, follow: []string{"swarmdr volume backup --repair"}, exit: 5, check: wantProtected},
	}},
	{"unreadable record", []advice{
		{name: bystander, provoke: addUnreadableRecord, trigger: "swarmdr volume remove --damaged", follow: []string{"swarmdr volume remove --unreadable"}},
	}},
}

// printedViews change nothing, so they only have to work.
var printedViews = []string{
	"swarmdr services", "swarmdr volume list", "swarmdr volume policy", "swarmdr volume files SERVICE --kit FILE", "swarmdr volume restore --help", "swarmdr runbook split-brain",
}

// TestAdvice runs the commands that findings, warnings and hints about data print. Each must end its problem, and reduce
// the protection of nothing else.
func TestAdvice(t *testing.T) {
	tier.Need(t, tier.E2E)
	r := newAdviceRig(t)
	for _, round := range adviceRounds {
		r.subtest(round.name, func(r *adviceRig) { r.playRound(round.rows) })
	}
	r.subtest("views", func(r *adviceRig) {
		for _, line := range printedViews {
			r.runPrinted(line, bystander, 0)
		}
	})
	r.subtest("change of the policy", testPolicyChange)
	r.subtest("one verdict", testOneVerdict)
}

func createFilled(r *adviceRig, name string) { r.createWithVolume(name, "") }

func createLarge(r *adviceRig, name string) {
	createFilled(r, name)
	dir := r.VolumeDir("m1", name)
	r.Succeed("m1", "cd "+dir+" && seq 3000 | xargs touch") // so that moving them takes long enough for a kill
	r.files[name] = r.ListFiles(dir)
}

func createWithOwnImage(r *adviceRig, name string) {
	r.Succeed("m1", "docker export $(docker create swarmdr/shell:1 sh) | docker import --change 'ENV VERSION=2' - app:2")
	r.create(name, "--stop-signal KILL app:2 sleep infinity")
	r.awaitTask(name)
}

// createFromRegistry has no task, so nothing is pulled.
func createFromRegistry(r *adviceRig, name string) {
	r.create(name, "--replicas 0 registry.example.com/app:1@sha256:"+strings.Repeat("1", 64))
}

func bindOtherPath(r *adviceRig, name string) {
	r.createWithVolume(name, "--label swarmdr.backup=true --mount type=bind,dst=/other,src="+r.HostDir())
}

func createLabelled(r *adviceRig, name string) {
	r.createWithVolume(name, "--label swarmdr.backup=true")
}

func createVarying(r *adviceRig, name string) {
	r.createWithVolume(name, "--label swarmdr.backup.compare.except=/other")
}

func removeService(r *adviceRig, name string) { r.Succeed("m1", "docker service rm "+name) }

func ageBackups(r *adviceRig, _ string) { antedateBackups(r.VolumeRig, 72*time.Hour) }

func bindInnerPath(r *adviceRig, name string) {
	dir := filepath.Join(r.hostDir, name)
	r.Succeed("m1", fmt.Sprintf("mkdir %s && echo photo >%[1]s/photo", dir))
	r.create(name, fmt.Sprintf("--label swarmdr.backup=true --label swarmdr.backup.compare=false --mount type=bind,src=%s,dst=/data %s", dir, e2e.ShellImage))
	r.awaitTask(name)
}

func replaceByLink(r *adviceRig, name string) {
	r.Succeed("m1", "docker service scale --detach "+name+"=0")
	r.WaitFor("the task to stop", func() bool { return r.Succeed("m1", "docker ps --all --quiet --filter name="+name) == "" })
	r.Succeed("m1", fmt.Sprintf("mv %s %s/moved && ln -s %[2]s/moved %[1]s", filepath.Join(r.hostDir, name), r.HostDir()))
}

// createLive returns a function that creates a database whose pause is forbidden by its flags, or by a rule.
func createLive(flags string, hasRule bool) func(*adviceRig, string) {
	return func(r *adviceRig, name string) {
		r.createWithVolume(name, flags)
		r.Write(r.VolumeDir("m1", name)+"/app.sqlite", "rows")
		if hasRule {
			r.Must("volume", "policy", "--set", name+":pause=false")
		}
	}
}

// createBusy returns a function that creates a service with this file, whose changes do not fit into its pause.
func createBusy(file string) func(*adviceRig, string) {
	return func(r *adviceRig, name string) {
		createFilled(r, name)
		r.Write(r.VolumeDir("m1", name)+"/"+file, "rows")
		r.InTask(name, "--detach", "while sleep 0.02; do echo row >>/data/"+file+"; done")
		r.Must("volume", "policy", "--set", name+":pause.max=1ms")
	}
}

// createAnonymous uses a path in the container that is also the host directory above the bystander's data.
func createAnonymous(r *adviceRig, name string) {
	r.create(name, "--mount dst="+r.hostDir+" "+e2e.ShellImage)
	r.awaitTask(name)
	dir := r.Succeed("m1", "docker inspect --format '{{(index .Mounts 0).Source}}' "+e2e.ContainerOf(name))
	r.Write(strings.TrimSpace(dir)+"/appendonly.aof", "keys")
}

// createRemote has no task, so nothing is mounted.
func createRemote(r *adviceRig, name string) {
	r.create(name, "--replicas 0 --mount src=remote,dst=/data,volume-opt=type=nfs,volume-opt=o=addr=127.0.0.1,volume-opt=device=:/export "+e2e.ShellImage)
}

func createJob(r *adviceRig, name string) { r.createWithVolume(name, "--mode replicated-job") }

func runContainer(r *adviceRig, name string) {
	r.Succeed("m1", fmt.Sprintf("docker run --detach --restart always --network none --label outside --name %s --volume %[1]s:/data %s", name, e2e.ShellImage))
	r.Write(r.VolumeDir("m1", name)+"/rows", "rows")
}

func createTuned(r *adviceRig, name string) {
	createFilled(r, name)
	r.Must("volume", "policy", "--set", name+":pause=1m")
}

func includeVolume(r *adviceRig, name string) {
	volume := strings.TrimPrefix(name, "_")
	r.Succeed("m1", "docker volume create "+volume)
	r.Write(r.VolumeDir("m1", volume)+"/letters", "letters")
	r.Must("volume", "policy", "--include", volume)
}

func emptyVolume(r *adviceRig, name string) { r.Empty(r.VolumeDir("m1", name)) }

func makeSuspect(r *adviceRig, name string) {
	emptyVolume(r, name)
	r.Write(r.VolumeDir("m1", name)+"/rest", "rest")
	r.Fails("is suspect", "volume", "backup", name)
}

func renameVolume(r *adviceRig, name string) {
	r.Succeed("m1", fmt.Sprintf("docker service update --quiet --mount-add src=new-%s,dst=/data %[1]s", name))
	r.Write(r.VolumeDir("m1", "new-"+name)+"/first", "first")
	r.Fails("is suspect", "volume", "backup", name)
}

func renameAndPrune(r *adviceRig, name string) {
	renameVolume(r, name)
	r.Succeed("m1", fmt.Sprintf("docker ps --all --quiet --filter volume=%s | xargs -r docker rm; docker volume rm %[1]s", name))
	r.Fails("is suspect", "volume", "backup", name)
}

// wantMountedFiles compares the volume that the service has now.
func wantMountedFiles(r *adviceRig, name string) {
	wantProtected(r, name)
	volume := r.Succeed("m1", "docker service inspect --format '{{range .Spec.TaskTemplate.ContainerSpec.Mounts}}{{.Source}}{{end}}' "+name)
	r.WantFiles(r.VolumeDir("m1", strings.TrimSpace(volume)), r.files[name])
}

func pruneVolume(r *adviceRig, name string) {
	r.Succeed("m1", "docker service scale --detach "+name+"=0")
	r.WaitFor("the volume to be unused", func() bool { _, code := r.Shell("m1", "docker volume rm "+name); return code == 0 })
}

func interruptRestore(r *adviceRig, name string) {
	emptyVolume(r, name)
	args := []string{"volume", "restore", name, "--kit", r.kit}
	_, rest, _ := strings.Cut(r.Fails("needs a confirmation", args...), " --confirm ")
	token, _, _ := strings.Cut(rest, " ")
	r.KillAt("into place", e2e.TheCommand, append(args, "--confirm", token)...)
}

func damagePolicy(r *adviceRig, name string) {
	r.Succeed("m1", fmt.Sprintf("docker config rm %s && echo | docker config create --label policy=damaged %[1]s -", name))
}

// damageRepository changes each large pack, because some have only the data of removed services.
func damageRepository(r *adviceRig, _ string) {
	r.Succeed("m1", "for pack in $(find "+r.StoreDir()+"/volume-data -path '*/data/*' -size +200k); do printf damage | dd conv=notrunc bs=1 seek=100000 of=$pack; done")
}

func damageIndex(r *adviceRig, _ string) {
	r.Succeed("m1", "for file in "+r.StoreDir()+"/volume-data/*/*/*/index/*; do echo damage >$file; done")
}

func addUnreadableRecord(r *adviceRig, name string) {
	records, err := filepath.Glob(r.StoreDir() + "/volume-index/*/" + name + "/*/*")
	r.Check(err)
	if len(records) == 0 {
		r.Fatalf("service %s has no record", name)
	}
	dir, file := filepath.Split(records[0])
	r.Write(dir+"2001"+file[4:], "damaged")
}

func returnToLabels(r *adviceRig, _ string) { r.SetUp("m1", "--volumes", "labels") }

func wantProtected(r *adviceRig, name string) {
	if v := verdictOf(r.status, name); v.State != "protected" {
		r.Errorf("after the advice, %s", v)
	}
}

func wantRestored(r *adviceRig, name string) {
	wantProtected(r, name)
	r.WantFiles(r.VolumeDir("m1", name), r.files[name])
	r.WantReleased(name, "m1")
}

func wantSuspectRestored(r *adviceRig, name string) {
	if got := r.Succeed("m1", "ls "+r.VolumeDir("m1", name)); got != "rest\n" {
		r.Errorf("the volume has %q, want the file of the suspect backup", got)
	}
	r.Must("volume", "backup", name, "--accept")
}

func wantPaused(r *adviceRig, name string) {
	wantProtected(r, name)
	r.Must("volume", "backup", name)
	if got := backups(r.VolumeRig, name)[0].Method; got != workload.Pause {
		r.Errorf("the backup of %s has the method %s, want that of its setting", name, got)
	}
}

func wantBackupsWithoutPolicy(r *adviceRig, _ string) {
	names := []string{bystander, "tuned", "_archive"}
	newest := func() (all []string) {
		for _, name := range names {
			all = append(all, backups(r.VolumeRig, name)[0].Started.String())
		}
		return all
	}
	before := newest()
	r.Must("volume", "backup")
	for i, started := range newest() {
		if started == before[i] {
			r.Errorf("the backups of %s have ended with the policy", names[i])
		}
	}
	if got := backups(r.VolumeRig, "tuned")[0].Method; got != workload.Pause {
		r.Errorf("without the policy, the backup has the method %s", got)
	}

	// The policy external would end the backups that continue.
	createFilled(r, "latecomer")
	defer r.Succeed("m1", "docker service rm latecomer")
	r.readStatus()
	r.logStatus()
	offered := printedCommands(r.finding(quorum.CodeUnprotected, "latecomer").Text)
	if !slices.Equal(offered, []string{setUpForAll}) {
		r.Errorf("without the policy, status offers %q for a new service", offered)
	}
}
