package data_test

import (
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
	"github.com/swarmdr/swarmdr/internal/report/status"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
)

// These services stay through all rounds, each with a host directory. Only the second one has a label.
const (
	bystander         = "bystander"
	labelledBystander = "labelled-bystander"
)

// adviceRig is one server that is set up with a kit.
type adviceRig struct {
	*e2e.VolumeRig
	kit, hostDir string
	bareConfigs  map[string]string
	// files has what the volume of each service was filled with.
	files map[string]map[string]string
	// status is the result of the last readStatus.
	status *status.Summary
}

func newAdviceRig(t *testing.T) *adviceRig {
	v := e2e.NewVolumeRig(t, lab.Options{Managers: 1})
	r := &adviceRig{
		VolumeRig: v, kit: filepath.Join(v.Dir, "kit.txt"), hostDir: v.HostDir(), bareConfigs: v.BareConfigs(),
		files: map[string]map[string]string{}, status: &status.Summary{},
	}
	r.ImportShellImage()
	for name, flags := range map[string]string{bystander: "", labelledBystander: "--label swarmdr.backup=true"} {
		dir := filepath.Join(r.hostDir, name)
		r.Check(os.Mkdir(dir, 0o755))
		r.Write(dir+"/photo", rand.Text())
		r.create(name, fmt.Sprintf("%s --mount type=bind,src=%s,dst=/data %s", flags, dir, e2e.ShellImage))
		r.awaitTask(name)
	}
	r.SetUp("m1", "--store", r.Store(), "--new-kit", r.kit, "--bind-path", r.hostDir)
	return r
}

func (r *adviceRig) subtest(name string, test func(*adviceRig)) {
	r.Run(name, func(t *testing.T) {
		inner := *r
		inner.VolumeRig = &e2e.VolumeRig{Fixture: r.With(t), Configs: r.Configs}
		test(&inner)
	})
}

// create adds no label, and does not wait. flags end with the image.
func (r *adviceRig) create(name, flags string) {
	r.Succeed("m1", "docker service create --detach --no-resolve-image --name "+name+" "+flags)
}

// awaitTask also finds the task of a job, whose desired state is not "running".
func (r *adviceRig) awaitTask(name string) {
	r.WaitFor("a task of "+name, func() bool {
		return strings.HasPrefix(r.Succeed("m1", "docker service ps --format '{{.CurrentState}}' "+name), "Running")
	})
}

func (r *adviceRig) createWithVolume(name, flags string) {
	r.create(name, fmt.Sprintf("--mount src=%s,dst=/data %s %s", name, flags, e2e.ShellImage))
	r.awaitTask(name)
	r.files[name] = r.Fill(r.VolumeDir("m1", name))
}

func (r *adviceRig) playRound(rows []advice) {
	defer r.Shell("m1", "docker service ls --format '{{.Name}}' | grep -v bystander | xargs -r docker service rm; docker ps -q --filter label=outside | xargs -r docker rm -f")
	if slices.ContainsFunc(rows, func(a advice) bool { return a.prepare != nil }) {
		for _, a := range rows {
			if a.prepare != nil {
				a.prepare(r, a.name)
			}
		}
		r.Shell("m1", "swarmdr volume backup") // some situations make it fail
	}
	for _, a := range rows {
		if a.provoke != nil {
			a.provoke(r, a.name)
		}
	}
	r.Must("backup", "--mode", "hot")
	r.logStatus()
	for _, a := range rows {
		r.subtest(a.name, func(r *adviceRig) { r.follow(a) })
	}
	r.wantBystandersBackedUp()
}

// follow runs the commands of one row as they are printed.
func (r *adviceRig) follow(a advice) {
	var text string
	if a.trigger != "" {
		text, _ = r.Shell("m1", r.fillIn(a.trigger, a.name)+" 2>&1")
	}
	before := r.readStatus()
	found := r.finding(a.code, a.name)
	if a.trigger == "" {
		text = found.Text
	}
	for _, signature := range a.follow {
		r.runPrinted(printedCommand(r.VolumeRig, text, signature), a.name, a.exit)
	}

	after := r.readStatus()
	left := r.finding(a.code, a.name)
	isOnlyAdvice := left.Status == quorum.StatusOK && found.Status != quorum.StatusOK
	if left.Text != "" && !isOnlyAdvice {
		r.Errorf("the finding has not ended: %s", left.Text)
	}
	r.wantOthersUnharmed(a.name, before, after)
	switch {
	case a.check != nil:
		a.check(r, a.name)
	case a.trigger != "":
		r.Succeed("m1", r.fillIn(a.trigger, a.name))
	}
}

// printedCommand returns the first command with a signature that a text has in backquotes.
func printedCommand(v *e2e.VolumeRig, text, signature string) string {
	v.Helper()
	printed := printedCommands(text)
	i := slices.IndexFunc(printed, func(line string) bool { return signatureOf(line) == signature })
	if i < 0 {
		v.Fatalf("the text has no command %q:\n%s", signature, text)
	}
	return printed[i]
}

// fillIn replaces the placeholders of a printed command.
func (r *adviceRig) fillIn(line, service string) string {
	return strings.NewReplacer(" FILE", " "+r.kit, " SERVICE", " "+service, " NODE", " m1").Replace(line)
}

// runPrinted also runs the command that confirms it, if that is printed.
func (r *adviceRig) runPrinted(line, service string, wantExit int) {
	r.Helper()
	if strings.HasPrefix(line, "swarmdr setup") {
		line += " --no-agent" // the hosts of a lab have no systemd
	}
	out, code := r.Shell("m1", r.fillIn(line, service)+" 2>&1")
	if confirmation := regexp.MustCompile("to confirm, run `(.*?)`").FindStringSubmatch(out); confirmation != nil {
		line = confirmation[1]
		out, code = r.Shell("m1", line+" 2>&1")
	}
	r.WantNoPassword(out)
	if code != wantExit {
		r.Errorf("%s: exit %d, want %d", line, code, wantExit)
	}
}

func (r *adviceRig) readStatus() status.Summary {
	s := r.ReadStatus("m1").Summary
	*r.status = s
	return s
}

func (r *adviceRig) logStatus() { r.Shell("m1", "swarmdr status") }

// finding returns the one with a code whose text has a name, or the zero value.
func (r *adviceRig) finding(code, name string) quorum.Finding {
	hasName := regexp.MustCompile(`\s` + name + `[\s,]`).MatchString
	for _, f := range r.status.Problems {
		if f.Code == code && hasName(f.Text) {
			return f
		}
	}
	return quorum.Finding{}
}

func verdictOf(s *status.Summary, name string) health.Protection {
	for _, v := range s.Protection {
		if v.Service == name {
			return v
		}
	}
	return health.Protection{Service: name, Reason: "status does not know it"}
}

func (r *adviceRig) wantOthersUnharmed(name string, before, after status.Summary) {
	for _, old := range before.Protection {
		now := verdictOf(&after, old.Service)
		isWorse := (old.State == health.Protected && now.State != health.Protected) || (!old.IsAtRisk() && now.IsAtRisk())
		if old.Service != name && isWorse {
			r.Errorf("since the advice, %s", now)
		}
	}
	for _, old := range before.Data.Services {
		continues := slices.ContainsFunc(after.Data.Services, func(now health.DataBackup) bool {
			return now.Service == old.Service && now.Requested && len(now.Excluded) <= len(old.Excluded)
		})
		if old.Service != name && old.Requested && !continues {
			r.Errorf("the advice has ended backups of %s", old.Service)
		}
	}
}

func (r *adviceRig) wantBystandersBackedUp() {
	photo := rand.Text()
	names := []string{bystander, labelledBystander}
	for _, name := range names {
		r.Write(filepath.Join(r.hostDir, name, "photo"), photo)
	}
	r.Must("volume", "backup", bystander, labelledBystander)
	r.readStatus()
	for _, name := range names {
		wantProtected(r, name)
		target := r.TempDir()
		r.Must("volume", "restore", name, "--kit", r.kit, "--target", target)
		if got := r.Succeed("m1", "find "+target+" -name photo -exec cat {} +"); got != photo {
			r.Errorf("the backup of %s has %q, want %q", name, got, photo)
		}
	}
}
