package e2e

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/cluster/rpc"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// Schedules for Configure. EveryFive runs a hot backup and a store check every five seconds. OnDemand
// has a cold and a hot backup that are due only yearly, for use with RunSchedule.
const (
	EveryFive = "  - {name: hot, cron: '@every 5s', run: [backup, --mode, hot, --lock-wait, 30s]}\n" +
		"  - {name: check, cron: '@every 5s', once: true, run: [store, check]}\n"
	OnDemand = "  - {name: cold, cron: '@yearly', run: [backup, --lock-wait, 1m]}\n" +
		"  - {name: hot, cron: '@yearly', run: [backup, --mode, hot]}\n"
)

// With returns a copy of the agents for a subtest. The copy shares the running processes.
func (a *Agents) With(t *testing.T) Agents {
	b := *a
	b.Fixture = a.Fixture.With(t)
	return b
}

// Agents controls the agents of a lab's managers.
type Agents struct {
	*Fixture
	Running map[string]*RunningAgent
	Base    map[string]string // configurations as the lab wrote them
}

// RunningAgent is an agent's process, with its combined output and the result of waiting for it.
type RunningAgent struct {
	Cmd   *lab.Cmd
	Log   *LockedText
	Ended chan error
}

// Agents saves the managers' configurations and starts no agent. Running agents stop when the test ends.
func (f *Fixture) Agents() *Agents {
	a := &Agents{Fixture: f, Running: map[string]*RunningAgent{}, Base: map[string]string{}}
	for _, name := range f.Managers() {
		data, err := os.ReadFile(f.Node(name).ConfigFile())
		f.Check(err)
		a.Base[name] = string(data)
	}
	f.Cleanup(func() { a.EndAll() })
	return a
}

// Configure writes the configuration of every agent. The schedules are in YAML.
func (a *Agents) Configure(schedules string) {
	a.Helper()
	for name := range a.Base {
		a.ConfigureOne(name, schedules)
	}
}

// ConfigureOne is like Configure, but for one host.
func (a *Agents) ConfigureOne(name, schedules string) {
	a.Helper()
	text := fmt.Sprintf("%sstores: [%q]\nrecipients: [%q]\nschedules:\n%s", a.Base[name], a.Store(), a.Recipient, schedules)
	a.Write(a.Node(name).ConfigFile(), text)
}

// StartAgent starts the agents of these hosts and waits until each answers on its socket.
func (a *Agents) StartAgent(names ...string) {
	a.Helper()
	for _, name := range names {
		r := &RunningAgent{Log: &LockedText{}, Ended: make(chan error, 1)}
		r.Cmd = a.Node(name).Command(context.WithoutCancel(a.Context()), cmp.Or(a.Programs[name], Exe), "agent")
		r.Cmd.Stdout, r.Cmd.Stderr = r.Log, r.Log
		// The children outlive a kill, and would hold the pipes of its log open.
		r.Cmd.WaitDelay = time.Second
		a.Check(r.Cmd.Start())
		go func() { r.Ended <- r.Cmd.Wait() }()
		a.Running[name] = r
	}
	for _, name := range names {
		a.WaitFor("the agent of "+name+" answers", func() bool {
			_, err := a.TryReport(name)
			return err == nil
		})
	}
}

// EndAll stops all running agents with SIGTERM and checks their logs for secrets.
func (a *Agents) EndAll() {
	for name, r := range a.Running {
		_ = r.Cmd.Process.Signal(syscall.SIGTERM)
		select {
		case <-r.Ended:
		case <-time.After(WaitTimeout):
			a.Errorf("the agent of %s does not end", name)
			_ = r.Cmd.Process.Kill()
		}
		if a.Failed() {
			a.Logf("agent of %s:\n%s", name, r.Log)
		}
		a.WantNo(r.Log.String())
	}
}

// EndAgent stops an agent with a signal and returns its exit code, -1 for SIGKILL.
func (a *Agents) EndAgent(name string, by syscall.Signal) int {
	a.Helper()
	r := a.Running[name]
	delete(a.Running, name)
	a.Check(r.Cmd.Process.Signal(by))
	select {
	case <-r.Ended:
	case <-time.After(WaitTimeout):
		a.Fatalf("the agent of %s does not end by %v\n%s", name, by, r.Log)
	}
	a.WantNo(r.Log.String())
	return r.Cmd.ProcessState.ExitCode()
}

// LogOf returns the output so far of a running agent.
func (a *Agents) LogOf(name string) string { return a.Running[name].Log.String() }

// WantLog waits until a running agent's log contains the text.
func (a *Agents) WantLog(name, words string) {
	a.Helper()
	a.WaitFor("the agent of "+name+" logs "+words, func() bool { return strings.Contains(a.LogOf(name), words) })
}

func (a *Agents) socketPath(name string) string {
	return filepath.Join(a.Node(name).Dir(), "agent.sock")
}

// TryReport requests a health report on the agent's socket, once.
func (a *Agents) TryReport(name string) (health.Report, error) {
	s := rpc.OpenSocket(a.socketPath(name))
	defer s.Close()
	return s.Report(a.Context())
}

// Report is like TryReport, but fails the test on an error.
func (a *Agents) Report(name string) health.Report {
	a.Helper()
	r, err := a.TryReport(name)
	a.Check(err)
	return r
}

// ReportOf waits for a report that satisfies ok.
func (a *Agents) ReportOf(name, what string, ok func(health.Report) bool) health.Report {
	a.Helper()
	var r health.Report
	a.WaitFor("the report of "+name+" has "+what, func() bool {
		var err error
		r, err = a.TryReport(name)
		return err == nil && ok(r)
	})
	return r
}

// RunSchedule runs a schedule now with `agent run`. A failed run is not an error, unless the output is
// invalid or the command's exit code differs from the run's.
func (a *Agents) RunSchedule(name, schedule string) (health.Run, error) {
	out, stderr, code := a.Try(name, "agent", "run", schedule, "-o", "json")
	var run health.Run
	if err := json.Unmarshal([]byte(out), &run); err != nil {
		return run, fmt.Errorf("exit code %d: %s", code, stderr)
	}
	if code != run.Exit {
		return run, fmt.Errorf("exit code %d, of the run %d", code, run.Exit)
	}
	return run, nil
}

// Get returns the response to an HTTP GET on the agent's socket.
func (a *Agents) Get(name, path string) string {
	a.Helper()
	c := http.Client{Timeout: WaitTimeout, Transport: &http.Transport{DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return (&net.Dialer{}).DialContext(ctx, "unix", a.socketPath(name))
	}}}
	defer c.CloseIdleConnections()
	answer, err := c.Get("http://agent" + path)
	a.Check(err)
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	a.Check(err)
	if answer.StatusCode != http.StatusOK {
		a.Errorf("%s of %s: %s", path, name, answer.Status)
	}
	a.WantNo(string(text))
	return string(text)
}

// Children are the processes that an agent has started.
func (a *Agents) Children(name string) []int {
	a.Helper()
	pid := a.Running[name].Cmd.Process.Pid
	files, err := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", pid))
	a.Check(err)
	var pids []int
	for _, file := range files {
		data, err := os.ReadFile(file)
		if errors.Is(err, os.ErrNotExist) || errors.Is(err, syscall.ESRCH) {
			continue // the thread has exited
		}
		a.Check(err)
		for _, field := range strings.Fields(string(data)) {
			child, err := strconv.Atoi(field)
			a.Check(err)
			pids = append(pids, child)
		}
	}
	return pids
}

// ManagerFlags returns a --manager flag with the dockerd socket of each host.
func (f *Fixture) ManagerFlags(names []string) []string {
	var flags []string
	for _, name := range names {
		flags = append(flags, "--manager", name+"="+f.Node(name).DockerHost())
	}
	return flags
}
