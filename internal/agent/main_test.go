package agent

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"os"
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
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// childEnv makes this test binary stand in for the commands that an agent
// starts: no engine is needed to see how children are treated.
const childEnv = "SWARMDR_AGENT_TEST_CHILD"

func TestMain(m *testing.M) {
	if os.Getenv(childEnv) != "" {
		os.Exit(childMain(os.Args[1:]))
	}
	os.Exit(m.Run())
}

func childMain(args []string) int {
	switch args[0] {
	case "agent":
		return childAnswer(strings.Join(args[:min(2, len(args))], " "), "{}")
	case "quorum":
		return childAnswer("quorum", "")
	case "backup":
		return childBackup(args[1:])
	case "env":
		fmt.Println(strings.Join(os.Environ(), "\n"))
	case "fail":
		fmt.Fprint(os.Stderr, "warning: first\nswarmdr: the store is full\nhint: empty it\n")
		return 6
	case "much":
		fmt.Print(strings.Repeat("x", keptOutput+1))
	case "kill":
		_ = syscall.Kill(os.Getpid(), syscall.SIGKILL)
	case "wait":
		return childWait(args[1])
	case "recover":
		return childEvidence(args)
	}
	return 0
}

// childAnswer records the call and prints the file named like the command, or else usual.
// Without either it fails.
func childAnswer(command, usual string) int {
	dir := os.Getenv(childEnv + "TOLD")
	note, err := os.OpenFile(filepath.Join(dir, "asked"), os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
	if err == nil {
		fmt.Fprintln(note, strings.Join(os.Args[1:], " "))
		note.Close()
	}
	if os.Getenv(childEnv+"SLOW") != "" {
		time.Sleep(time.Hour) // SIGTERM ends it
	}
	data, err := os.ReadFile(filepath.Join(dir, command))
	switch {
	case err == nil:
		fmt.Println(string(data))
	case usual != "":
		fmt.Println(usual)
	default:
		fmt.Fprintln(os.Stderr, "swarmdr: the engine does not answer")
		return 3
	}
	return 0
}

// childBackup reports one step, and logs a line that is not a step.
func childBackup(args []string) int {
	fd, _ := strconv.Atoi(args[slices.Index(args, "--progress-fd")+1])
	steps, err := terminal.OpenSteps(fd)
	if err != nil {
		return 2
	}
	steps.Report("stop the engine")
	fmt.Fprintln(os.Stderr, `level=INFO msg="not a step"`)
	answer := map[string]any{"name": strings.Join(args, " "), "down_ms": 1500}
	_ = json.NewEncoder(os.Stdout).Encode(answer)
	return 0
}

func childEvidence(args []string) int {
	if os.Getenv(childEnv+"FAIL") != "" {
		fmt.Fprintln(os.Stderr, "swarmdr: the directory is gone")
		return 5
	}
	_ = json.NewEncoder(os.Stdout).Encode(map[string]any{"node_id": "child", "term": 7, "hostname": strings.Join(args, " ")})
	return 0
}

// childWait says that it runs, and ends orderly when it is told to.
func childWait(file string) int {
	told := make(chan os.Signal, 1)
	signal.Notify(told, syscall.SIGTERM)
	if err := os.WriteFile(file, []byte("runs"), 0o600); err != nil {
		return 1
	}
	<-told
	time.Sleep(100 * time.Millisecond)
	if err := os.WriteFile(file, []byte("the engine is up"), 0o600); err != nil {
		return 1
	}
	fmt.Fprintln(os.Stderr, "swarmdr: interrupted")
	return 130
}

// rig is an agent without an engine.
type rig struct {
	*testing.T
	o      Options
	dir    string
	log    *lockedText
	reload chan os.Signal
	loaded func() (config.Config, error)
	ended  chan error
	stop   context.CancelFunc
}

func newRig(t *testing.T) *rig {
	t.Helper()
	// A socket's path is short: t.TempDir may be longer.
	dir, err := os.MkdirTemp("", "agent-")
	require.NoError(t, err)
	t.Cleanup(func() { os.RemoveAll(dir) })
	r := &rig{T: t, dir: dir, log: &lockedText{}, reload: make(chan os.Signal, 1)}
	c := config.Default()
	c.StateDir, c.SwarmDir = filepath.Join(dir, "state"), filepath.Join(dir, "swarm")
	c.Agent.Listen, c.Agent.Socket = "", filepath.Join(dir, "agent.sock")
	self, err := os.Executable()
	require.NoError(t, err)
	r.o = Options{
		Version: "test", Config: c, Host: "unix://" + filepath.Join(dir, "docker.sock"), Dir: c.SwarmDir,
		Exe: self, Env: append(os.Environ(), childEnv+"=yes", childEnv+"TOLD="+dir), Reload: r.reload, Log: slog.New(slog.NewTextHandler(r.log, nil)),
		Load:          func() (config.Config, error) { return r.loaded() },
		Key:           func(context.Context, config.Config) (unlock.Key, error) { return unlock.Key{}, nil },
		RestartEngine: func(context.Context, config.Config) (bool, error) { return false, nil },
	}
	return r
}

// yearly is a schedule that runs when it is asked to.
func yearly(name string, run ...string) config.Schedule {
	return config.Schedule{Name: name, Cron: "@yearly", Run: run, Timeout: config.Duration(time.Hour)}
}

func (r *rig) start() *rpc.Socket {
	r.Helper()
	ctx, stop := context.WithCancel(context.Background())
	r.stop, r.ended = stop, make(chan error, 1)
	go func() { r.ended <- Run(ctx, r.o) }()
	r.Cleanup(func() {
		stop()
		r.wait()
		if r.Failed() {
			r.Log(r.log)
		}
	})
	s := rpc.OpenSocket(r.o.Config.Agent.Socket)
	r.Cleanup(s.Close)
	require.Until(r, "the agent answers", func() bool {
		_, err := s.Report(r.Context())
		return err == nil
	})
	return s
}

// wait returns how the agent ended.
func (r *rig) wait() error {
	r.Helper()
	select {
	case err := <-r.ended:
		r.ended <- err
		return err
	case <-time.After(time.Minute):
		r.Fatal("the agent does not end")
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
