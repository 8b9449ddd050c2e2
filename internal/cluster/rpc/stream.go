package rpc

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"sync"
	"time"
)

// backup makes a backup of this manager, for one caller at a time.
func (a *api) backup(w http.ResponseWriter, r *http.Request) {
	req, err := readRequest[BackupRequest](r.Body)
	if err != nil {
		refuse(w, http.StatusBadRequest, codeRequest, clip(err.Error()))
		return
	}
	if !a.backups.TryLock() {
		refuse(w, http.StatusConflict, codeBusy, "a backup of this manager is under way")
		return
	}
	s := a.open(w)
	defer s.close()
	result, err := a.runBackup(r.Context(), req, s)
	result.Error, result.HotReason = clip(result.Error), clip(result.HotReason)
	s.end(answer{Backup: &result}, err)
}

// runBackup unlocks backups before the caller gets the result, so that the next
// request succeeds.
func (a *api) runBackup(caller context.Context, req BackupRequest, s *stream) (BackupResult, error) {
	defer a.backups.Unlock()
	ctx, cancel := context.WithCancel(context.WithoutCancel(caller))
	defer cancel()
	hold := context.AfterFunc(caller, cancel)
	return a.backend.Backup(ctx, req, func(step Step) {
		if step.Down {
			hold()
		}
		step.Text = clip(step.Text)
		s.send(answer{Step: &step})
	})
}

// readRequest refuses unknown fields, because a field of a newer version may
// matter.
func readRequest[R interface{ Validate() error }](body io.Reader) (R, error) {
	var req R
	d := json.NewDecoder(body)
	d.DisallowUnknownFields()
	if err := d.Decode(&req); err != nil {
		return req, errors.New("the request is not the expected JSON")
	}
	if _, err := d.Token(); !errors.Is(err, io.EOF) {
		return req, errors.New("the request is more than one JSON object")
	}
	return req, req.Validate()
}

func (a *api) run(w http.ResponseWriter, r *http.Request) {
	name := r.URL.Query().Get("schedule")
	if name == "" {
		refuse(w, http.StatusBadRequest, codeRequest, "the request names no schedule")
		return
	}
	if _, err := io.Copy(io.Discard, r.Body); err != nil {
		refuse(w, http.StatusBadRequest, codeRequest, "the request must have no body")
		return
	}
	s := a.open(w)
	defer s.close()
	run, err := a.backend.Run(r.Context(), name)
	s.end(answer{Run: &run}, err)
}

// stream is an answer with many lines that lasts as long as the work.
type stream struct {
	w       http.ResponseWriter
	rc      *http.ResponseController
	timeout time.Duration // for one write
	stop    chan struct{}
	wg      sync.WaitGroup

	mu   sync.Mutex
	dead bool
}

// open begins an answer with a timeout for each line but no overall timeout, and sends heartbeats.
// net/http clears the read deadline once the request is read.
func (a *api) open(w http.ResponseWriter) *stream {
	s := &stream{w: w, rc: http.NewResponseController(w), timeout: a.limits.write, stop: make(chan struct{})}
	w.Header().Set("Content-Type", "application/x-ndjson")
	s.send(answer{})
	s.wg.Go(func() { s.heartbeat(a.limits.heartbeat) })
	return s
}

func (s *stream) heartbeat(every time.Duration) {
	t := time.NewTicker(every)
	defer t.Stop()
	for {
		select {
		case <-t.C:
			s.send(answer{})
		case <-s.stop:
			return
		}
	}
}

// send waits for a slow caller only as long as one write may take. After that it
// sends nothing more.
func (s *stream) send(line answer) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.dead {
		return
	}
	line.Version = version
	data, err := json.Marshal(line)
	if err != nil {
		data = []byte(`{"version":1,"error":{"code":"failed","text":"the answer cannot be written"}}`)
	}
	err = s.rc.SetWriteDeadline(time.Now().Add(s.timeout))
	if err == nil {
		_, err = s.w.Write(append(data, '\n'))
	}
	if err == nil {
		err = s.rc.Flush()
	}
	s.dead = err != nil
}

func (s *stream) end(line answer, err error) {
	if err != nil {
		line = answer{Error: failureOf(err)}
	}
	s.send(line)
}

func (s *stream) close() {
	close(s.stop)
	s.wg.Wait()
}
