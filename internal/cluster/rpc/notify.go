package rpc

import (
	"context"
	"errors"
	"net/http"
)

// NotifyTester is a Backend that sends test notifications.
type NotifyTester interface {
	TestNotify(ctx context.Context, r NotifyTestRequest) (NotifyTestResult, error)
}

// NotifyTestRequest asks the agent to send a test to each target in its configuration file.
type NotifyTestRequest struct {
	// ConfigPath is the absolute path of the caller's configuration. The agent only compares it with its own.
	ConfigPath string `json:"config_path"`
	// URLs, if any, replace the configured targets. They are secret.
	URLs []string `json:"urls,omitempty"`
}

// Validate refuses a request without a configuration.
func (r NotifyTestRequest) Validate() error {
	if r.ConfigPath == "" {
		return errors.New("the request names no configuration")
	}
	return nil
}

// NotifyTestResult has the deliveries, or the reason why nothing was sent.
type NotifyTestResult struct {
	Deliveries []Delivery `json:"deliveries,omitempty"`
	// OtherConfig is the agent's configuration file, if the caller has another one.
	OtherConfig string `json:"other_config,omitempty"`
	// Unreadable explains why the agent cannot read the targets.
	Unreadable string `json:"unreadable,omitempty"`
	// NeedsReload means that alarms do not go to the tested targets yet.
	NeedsReload bool `json:"needs_reload,omitempty"`
}

// Delivery is the result for one target. Error is empty if the target has accepted the test.
type Delivery struct {
	Target string `json:"target"`
	Error  string `json:"error,omitempty"`
}

const notifyTestPath = "/v1/notify-test"

func (a *api) notifyRoutes() []route {
	b, ok := a.backend.(NotifyTester)
	if !ok {
		return nil
	}
	return []route{{http.MethodPost, notifyTestPath, func(w http.ResponseWriter, r *http.Request) {
		req, err := readRequest[NotifyTestRequest](r.Body)
		if err != nil {
			refuse(w, http.StatusBadRequest, codeRequest, clip(err.Error()))
			return
		}
		s := a.open(w)
		defer s.close()
		result, err := b.TestNotify(r.Context(), req)
		s.end(answer{NotifyTest: &result}, err)
	}}}
}

// TestNotify makes the agent send test notifications, and returns when all deliveries have ended.
func (s *Socket) TestNotify(ctx context.Context, r NotifyTestRequest) (NotifyTestResult, error) {
	last, err := s.caller.work(ctx, s.base(), notifyTestPath, r, nil)
	result, err := required(last.NotifyTest, err, errDisconnected)
	return result, s.wrapError(err)
}
