package recovery_test

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
	"github.com/swarmdr/swarmdr/internal/docker/lab/task"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
)

// stockDockerd starts dockerd with iptables and its default storage driver.
const stockDockerd = `#!/bin/bash
arguments=("${@/--iptables=false/--iptables=true}")
exec /usr/sbin/dockerd "${arguments[@]/#vfs/overlay2}"
`

// TestGuest sends requests through the routing mesh, a virtual IP and an encrypted overlay network, which
// need IPVS. Emulation is slow, so two of its three hosts run at a time after the first loss.
func TestGuest(t *testing.T) {
	if os.Getenv(e2e.GuestVariable) == "" {
		t.Skip("`make guest` runs it")
	}
	f := e2e.NewLoneFixture(t, lab.Options{Managers: 1, Workers: 2, Dockerd: replaceDockerd(t, "/usr/sbin/dockerd", []byte(stockDockerd))})
	if info := f.Succeed("m1", "docker info --format '{{.ServerVersion}} {{.Driver}} cgroup{{.CgroupVersion}} {{.SecurityOptions}}'"); !regexp.MustCompile(`overlay2 cgroup2 .*apparmor`).MatchString(info) {
		t.Fatalf("the guest is not a stock host: %s", info)
	}
	f.Succeed("m1", "docker network create --driver overlay plain && docker network create --driver overlay --opt encrypted secure")
	deployOnMesh(f, "worker", "node.hostname==w1", 8081)
	deployOnMesh(f, "manager", "node.role==manager", 8082)
	wantRequests(f, "m1", f.Node("m1").Address.String())

	t.Log("the quorum is lost, and the survivor became a manager after w1 had started")
	f.Succeed("m1", "docker node promote w2")
	f.WantVoters("m1", 2, quorum.CodeEven, quorum.CodeNoMargin)
	f.WaitFor("w2 to have the log", func() bool { _, _, code := f.Try("w2", "log", "verify"); return code == 0 })
	f.Succeed("m1", "docker node update --label-add replicated=yes w2") // it needs both managers
	f.Kill("m1")
	time.Sleep(30 * time.Second) // until the others have declared m1 dead
	flags := []string{"--fenced", "m1"}
	f.On("w2", e2e.RecoverRun(f.Plan("w2", flags).Token, flags)...)
	wantRequests(f, "w2", f.Node("w2").Address.String())

	t.Log("the last manager is lost, and returns on a host with a new address")
	const addr = "10.99.0.31"
	f.Backup("w2", "--mode", "hot")
	f.Kill("w2")
	f.Lose([]string{"m1"})
	f.Move("m1", addr)
	f.Start("m1")
	flags = append(f.SnapshotFlags(), "--any-signer", "--fenced", "w2", "--advertise-addr", addr)
	run := e2e.RecoverRun(f.Plan("m1", flags).Token, flags)
	f.WantProblems("m1", run, "recover worker --managers")
	f.On("w1", "recover", "worker", "--managers", addr)
	f.WaitFor("the recovery to finish", func() bool { _, _, code := f.Try("m1", run...); return code == 0 })
	wantRequests(f, "m1", addr)
	if denials := f.Succeed("m1", `dmesg | grep 'apparmor="DENIED"' || true`); denials != "" {
		t.Errorf("AppArmor has denied:\n%s", denials)
	}
}

// deployOnMesh starts a server on the nodes that match. In each network, its name is SERVICE-NETWORK.
func deployOnMesh(f *e2e.Fixture, service, constraint string, port int) {
	f.Helper()
	f.Succeed("m1", fmt.Sprintf("docker service create --detach --no-resolve-image --name %[1]s --mode global --constraint %s --publish %d:80 "+
		"--network name=plain,alias=%[1]s-plain --network name=secure,alias=%[1]s-secure --hostname {{.Node.Hostname}} --env %[4]s=:80 %s",
		service, constraint, port, task.ListenVariable, lab.TaskImage))
}

// wantRequests checks that the only manager and w1 each get several answers in a row from the other's task.
func wantRequests(f *e2e.Fixture, manager, managerAddr string) {
	f.Helper()
	const requests = 3
	want := func(from, answer, command string) {
		f.WaitFor(answer+" to answer "+command, func() bool {
			out, _ := f.Shell(from, fmt.Sprintf("for i in $(seq %d); do %s || exit; done", requests, command))
			return out == strings.Repeat(answer, requests)
		})
	}
	want(manager, "w1", task.CallVariable+"="+managerAddr+":8081 swarmdr lab task")
	want("w1", manager, task.CallVariable+"="+f.Node("w1").Address.String()+":8082 swarmdr lab task")
	for _, network := range []string{"plain", "secure"} {
		const call = "docker exec --env " + task.CallVariable + "=%s-%s:80 %s /swarmdr lab task"
		want(manager, "w1", fmt.Sprintf(call, "worker", network, e2e.ContainerOf("manager")))
		want("w1", manager, fmt.Sprintf(call, "manager", network, e2e.ContainerOf("worker")))
	}
	// The keys are in the output too, so only the counters are printed.
	if counters := f.Succeed("w1", "ip -s xfrm state list dst "+managerAddr+" | grep -o '[1-9][0-9]*(packets)' || true"); counters == "" {
		f.Errorf("w1 has sent no encrypted packet to %s", manager)
	}
}
