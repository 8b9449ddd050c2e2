package rpc

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"time"
)

var errDisconnected = errors.New("the connection closed before the operation finished")

func (c caller) backup(ctx context.Context, base url.URL, r BackupRequest, onStep func(Step)) (BackupResult, error) {
	if err := r.Validate(); err != nil {
		return BackupResult{}, err
	}
	last, err := c.work(ctx, base, "/v1/backup", r, onStep)
	result, err := required(last.Backup, err, errDisconnected)
	if result.Failed() {
		err = result.ErrorKind.Wrap(fmt.Errorf("the backup failed with exit code %d: %s", result.Exit, result.Error))
	}
	return result, err
}

// Failed reports whether the backup ran and failed.
func (r BackupResult) Failed() bool { return r.Exit != 0 || r.Error != "" }

// work sends a request and reads lines until the result. Other lines are steps or heartbeats.
func (c caller) work(ctx context.Context, base url.URL, path string, body any, onStep func(Step)) (answer, error) {
	ctx, alive, end := c.watchHeartbeat(ctx)
	defer end()
	resp, err := c.do(ctx, http.MethodPost, base, path, body)
	if err != nil {
		return answer{}, err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return readAnswer(ctx, resp)
	}
	lines := bufio.NewScanner(resp.Body)
	lines.Buffer(nil, maxLine)
	for lines.Scan() {
		if ctx.Err() != nil {
			break
		}
		alive()
		line, err := parseAnswer(lines.Bytes())
		if err != nil || line.isResult() {
			return line, err
		}
		if line.Step != nil && onStep != nil {
			onStep(*line.Step)
		}
	}
	err = lines.Err()
	switch {
	case ctx.Err() != nil:
		return answer{}, callError(ctx, ctx.Err())
	case err != nil:
		return answer{}, fmt.Errorf("%w: %v", errDisconnected, err)
	}
	return answer{}, errDisconnected
}

func (a answer) isResult() bool {
	isFromAnyNode := a.Standby != nil || a.Volumes != nil
	return isFromAnyNode || a.Backup != nil || a.Run != nil || a.Evidence != nil || a.Standing != nil || a.NotifyTest != nil
}

// watchHeartbeat cancels ctx if no heartbeat arrives in time. Call alive for
// each one.
func (c caller) watchHeartbeat(ctx context.Context) (watched context.Context, alive func(), end func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	t := time.AfterFunc(c.limits.heartbeatTimeout, func() { cancel(fmt.Errorf("%w for %v", ErrUnresponsive, c.limits.heartbeatTimeout)) })
	return ctx, func() { t.Reset(c.limits.heartbeatTimeout) }, func() { t.Stop(); cancel(nil) }
}
