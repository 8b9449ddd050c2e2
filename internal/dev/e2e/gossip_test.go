package e2e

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
	"github.com/swarmdr/swarmdr/internal/dev/test/labtest"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
	"github.com/swarmdr/swarmdr/internal/docker/sandbox"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
)

// onInstalledAndLatest runs a test on Docker 20.10 and 29.
func onInstalledAndLatest(t *testing.T, autolock bool, test func(t *testing.T, c swarmCase)) {
	tier.Need(t, tier.E2E)
	onEach(t, []swarmCase{{engine: installedFirst(t)[0], autolock: autolock}, {engine: labtest.Engine(t, "29"), autolock: autolock}}, test)
}

// deployAcross starts a server on w1, and a client on each node.
func (f *fixture) deployAcross(more ...string) *application {
	return f.deployApplication("m1", "w1", append(more, "server", "client")...)
}

// wantCalls checks that the clients on the manager and on w1 both reach the server by its name, on
// whichever of them it runs.
func (a *application) wantCalls(manager string) {
	a.Helper()
	for _, node := range []string{manager, "w1"} {
		a.waitFor("the client on "+node+" to reach the server", func() bool { return a.callServer(node) != "" })
	}
}

func (f *fixture) outsideGossip(manager string) (names []string, findings string) {
	var q health.Quorum
	out, _, _ := f.try(manager, "quorum", "-o", "json")
	f.decode(out, &q)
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

func (f *fixture) wantNoneOutside(manager string) {
	f.Helper()
	if names, findings := f.outsideGossip(manager); len(names) > 0 || findings != "" {
		f.Errorf("%v are outside the gossip of %s. %s", names, manager, findings)
	}
}

// TestGossipAfterLostQuorum has a survivor that became a manager after w1 had started, so that w1 never dials it.
func TestGossipAfterLostQuorum(t *testing.T) {
	onInstalledAndLatest(t, true, func(t *testing.T, c swarmCase) {
		f := newFixture(t, c.lab(1, 2))
		app := f.deployAcross()
		f.succeed("m1", "docker node promote w2")
		f.wantVoters("m1", 2, quorum.CodeEven, quorum.CodeNoMargin)
		f.waitFor("w2 to have the log", func() bool {
			out, _ := f.shell("w2", "docker service ls")
			_, _, code := f.try("w2", "log", "verify", "--unlock-key-file", f.lab.UnlockKeyFile())
			return code == 0 && strings.Contains(out, "client")
		})
		f.succeed("m1", "docker node update --label-add replicated=yes w2") // it needs both managers
		f.kill("m1")
		time.Sleep(30 * time.Second) // until the others have declared m1 dead
		flags := []string{"--fenced", "m1", "--unlock-key-file", f.lab.UnlockKeyFile()}
		f.on("w2", recoverRun(f.plan("w2", flags).Token, flags)...)
		f.wantNoneOutside("w2")
		app.wantCalls("w2")
	})
}

// TestGossipAfterQuickRecovery introduces the managers to a worker that still takes their predecessors at
// the same addresses for alive.
func TestGossipAfterQuickRecovery(t *testing.T) {
	onInstalledAndLatest(t, false, func(t *testing.T, c swarmCase) {
		f := newFixture(t, c.lab(3, 1))
		app := f.deployAcross()
		f.backup("m1", "--mode", "hot")
		f.loseManagers()
		f.start(f.managers()...)
		flags := slices.Concat(f.snapshotFlags(), f.managerFlags(f.others("m1")), []string{"--any-signer"})
		f.on("m1", recoverRun(f.plan("m1", flags).Token, flags)...)
		for _, name := range f.managers() {
			f.waitFor(name+" to have all peers", func() bool { names, _ := f.outsideGossip(name); return len(names) == 0 })
			app.wantCalls(name)
		}
	})
}

// TestGossipAfterMove closes the worker's gossip port during the recovery, so that only `recover worker`
// can merge the gossip.
func TestGossipAfterMove(t *testing.T) {
	onInstalledAndLatest(t, false, func(t *testing.T, c swarmCase) {
		f := newFixture(t, c.lab(1, 2))
		f.leave("w2")
		f.removeDown("m1", 1)
		app := f.deployAcross()
		f.backup("m1", "--mode", "hot")
		f.kill("m1")
		firewall := []string{"INPUT", "-p", "tcp", "--dport", "7946", "-j", "REJECT"}
		f.filter("w1", append([]string{"-A"}, firewall...)...)
		addr := f.node("w2").Address.String()
		flags := append(f.snapshotFlags(), "--any-signer", "--fenced", "m1", "--advertise-addr", addr)
		run := recoverRun(f.plan("w2", flags).Token, flags)
		f.wantProblems("w2", run, "recover worker --managers")
		f.filter("w1", append([]string{"-D"}, firewall...)...)
		if _, stderr, code := f.try("w1", "recover", "worker", "--managers", addr); code != 0 || !strings.Contains(stderr, "redirecting the worker's gossip") {
			t.Fatalf("exit %d:\n%s", code, stderr)
		}
		if rules := f.succeed("w1", "iptables -t nat -S"); strings.Contains(rules, "SWARMDR") {
			t.Errorf("rules are left:\n%s", rules)
		}
		f.wantNoneOutside("w2")
		app.wantCalls("w2")
		f.on("w2", run...)
	})
}

// TestGossipAfterOldSnapshot runs a copy of dockerd in which the 12 hours between two rotations of the keys
// are 10 seconds.
func TestGossipAfterOldSnapshot(t *testing.T) {
	onInstalledAndLatest(t, false, func(t *testing.T, c swarmCase) {
		program, err := os.ReadFile(c.engine)
		interval := func(d time.Duration) []byte { return binary.LittleEndian.AppendUint64(nil, uint64(d)) }
		if err != nil || !bytes.Contains(program, interval(12*time.Hour)) {
			t.Fatalf("dockerd has no interval of 12 hours: %v", err)
		}
		dockerd := replaceDockerd(t, c.engine, bytes.ReplaceAll(program, interval(12*time.Hour), interval(10*time.Second)))
		f := newFixture(t, lab.Options{Managers: 1, Workers: 1, Dockerd: dockerd})
		f.check(os.Remove(dockerd)) // later starts keep their keys
		f.check(os.Symlink(c.engine, dockerd))
		app := f.deployAcross("db")
		f.backup("m1", "--mode", "hot")
		time.Sleep(35 * time.Second)
		f.loseManagers()
		f.start("m1")
		flags := append(f.snapshotFlags(), "--any-signer")
		run := recoverRun(f.plan("m1", flags).Token, flags)
		f.wantProblems("m1", run, "It has other gossip keys", "--restart", "service db")
		f.waitFor("the finding", func() bool {
			_, findings := f.outsideGossip("m1")
			return strings.Contains(findings, "w1 is ready but outside")
		})
		f.on("w1", "recover", "worker", "--restart", "--managers", f.node("m1").Address.String())
		f.waitFor("db to run again", func() bool { _, _, code := f.try("m1", run...); return code == 0 })
		f.wantNoneOutside("m1")
		app.wantCalls("m1")
		app.wantData("m1")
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
	onInstalledAndLatest(t, false, func(t *testing.T, c swarmCase) {
		f := newFixture(t, c.lab(1, 2))
		app := f.deployAcross()
		f.succeed("m1", "docker node update --availability drain w2")
		f.stop("w2")
		f.start("w2")
		for _, change := range []string{
			"docker node update --availability drain m1", "docker node update --availability active m1 && echo y | docker network rm ingress",
			"docker node update --availability drain m1", "docker node update --availability active m1",
		} {
			f.succeed("m1", change)
			time.Sleep(10 * time.Second)
			f.wantNoneOutside("m1")
		}
		app.wantCalls("m1")
		f.filter("w1", "-A", "INPUT", "-p", "udp", "--dport", "7946", "-j", "DROP")
		f.filter("w1", "-A", "OUTPUT", "-p", "udp", "--dport", "7946", "-j", "DROP")
		f.filter("w1", "-A", "OUTPUT", "-p", "tcp", "--dport", "7946", "-j", "REJECT")
		f.filter("w1", "-A", "INPUT", "-p", "tcp", "--dport", "7946", "-j", "REJECT")
		f.waitFor("a real split to be seen", func() bool { names, _ := f.outsideGossip("m1"); return slices.Equal(names, []string{"w1"}) })
	})
}

// TestUnlockKeepsOverlayNetworks gives dockerd one processor, with which a plain unlock on tmpfs loses its
// overlay networks each time.
func TestUnlockKeepsOverlayNetworks(t *testing.T) {
	onInstalledAndLatest(t, true, func(t *testing.T, c swarmCase) {
		dockerd := replaceDockerd(t, c.engine, []byte("#!/bin/sh\nGOMAXPROCS=1 exec "+c.engine+` "$@"`+"\n"))
		f := newFixture(t, lab.Options{Managers: 1, Autolock: true, Dockerd: dockerd})
		wrongKey := filepath.Join(f.dir, "wrong.key")
		f.write(wrongKey, "SWMKEY-1-"+strings.Repeat("A", 43)+"\n")
		for i := range 4 {
			f.stop("m1")
			if i%2 == 0 { // as in a recovered directory
				f.check(os.Remove(filepath.Join(f.node("m1").SwarmDir(), "state.json")))
			}
			f.start("m1")
			if i >= 2 {
				f.wantExit(4, "", "m1", "key", "unlock", "--unlock-key-file", wrongKey)
			}
			f.on("m1", "key", "unlock")
			f.waitFor("overlay networks", func() bool {
				peers, _ := f.shell("m1", "docker network inspect ingress --format '{{len .Peers}}'")
				return strings.TrimSpace(peers) == "1"
			})
		}
	})
}

// TestJoinAfterFailedCertificateCopy has a proxy cut each archive of certificates after its first entry,
// which is where `docker cp` fails on some kernels.
func TestJoinAfterFailedCertificateCopy(t *testing.T) {
	tier.Need(t, tier.E2E)
	f := newFixture(t, lab.Options{Managers: 3})
	f.awaitLogs()
	f.kill("m2", "m3")
	socket := filepath.Join(f.dir, "cutting.sock")
	listener, err := net.Listen("unix", socket)
	f.check(err)
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: "docker"})
	proxy.Transport = &http.Transport{DisableKeepAlives: true, DialContext: func(context.Context, string, string) (net.Conn, error) {
		return net.Dial("unix", strings.TrimPrefix(f.node("m2").DockerHost(), "unix://"))
	}}
	server := &http.Server{ReadHeaderTimeout: time.Minute, Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPut && strings.HasSuffix(r.URL.Path, "/archive") {
			r.Body, r.ContentLength = io.NopCloser(io.MultiReader(io.LimitReader(r.Body, 512), strings.NewReader(strings.Repeat("x", 1024)))), -1
		}
		proxy.ServeHTTP(w, r)
	})}
	go func() { _ = server.Serve(listener) }()
	defer server.Close()
	f.lose([]string{"m2", "m3"})
	f.start("m2", "m3")
	flags := append(f.managerFlags([]string{"m3"}), "--manager", "m2=unix://"+socket, "--fenced", "m2,m3")
	if _, stderr, code := f.try("m1", recoverRun(f.plan("m1", flags).Token, flags)...); code != 0 || !strings.Contains(stderr, "m2 joins as a new node") {
		t.Fatalf("exit %d:\n%s", code, stderr)
	}
	f.wantManagers("m1")
}
