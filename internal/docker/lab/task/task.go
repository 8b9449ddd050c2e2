// Package task is the program of the task image of a lab. It imports only the standard library.
package task

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"time"
)

const (
	// ListenVariable is the variable with the address at which a task answers HTTP requests with its host name.
	ListenVariable = "TASK_LISTEN"
	// CallVariable is the variable with the address of such a task. The program then prints the
	// answer and exits.
	CallVariable = "TASK_CALL"

	callTimeout = 2 * time.Second
)

// Run reports that the task runs, and waits until ctx is done.
func Run(ctx context.Context, out io.Writer) error {
	if addr := os.Getenv(CallVariable); addr != "" {
		return callTask(ctx, addr, out)
	}
	host, err := os.Hostname()
	if err != nil {
		return fmt.Errorf("read host name: %v", err)
	}
	if _, err := fmt.Fprintf(out, "task runs on %s\n", host); err != nil {
		return err
	}
	if addr := os.Getenv(ListenVariable); addr != "" {
		return answerCalls(ctx, addr, host)
	}
	<-ctx.Done()
	return nil
}

func answerCalls(ctx context.Context, addr, answer string) error {
	server := &http.Server{Addr: addr, ReadHeaderTimeout: callTimeout, Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, answer) // the caller reports an incomplete answer
	})}
	context.AfterFunc(ctx, func() { _ = server.Close() })
	if err := server.ListenAndServe(); ctx.Err() == nil {
		return err
	}
	return nil
}

func callTask(ctx context.Context, addr string, out io.Writer) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+addr, nil)
	if err != nil {
		return err
	}
	response, err := (&http.Client{Timeout: callTimeout, Transport: new(http.Transport)}).Do(request) // without a proxy
	if err != nil {
		return err
	}
	defer response.Body.Close()
	_, err = io.Copy(out, response.Body)
	return err
}
