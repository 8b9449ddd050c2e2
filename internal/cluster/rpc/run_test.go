package rpc

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
)

// A caller that does not read its answer does not block the agent.
func TestCallerDoesNotRead(t *testing.T) {
	t.Parallel()
	s := newSwarm(t)
	done := make(chan bool)
	socket := t.TempDir() + "/agent.sock"
	s.serve(ServerOptions{Socket: socket, Backend: backend{backup: func(_ context.Context, _ BackupRequest, onStep func(Step)) (BackupResult, error) {
		onStep(Step{Down: true})
		for range 2000 {
			onStep(Step{Text: strings.Repeat("a", maxText)})
		}
		close(done)
		return BackupResult{}, nil
	}}}, short())
	conn, err := net.Dial("unix", socket)
	require.NoError(t, err)
	defer conn.Close()
	body := `{"mode":"cold"}`
	_, err = fmt.Fprintf(conn, "POST /v1/backup HTTP/1.1\r\nHost: agent\r\nContent-Length: %d\r\n\r\n%s", len(body), body)
	require.NoError(t, err)
	line, err := bufio.NewReader(conn).ReadString('\n')
	if err != nil || !strings.HasPrefix(line, "HTTP/1.1 200") {
		t.Fatalf("got %q, %v", line, err)
	}
	select {
	case <-done:
	case <-time.After(minute):
		t.Error("the backup waits for its caller")
	}
}

func TestRun(t *testing.T) {
	s := newSwarm(t)
	socket := t.TempDir() + "/agent.sock"
	s.serve(ServerOptions{Socket: socket, Backend: backend{run: func(_ context.Context, name string) (health.Run, error) {
		if name != "nightly & co" {
			return health.Run{}, ErrUnknownSchedule
		}
		return health.Run{Exit: 3, Error: "refused"}, nil
	}}}, defaultLimits())
	c := OpenSocket(socket)
	defer c.Close()
	if run, err := c.Run(t.Context(), "nightly & co"); err != nil || run.Exit != 3 || run.Error != "refused" {
		t.Errorf("got %+v, %v", run, err)
	}
	if _, err := c.Run(t.Context(), "hourly"); !errors.Is(err, ErrUnknownSchedule) || !strings.Contains(err.Error(), socket) {
		t.Errorf("got %v", err)
	}
	if _, err := c.Run(t.Context(), ""); err == nil {
		t.Error("no name: no error")
	}
}
