package rpc

import (
	"errors"
	"testing"
)

// The backend of these tests is no NotifyTester, like the agent of an earlier release.
func TestNotifyTestOfAnOlderAgent(t *testing.T) {
	path := t.TempDir() + "/agent.sock"
	newSwarm(t).serve(ServerOptions{Socket: path}, defaultLimits())
	socket := OpenSocket(path)
	defer socket.Close()
	if _, err := socket.TestNotify(t.Context(), NotifyTestRequest{ConfigPath: "/config.yaml"}); !errors.Is(err, ErrOlder) {
		t.Errorf("got %v", err)
	}
}
