package agent

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/rpc"
	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/sys/errkind"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
)

// fakeEnv makes this test binary a fake of the commands that an agent starts, so that a test
// can make them fail, hang and crash.
const fakeEnv = "SWARMDR_AGENT_TEST_CHILD"

func TestMain(m *testing.M) {
	if os.Getenv(fakeEnv) != "" {
		os.Exit(childMain(os.Args[1:]))
	}
	os.Exit(m.Run())
}

var streams terminal.Streams // used when this binary runs as a child

func childMain(args []string) int {
	streams.OpenErrorFile()
	switch args[0] {
	case "agent":
		if len(args) > 2 {
			return childAnswer(args[2])
		}
	case "warn":
		fmt.Fprint(os.Stderr, "level=INFO msg=working\nwarning: it is hot\n")
	case "verdict":
		fmt.Fprint(os.Stderr, "swarmdr: this line only looks like an error\n")
		return 5
	case "panic":
		panic("out of order")
	case "unit":
		return childUnit()
	case "backup":
		return childBackup(args[1:])
	case "env":
		// Print the environment and descriptors that a grandchild inherits.
		out, _ := exec.Command("sh", "-c", "env; ls -l /proc/self/fd/").Output()
		fmt.Print(string(out))
	case "fail":
		streams.ReportError(errors.New("the store is full\nand more"))
		fmt.Fprintln(os.Stderr, "swarmdr: stderr does not count")
		return 6
	case "much":
		fmt.Print(strings.Repeat("x", maxKeptOutput+1))
	case "kill":
		fmt.Fprintln(os.Stderr, "level=INFO msg=working")
		_ = syscall.Kill(os.Getpid(), syscall.SIGKILL)
	case "wait":
		return childWait(args[1])
	case "recover":
		return childEvidence(args)
	}
	return 0
}

// childAnswer records the call and prints the file named like the topic. Without that file,
// the voters are an error and the other answers are empty.
func childAnswer(topic string) int {
	dir := os.Getenv(fakeEnv + "DIR")
	note, err := os.OpenFile(filepath.Join(dir, "asked"), os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
	if err == nil {
		fmt.Fprintln(note, strings.Join(os.Args[3:], " "))
		note.Close()
	}
	if os.Getenv(fakeEnv+"SLOW") != "" {
		time.Sleep(time.Hour) // until SIGTERM
	}
	data, err := os.ReadFile(filepath.Join(dir, topic))
	switch {
	case err == nil:
		fmt.Println(string(data))
	case topic == topicVoters:
		fmt.Println(`{"error": "the engine does not answer"}`)
	default:
		fmt.Println("{}")
	}
	return 0
}

// childUnit leaves its work to a process that inherits no descriptor, as a drill does.
func childUnit() int {
	unit := exec.Command(os.Args[0], "fail")
	unit.Env = append(os.Environ(), streams.ErrorFileEnv()...)
	_ = unit.Run()
	return unit.ProcessState.ExitCode()
}

// childBackup reports one step, and logs a line that is not a step.
func childBackup(args []string) int {
	fd, _ := strconv.Atoi(args[slices.Index(args, "--progress-fd")+1])
	steps, err := terminal.OpenSteps(fd)
	if err != nil {
		return 2
	}
	steps.Report("stop dockerd")
	fmt.Fprintln(os.Stderr, `level=INFO msg="not a step"`)
	answer := map[string]any{"name": strings.Join(args, " "), "down_ms": 1500}
	if !slices.Contains(args, "--mode") {
		answer["hot_reason"] = "service db"
	}
	_ = json.NewEncoder(os.Stdout).Encode(answer)
	return 0
}

func childEvidence(args []string) int {
	if os.Getenv(fakeEnv+"FAIL") != "" {
		streams.ReportError(errkind.NoLog.New("the directory is gone"))
		return 5
	}
	_ = json.NewEncoder(os.Stdout).Encode(map[string]any{"node_id": "child", "term": 7, "hostname": strings.Join(args, " ")})
	return 0
}

// childWait signals that it is running, and exits cleanly on SIGTERM.
func childWait(file string) int {
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGTERM)
	if err := os.WriteFile(file, []byte("runs"), 0o600); err != nil {
		return 1
	}
	<-signals
	time.Sleep(100 * time.Millisecond)
	if err := os.WriteFile(file, []byte("the engine is up"), 0o600); err != nil {
		return 1
	}
	streams.ReportError(errors.New("interrupted"))
	return 130
}

// rig is an agent without dockerd.
type rig struct {
	*testing.T
	cfg     config.Config
	options host.Options
	program program
	dir     string
	log     *lockedText
	reload  chan os.Signal
	ended   chan error
	stop    context.CancelFunc
}

func newRig(t *testing.T) *rig {
	t.Helper()
	dir := require.TempDir(t)
	r := &rig{T: t, dir: dir, log: &lockedText{}, reload: make(chan os.Signal, 1)}
	c := config.Default()
	c.StateDir, c.SwarmDir = filepath.Join(dir, "state"), filepath.Join(dir, "swarm")
	c.Agent.Listen, c.Agent.Socket = "", filepath.Join(dir, "agent.sock")
	self, err := os.Executable()
	require.NoError(t, err)
	r.cfg, r.program = c, program{path: self, env: append(os.Environ(), fakeEnv+"=yes", fakeEnv+"DIR="+dir)}
	r.options = host.Options{Version: "test", ConfigFile: filepath.Join(dir, "config.yaml"), DockerHost: "unix://" + filepath.Join(dir, "docker.sock")}
	return r
}

// agent returns an agent as New would for r.cfg.
func (r *rig) agent() *Agent {
	a := &Agent{initial: r.cfg, dir: r.cfg.SwarmDir, program: r.program, log: slog.New(slog.NewTextHandler(r.log, nil))}
	a.current.Store(host.New(r.cfg, r.options))
	r.Cleanup(a.host().Close)
	return a
}

// writeConfig writes the configuration file: the paths of r.cfg, and then text.
func (r *rig) writeConfig(text string) {
	require.WriteFile(r.T, r.options.ConfigFile, fmt.Sprintf("state_dir: %s\nswarm_dir: %s\n%s", r.cfg.StateDir, r.cfg.SwarmDir, text))
}

// yearly returns a schedule that, during a test, runs only on request.
func yearly(name string, run ...string) config.Schedule {
	return config.Schedule{Name: name, Cron: "@yearly", Run: run, Timeout: config.Duration(time.Hour)}
}

func (r *rig) start() *rpc.Socket {
	r.Helper()
	ctx, stop := context.WithCancel(context.Background())
	r.stop, r.ended = stop, make(chan error, 1)
	a := r.agent()
	go func() { r.ended <- a.Serve(ctx, r.reload) }()
	r.Cleanup(func() {
		stop()
		r.wait()
		if r.Failed() {
			r.Log(r.log)
		}
	})
	s := rpc.OpenSocket(r.cfg.Agent.Socket)
	r.Cleanup(s.Close)
	require.Until(r, "the agent answers", func() bool {
		_, err := s.Report(r.Context())
		return err == nil
	})
	return s
}

// wait returns the agent's result once it has exited.
func (r *rig) wait() error {
	r.Helper()
	select {
	case err := <-r.ended:
		r.ended <- err
		return err
	case <-time.After(time.Minute):
		r.Fatal("the agent does not exit")
		return errors.New("unreachable")
	}
}

func (r *rig) wantFile(name, want string) {
	r.Helper()
	require.Until(r, name+" is "+want, func() bool {
		data, err := os.ReadFile(filepath.Join(r.dir, name))
		return err == nil && string(data) == want
	})
}

type lockedText struct {
	mu   sync.Mutex
	text strings.Builder
}

func (l *lockedText) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(p)
}

func (l *lockedText) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}
