package recovery_test

import (
	"bytes"
	"context"
	"encoding/binary"
	"io"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/labtest"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
	"github.com/swarmdr/swarmdr/internal/docker/sandbox"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
)

// onInstalledAndLatest runs a test on Docker 20.10 and 29.
func onInstalledAndLatest(t *testing.T, autolock bool, test func(t *testing.T, c e2e.SwarmCase)) {
	tier.Need(t, tier.E2E)
	e2e.OnEach(t, []e2e.SwarmCase{{Engine: e2e.InstalledFirst(t)[0], Autolock: autolock}, {Engine: labtest.Engine(t, "29"), Autolock: autolock}}, test)
}

// deployAcross starts a server on w1, and a client on each node.
func deployAcross(f *e2e.Fixture, more ...string) *e2e.Application {
	return f.DeployApplication("m1", "w1", append(more, "server", "client")...)
}

// wantCalls checks that the clients on the manager and on w1 both reach the server by its name, on
// whichever of them it runs.
func wantCalls(a *e2e.Application, manager string) {
	a.Helper()
	for _, node := range []string{manager, "w1"} {
		a.WaitFor("the client on "+node+" to reach the server", func() bool { return a.CallServer(node) != "" })
	}
}

func outsideGossip(f *e2e.Fixture, manager string) (names []string, findings string) {
	var q health.Quorum
	out, _, _ := f.Try(manager, "quorum", "-o", "json")
	f.Decode(out, &q)
	for _, n := range q.Outside {
		names = append(names, n.Hostname)
	}
	for _, found := range q.Findings {
		if found.Code == quorum.CodeGossip {
			findings += found.Text
		}
	}
	return names, findings
}

func wantNoneOutside(f *e2e.Fixture, manager string) {
	f.Helper()
	if names, findings := outsideGossip(f, manager); len(names) > 0 || findings != "" {
		f.Errorf("%v are outside the gossip of %s. %s", names, manager, findings)
	}
}

// TestGossipAfterLostQuorum has a survivor that became a manager after w1 had started, so that w1 never dials it.
func TestGossipAfterLostQuorum(t *testing.T) {
	onInstalledAndLatest(t, true, func(t *testing.T, c e2e.SwarmCase) {
		f := e2e.NewFixture(t, c.Lab(1, 2))
		app := deployAcross(f)
		f.Succeed("m1", "docker node promote w2")
		f.WantVoters("m1", 2, quorum.CodeEven, quorum.CodeNoMargin)
		f.WaitFor("w2 to have the log", func() bool {
			out, _ := f.Shell("w2", "docker service ls")
			_, _, code := f.Try("w2", "log", "verify", "--unlock-key-file", f.Lab.UnlockKeyFile())
			return code == 0 && strings.Contains(out, "client")
		})
		f.Succeed("m1", "docker node update --label-add replicated=yes w2") // it needs both managers
		f.Kill("m1")
		time.Sleep(30 * time.Second) // until the others have declared m1 dead
		flags := []string{"--fenced", "m1", "--unlock-key-file", f.Lab.UnlockKeyFile()}
		f.On("w2", e2e.RecoverRun(f.Plan("w2", flags).Token, flags)...)
		wantNoneOutside(f, "w2")
		wantCalls(app, "w2")
	})
}

// TestGossipAfterQuickRecovery introduces the managers to a worker that still takes their predecessors at
// the same addresses for alive.
func TestGossipAfterQuickRecovery(t *testing.T) {
	onInstalledAndLatest(t, false, func(t *testing.T, c e2e.SwarmCase) {
		f := e2e.NewFixture(t, c.Lab(3, 1))
		app := deployAcross(f)
		f.Backup("m1", "--mode", "hot")
		f.LoseManagers()
		f.Start(f.Managers()...)
		flags := slices.Concat(f.SnapshotFlags(), f.ManagerFlags(f.Others("m1")), []string{"--any-signer"})
		f.On("m1", e2e.RecoverRun(f.Plan("m1", flags).Token, flags)...)
		for _, name := range f.Managers() {
			f.WaitFor(name+" to have all peers", func() bool { names, _ := outsideGossip(f, name); return len(names) == 0 })
			wantCalls(app, name)
		}
	})
}

// TestGossipAfterMove closes the worker's gossip port during the recovery, so that only `recover worker`
// can merge the gossip.
func TestGossipAfterMove(t *testing.T) {
	onInstalledAndLatest(t, false, func(t *testing.T, c e2e.SwarmCase) {
		f := e2e.NewFixture(t, c.Lab(1, 2))
		f.Leave("w2")
		f.RemoveDown("m1", 1)
		app := deployAcross(f)
		f.Backup("m1", "--mode", "hot")
		f.Kill("m1")
		firewall := []string{"INPUT", "-p", "tcp", "--dport", "7946", "-j", "REJECT"}
		f.Filter("w1", append([]string{"-A"}, firewall...)...)
		addr := f.Node("w2").Address.String()
		flags := append(f.SnapshotFlags(), "--any-signer", "--fenced", "m1", "--advertise-addr", addr)
		run := e2e.RecoverRun(f.Plan("w2", flags).Token, flags)
		f.WantProblems("w2", run, "recover worker --managers")
		f.Filter("w1", append([]string{"-D"}, firewall...)...)
		if _, stderr, code := f.Try("w1", "recover", "worker", "--managers", addr); code != 0 || !strings.Contains(stderr, "redirecting the worker's gossip") {
			t.Fatalf("exit %d:\n%s", code, stderr)
		}
		if rules := f.Succeed("w1", "iptables -t nat -S"); strings.Contains(rules, "SWARMDR") {
			t.Errorf("rules are left:\n%s", rules)
		}
		wantNoneOutside(f, "w2")
		wantCalls(app, "w2")
		f.On("w2", run...)
	})
}

// TestGossipAfterOldSnapshot runs a copy of dockerd in which the 12 hours between two rotations of the keys
// are 10 seconds.
func TestGossipAfterOldSnapshot(t *testing.T) {
	onInstalledAndLatest(t, false, func(t *testing.T, c e2e.SwarmCase) {
		program, err := os.ReadFile(c.Engine)
		interval := func(d time.Duration) []byte { return binary.LittleEndian.AppendUint64(nil, uint64(d)) }
		if err != nil || !bytes.Contains(program, interval(12*time.Hour)) {
			t.Fatalf("dockerd has no interval of 12 hours: %v", err)
		}
		dockerd := replaceDockerd(t, c.Engine, bytes.ReplaceAll(program, interval(12*time.Hour), interval(10*time.Second)))
		f := e2e.NewFixture(t, lab.Options{Managers: 1, Workers: 1, Dockerd: dockerd})
		f.Check(os.Remove(dockerd)) // later starts keep their keys
		f.Check(os.Symlink(c.Engine, dockerd))
		app := deployAcross(f, "db")
		f.Backup("m1", "--mode", "hot")
		time.Sleep(35 * time.Second)
		f.LoseManagers()
		f.Start("m1")
		flags := append(f.SnapshotFlags(), "--any-signer")
		run := e2e.RecoverRun(f.Plan("m1", flags).Token, flags)
		f.WantProblems("m1", run, "It has other gossip keys", "--restart", "service db")
		f.WaitFor("the finding", func() bool {
			_, findings := outsideGossip(f, "m1")
			return strings.Contains(findings, "w1 is ready but outside")
		})
		f.On("w1", "recover", "worker", "--restart", "--managers", f.Node("m1").Address.String())
		f.WaitFor("db to run again", func() bool { _, _, code := f.Try("m1", run...); return code == 0 })
		wantNoneOutside(f, "m1")
		wantCalls(app, "m1")
		app.WantData("m1")
	})
}

// replaceDockerd returns a dockerd with these contents, beside the other programs of a real one.
func replaceDockerd(t *testing.T, original string, contents []byte) string {
	dir := t.TempDir()
	for _, name := range []string{"containerd", "containerd-shim-runc-v2", "runc", "docker-proxy"} {
		if path, err := sandbox.LookPath(sandbox.Path(original), name); err == nil {
			_ = os.Symlink(path, filepath.Join(dir, name))
		}
	}
	// Another test could fork while this process has the file open for writing, which makes it busy.
	install := exec.Command("install", "/dev/stdin", filepath.Join(dir, "dockerd"))
	install.Stdin = bytes.NewReader(contents)
	if out, err := install.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return filepath.Join(dir, "dockerd")
}

// TestGossipWithoutFalseAlarm drains nodes and removes the ingress network.
func TestGossipWithoutFalseAlarm(t *testing.T) {
	onInstalledAndLatest(t, false, func(t *testing.T, c e2e.SwarmCase) {
		f := e2e.NewFixture(t, c.Lab(1, 2))
		app := deployAcross(f)
		f.Succeed("m1", "docker node update --availability drain w2")
		f.Stop("w2")
		f.Start("w2")
		for _, change := range []string{
			"docker node update --availability drain m1", "docker node update --availability active m1 && echo y | docker network rm ingress",
			"docker node update --availability drain m1", "docker node update --availability active m1",
		} {
			f.Succeed("m1", change)
			time.Sleep(10 * time.Second)
			wantNoneOutside(f, "m1")
		}
		wantCalls(app, "m1")
		f.Filter("w1", "-A", "INPUT", "-p", "udp", "--dport", "7946", "-j", "DROP")
		f.Filter("w1", "-A", "OUTPUT", "-p", "udp", "--dport", "7946", "-j", "DROP")
		f.Filter("w1", "-A", "OUTPUT", "-p", "tcp", "--dport", "7946", "-j", "REJECT")
		f.Filter("w1", "-A", "INPUT", "-p", "tcp", "--dport", "7946", "-j", "REJECT")
		f.WaitFor("a real split to be seen", func() bool { names, _ := outsideGossip(f, "m1"); return slices.Equal(names, []string{"w1"}) })
	})
}

// TestUnlockKeepsOverlayNetworks gives dockerd one processor, with which a plain unlock on tmpfs loses its
// overlay networks each time.
func TestUnlockKeepsOverlayNetworks(t *testing.T) {
	onInstalledAndLatest(t, true, func(t *testing.T, c e2e.SwarmCase) {
		dockerd := replaceDockerd(t, c.Engine, []byte("#!/bin/sh\nGOMAXPROCS=1 exec "+c.Engine+` "$@"`+"\n"))
		f := e2e.NewFixture(t, lab.Options{Managers: 1, Autolock: true, Dockerd: dockerd})
		wrongKey := filepath.Join(f.Dir, "wrong.key")
		f.Write(wrongKey, "SWMKEY-1-"+strings.Repeat("A", 43)+"\n")
		for i := range 4 {
			f.Stop("m1")
			if i%2 == 0 { // as in a recovered directory
				f.Check(os.Remove(filepath.Join(f.Node("m1").SwarmDir(), "state.json")))
			}
			f.Start("m1")
			if i >= 2 {
				f.WantExit(4, "", "m1", "key", "unlock", "--unlock-key-file", wrongKey)
			}
			f.On("m1", "key", "unlock")
			f.WaitFor("overlay networks", func() bool {
				peers, _ := f.Shell("m1", "docker network inspect ingress --format '{{len .Peers}}'")
				return strings.TrimSpace(peers) == "1"
			})
		}
	})
}

// TestJoinAfterFailedCertificateCopy has a proxy cut each archive of certificates after its first entry,
// which is where `docker cp` fails on some kernels.
func TestJoinAfterFailedCertificateCopy(t *testing.T) {
	tier.Need(t, tier.E2E)
	f := e2e.NewFixture(t, lab.Options{Managers: 3})
	f.AwaitLogs()
	f.Kill("m2", "m3")
	socket := filepath.Join(f.Dir, "cutting.sock")
	listener, err := net.Listen("unix", socket)
	f.Check(err)
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: "docker"})
	proxy.Transport = &http.Transport{DisableKeepAlives: true, DialContext: func(context.Context, string, string) (net.Conn, error) {
		return net.Dial("unix", strings.TrimPrefix(f.Node("m2").DockerHost(), "unix://"))
	}}
	server := &http.Server{ReadHeaderTimeout: time.Minute, Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPut && strings.HasSuffix(r.URL.Path, "/archive") {
			r.Body, r.ContentLength = io.NopCloser(io.MultiReader(io.LimitReader(r.Body, 512), strings.NewReader(strings.Repeat("x", 1024)))), -1
		}
		proxy.ServeHTTP(w, r)
	})}
	go func() { _ = server.Serve(listener) }()
	defer server.Close()
	f.Lose([]string{"m2", "m3"})
	f.Start("m2", "m3")
	flags := append(f.ManagerFlags([]string{"m3"}), "--manager", "m2=unix://"+socket, "--fenced", "m2,m3")
	if _, stderr, code := f.Try("m1", e2e.RecoverRun(f.Plan("m1", flags).Token, flags)...); code != 0 || !strings.Contains(stderr, "m2 joins as a new node") {
		t.Fatalf("exit %d:\n%s", code, stderr)
	}
	f.WantManagers("m1")
}
