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
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/cluster/rpc"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// agents controls the agents of a lab's managers.
type agents struct {
	*fixture
	running map[string]*runningAgent
	base    map[string]string // configurations as the lab wrote them
}

type runningAgent struct {
	cmd   *lab.Cmd
	log   *lockedText
	ended chan error
}

func (f *fixture) agents() *agents {
	a := &agents{fixture: f, running: map[string]*runningAgent{}, base: map[string]string{}}
	for _, name := range f.managers() {
		data, err := os.ReadFile(f.node(name).ConfigFile())
		f.check(err)
		a.base[name] = string(data)
	}
	f.Cleanup(func() { a.endAll() })
	return a
}

// configure writes the configuration of every agent. The schedules are in YAML.
func (a *agents) configure(schedules string) {
	a.Helper()
	for name := range a.base {
		a.configureOne(name, schedules)
	}
}

func (a *agents) configureOne(name, schedules string) {
	a.Helper()
	text := fmt.Sprintf("%sstores: [%q]\nrecipients: [%q]\nschedules:\n%s", a.base[name], a.store(), a.recipient, schedules)
	a.write(a.node(name).ConfigFile(), text)
}

func (a *agents) startAgent(names ...string) {
	a.Helper()
	for _, name := range names {
		r := &runningAgent{log: &lockedText{}, ended: make(chan error, 1)}
		r.cmd = a.node(name).Command(context.WithoutCancel(a.Context()), cmp.Or(a.programs[name], exe), "agent")
		r.cmd.Stdout, r.cmd.Stderr = r.log, r.log
		// The children outlive a kill, and would hold the pipes of its log open.
		r.cmd.WaitDelay = time.Second
		a.check(r.cmd.Start())
		go func() { r.ended <- r.cmd.Wait() }()
		a.running[name] = r
	}
	for _, name := range names {
		a.waitFor("the agent of "+name+" answers", func() bool {
			_, err := a.tryReport(name)
			return err == nil
		})
	}
}

func (a *agents) endAll() {
	for name, r := range a.running {
		_ = r.cmd.Process.Signal(syscall.SIGTERM)
		select {
		case <-r.ended:
		case <-time.After(waitTimeout):
			a.Errorf("the agent of %s does not end", name)
			_ = r.cmd.Process.Kill()
		}
		if a.Failed() {
			a.Logf("agent of %s:\n%s", name, r.log)
		}
		a.wantNo(r.log.String())
	}
}

// endAgent stops an agent with a signal and returns its exit code, -1 for SIGKILL.
func (a *agents) endAgent(name string, by syscall.Signal) int {
	a.Helper()
	r := a.running[name]
	delete(a.running, name)
	a.check(r.cmd.Process.Signal(by))
	select {
	case <-r.ended:
	case <-time.After(waitTimeout):
		a.Fatalf("the agent of %s does not end by %v\n%s", name, by, r.log)
	}
	a.wantNo(r.log.String())
	return r.cmd.ProcessState.ExitCode()
}

func (a *agents) log(name string) string { return a.running[name].log.String() }

func (a *agents) wantLog(name, words string) {
	a.Helper()
	a.waitFor("the agent of "+name+" logs "+words, func() bool { return strings.Contains(a.log(name), words) })
}

func (a *agents) socketPath(name string) string {
	return filepath.Join(a.node(name).Dir(), "agent.sock")
}

func (a *agents) tryReport(name string) (health.Report, error) {
	s := rpc.OpenSocket(a.socketPath(name))
	defer s.Close()
	return s.Report(a.Context())
}

func (a *agents) report(name string) health.Report {
	a.Helper()
	r, err := a.tryReport(name)
	a.check(err)
	return r
}

// reportOf waits for a report that satisfies ok.
func (a *agents) reportOf(name, what string, ok func(health.Report) bool) health.Report {
	a.Helper()
	var r health.Report
	a.waitFor("the report of "+name+" has "+what, func() bool {
		var err error
		r, err = a.tryReport(name)
		return err == nil && ok(r)
	})
	return r
}

func (a *agents) runSchedule(name, schedule string) (health.Run, error) {
	out, stderr, code := a.try(name, "agent", "run", schedule, "-o", "json")
	var run health.Run
	if err := json.Unmarshal([]byte(out), &run); err != nil {
		return run, fmt.Errorf("exit code %d: %s", code, stderr)
	}
	if code != run.Exit {
		return run, fmt.Errorf("exit code %d, of the run %d", code, run.Exit)
	}
	return run, nil
}

// get returns the response to an HTTP GET on the agent's socket.
func (a *agents) get(name, path string) string {
	a.Helper()
	c := http.Client{Timeout: waitTimeout, Transport: &http.Transport{DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return (&net.Dialer{}).DialContext(ctx, "unix", a.socketPath(name))
	}}}
	defer c.CloseIdleConnections()
	answer, err := c.Get("http://agent" + path)
	a.check(err)
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	a.check(err)
	if answer.StatusCode != http.StatusOK {
		a.Errorf("%s of %s: %s", path, name, answer.Status)
	}
	a.wantNo(string(text))
	return string(text)
}

// children are the processes that an agent has started.
func (a *agents) children(name string) []int {
	a.Helper()
	pid := a.running[name].cmd.Process.Pid
	files, err := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", pid))
	a.check(err)
	var pids []int
	for _, file := range files {
		data, err := os.ReadFile(file)
		if errors.Is(err, os.ErrNotExist) || errors.Is(err, syscall.ESRCH) {
			continue // the thread has exited
		}
		a.check(err)
		for _, field := range strings.Fields(string(data)) {
			child, err := strconv.Atoi(field)
			a.check(err)
			pids = append(pids, child)
		}
	}
	return pids
}
