package data_test

import (
	"net/http"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/nodetest"
	"github.com/swarmdr/swarmdr/internal/dev/test/s3test"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// unattendedRig is a swarm with a kit, whose operator types what the screens print.
type unattendedRig struct {
	*e2e.VolumeRig
	// placeholders has pairs of a part of a printed command and its replacement.
	placeholders []string
}

func newUnattendedRig(t *testing.T, o lab.Options) *unattendedRig {
	tier.Need(t, tier.E2E)
	r := &unattendedRig{VolumeRig: newFastRig(t, o)}
	r.placeholders = []string{"--kit FILE", "--kit kit.txt", "swarmdr setup", "swarmdr setup --no-agent"} // a lab has no systemd
	r.BeforeSetup()
	r.ImportShellImage()
	return r
}

func (r *unattendedRig) subtest(name string, test func(*unattendedRig)) {
	r.Run(name, func(t *testing.T) { test(&unattendedRig{&e2e.VolumeRig{Fixture: r.With(t)}, r.placeholders}) })
}

// screen runs a command, and returns all its output on one line.
func (r *unattendedRig) screen(node, line string, wantExit int) string {
	r.Helper()
	out, code := r.Shell(node, strings.NewReplacer(r.placeholders...).Replace(line)+" 2>&1")
	r.WantNoPassword(out)
	if code != wantExit {
		r.Fatalf("%s on %s: exit %d, want %d", line, node, code, wantExit)
	}
	return strings.Join(strings.Fields(out), " ")
}

// follow runs the command of a screen that has this signature, and returns its screen.
func (r *unattendedRig) follow(node, screen, signature string) string {
	r.Helper()
	return r.screen(node, printedCommand(r.VolumeRig, screen, signature), 0)
}

func (r *unattendedRig) wantText(screen string, texts ...string) {
	r.Helper()
	for _, text := range texts {
		if !strings.Contains(screen, text) {
			r.Errorf("no %q in: %s", text, screen)
		}
	}
}

func (r *unattendedRig) awaitOK(node string) {
	r.Helper()
	r.Shell(node, "swarmdr status") // for the log
	r.AwaitStatusOf(node, "no problem", e2e.Status.IsGreen)
}

// mountDisk makes a file system for a store. status warns of a store on the disk of the only manager.
func (r *unattendedRig) mountDisk(dir string) {
	r.Check(os.MkdirAll(dir, 0o700))
	r.Check(unix.Mount("tmpfs", dir, "tmpfs", 0, "size=600m"))
	r.Cleanup(func() { r.Check(unix.Unmount(dir, unix.MNT_DETACH)) })
}

// serve makes a server reachable at e2e.GateAddr on each host.
func (r *unattendedRig) serve(server *s3test.Server) *http.Server {
	to, err := url.Parse(server.Endpoint)
	r.Check(err)
	front := &http.Server{Handler: httputil.NewSingleHostReverseProxy(to)}
	r.Cleanup(func() { front.Close() })
	for _, n := range r.Lab.Nodes() {
		l, err := e2e.ListenIn(n.NetNS(), e2e.GateAddr)
		r.Check(err)
		go front.Serve(l)
	}
	return front
}

func (r *unattendedRig) bucketFlags(server *s3test.Server) string {
	return "--store http://" + e2e.GateAddr + "/" + server.Bucket(r) + "/swarm --credentials-file " + server.CredentialsFile
}

// replaceKeys serves the same buckets with other keys.
func (r *unattendedRig) replaceKeys(old *s3test.Server, front *http.Server) {
	renewed := s3test.VersityGWIn(r, old.Dir)
	r.Check(front.Close())
	r.serve(renewed)
	r.placeholders = append(r.placeholders, "--credentials-file FILE", "--credentials-file "+renewed.CredentialsFile, "NEWFILE", "new-kit.txt")
}

const setUpWithKeys = "swarmdr setup --credentials-file"

// TestAdviceAfterNewKeys revokes the keys of a bucket. Each manager gets the new ones by the command of another screen.
func TestAdviceAfterNewKeys(t *testing.T) {
	r := newUnattendedRig(t, lab.Options{Managers: 3})
	old := s3test.VersityGW(t)
	front := r.serve(old)
	agents := r.Agents()
	r.screen("m1", "swarmdr setup --new-kit kit.txt "+r.bucketFlags(old), 0)
	agents.StartAgent("m1")
	for _, name := range r.Others("m1") {
		r.screen(name, "swarmdr setup", 0)
		agents.StartAgent(name)
	}
	r.awaitOK("m1")

	r.replaceKeys(old, front)
	restartAgent := func(node string) { // as setup and `kit create` do with systemd
		agents.EndAgent(node, unix.SIGTERM)
		agents.StartAgent(node)
	}
	setUp := func(node, screen string) string {
		defer restartAgent(node)
		return r.follow(node, screen, setUpWithKeys)
	}

	restartAgent("m3") // it uses the old keys at once, and not only at its next backup

	status := r.screen("m1", "swarmdr status", 1)
	r.wantText(status, "the server rejects the keys")
	if first := printedCommands(status)[0]; signatureOf(first) != setUpWithKeys {
		t.Errorf("status first advises %q", first)
	}
	first := setUp("m1", status)
	r.wantText(first, "`"+setUpWithKeys+" FILE` on the others")
	created := r.follow("m1", first, "swarmdr kit --kit --out")
	restartAgent("m1")
	r.AwaitStatusOf("m1", "the remedy for m3", func(s e2e.Status) bool { return s.Reports("On m3, save the bucket's current keys") })
	for name, screen := range map[string]string{"m2": created, "m3": r.screen("m3", "swarmdr setup", 6)} {
		if strings.Contains(setUp(name, screen), "kit create") {
			t.Errorf("the setup of %s asks for a new kit again", name)
		}
	}

	for _, name := range r.Managers() {
		r.On(name, "backup", "--mode", "hot")
		r.awaitOK(name)
	}
	r.Must("kit", "check", "--kit", r.Dir+"/new-kit.txt")
}

// TestAdviceAfterNewKeysWithoutAgents has managers that can learn of the new kit only from its file.
func TestAdviceAfterNewKeysWithoutAgents(t *testing.T) {
	const setUpWithKit = setUpWithKeys + " --kit"
	r := newUnattendedRig(t, lab.Options{Managers: 3})
	old := s3test.VersityGW(t)
	front := r.serve(old)
	r.screen("m1", "swarmdr setup --new-kit kit.txt "+r.bucketFlags(old), 0)
	for _, name := range r.Others("m1") {
		r.screen(name, "swarmdr setup --kit FILE", 0)
	}
	r.replaceKeys(old, front)

	first := r.follow("m1", r.screen("m1", "swarmdr status", 1), setUpWithKeys)
	created := r.follow("m1", first, "swarmdr kit --kit --out")
	// m3 follows its own status first, so the newest settings in the store describe the old kit.
	third := r.follow("m3", r.screen("m3", "swarmdr status", 1), setUpWithKeys)
	for name, screen := range map[string]string{"m2": created, "m3": third} {
		if strings.Contains(r.follow(name, screen, setUpWithKit), "kit create") {
			t.Fatalf("the setup of %s asks for a new kit again", name)
		}
	}

	r.Agents().StartAgent(r.Managers()...) // a lab has no cron, and status requires one of the two
	for _, name := range r.Managers() {
		r.awaitOK(name)
	}
}

// TestAdviceForAFullStore lets one of two services outgrow a store.
func TestAdviceForAFullStore(t *testing.T) {
	tier.Need(t, tier.E2E)
	for name, storeFlags := range map[string]func(r *unattendedRig, disk string) string{
		"directory":          func(_ *unattendedRig, disk string) string { return "--store file://" + disk },
		"beside another one": func(r *unattendedRig, disk string) string { return "--store " + r.Store() + " --store file://" + disk },
		"bucket with the oldest restic": func(r *unattendedRig, disk string) string {
			r.Succeed("m1", "ln -sf /usr/bin/restic restic")
			return bucketOn(r, disk)
		},
		"bucket with a current restic": func(r *unattendedRig, disk string) string {
			r.Succeed("m1", "ln -sf "+nodetest.CurrentRestic(r)+" restic")
			return bucketOn(r, disk)
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := newUnattendedRig(t, lab.Options{Managers: 1})
			disk := r.StoreDir() + "-small"
			r.mountDisk(disk)
			for _, service := range []string{"uploads", "wiki"} {
				r.CreateService(service, e2e.ShellImage)
				r.Fill(r.VolumeDir("m1", service))
			}
			r.screen("m1", "swarmdr setup --single-manager --volumes all --new-kit kit.txt "+storeFlags(r, disk), 0)
			r.Must("volume", "backup")
			r.Check(unix.Mount("tmpfs", disk, "tmpfs", unix.MS_REMOUNT, "size=80m"))
			testFullStore(r, disk)
		})
	}
}

func bucketOn(r *unattendedRig, disk string) (flags string) {
	server := s3test.VersityGWIn(r, disk)
	r.serve(server)
	return r.bucketFlags(server)
}

func testFullStore(r *unattendedRig, disk string) {
	const cause, growth = "is full", "the data of service uploads on m1 has grown"
	before := usedBytes(r, disk)
	export := filepath.Join(r.VolumeDir("m1", "uploads"), "export")
	r.Succeed("m1", "head -c 120M /dev/urandom >"+export)
	out, code := r.Shell("m1", "timeout 3m swarmdr volume backup 2>&1") // a current restic retries for 15 minutes
	r.WantNoPassword(out)
	r.wantText(out, cause, growth)
	// Both services are backed up at the same time, so the store may be full before it has the record of wiki.
	wantExit := 1
	if strings.Contains(out, ": put volume-index/") {
		wantExit = 6
	}
	if code != wantExit {
		r.Fatalf("the backup exits with %d, want %d", code, wantExit)
	}
	r.screen("m1", "swarmdr status", 1)
	findings := r.ReadStatus("m1").Findings()
	r.wantText(findings, cause, growth, "delete or exclude the files")

	r.Check(os.Remove(export))
	if len(r.LoadConfig(r.Node("m1").ConfigFile()).Stores) == 1 {
		r.follow("m1", findings, backUp)
	} else { // the other store has the export, so the data has shrunk
		r.follow("m1", r.screen("m1", printedCommand(r.VolumeRig, findings, backUp), 1), accept)
	}
	if strings.Contains(out, "back up service wiki on m1: the store is full") {
		r.follow("m1", r.ReadStatus("m1").Findings(), backUp)
	}
	if after := usedBytes(r, disk); after > before+2<<20 {
		r.Errorf("the store used %d bytes before the failed upload, and now uses %d", before, after)
	}
	r.Agents().StartAgent("m1")
	r.awaitOK("m1")
	r.Must("volume", "backup", "--read-data")
}

func usedBytes(r *unattendedRig, disk string) int64 {
	var s unix.Statfs_t
	r.Check(unix.Statfs(disk, &s))
	return int64(s.Blocks-s.Bfree) * s.Bsize
}
