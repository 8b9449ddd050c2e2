package lab

import (
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"time"
)

const (
	// TaskListen is the variable with the address at which a task answers with its host name.
	TaskListen = "TASK_LISTEN"
	// TaskCall is the variable with the address of such a task. The program then prints the
	// answer and exits.
	TaskCall = "TASK_CALL"

	callTimeout = 2 * time.Second
)

// Task is the program of the task image: it reports that it runs, and waits
// until ctx is done.
func Task(ctx context.Context, out io.Writer) error {
	if addr := os.Getenv(TaskCall); addr != "" {
		return callTask(ctx, addr, out)
	}
	host, err := os.Hostname()
	if err != nil {
		return fmt.Errorf("read host name: %v", err)
	}
	if _, err := fmt.Fprintf(out, "task runs on %s\n", host); err != nil {
		return err
	}
	if addr := os.Getenv(TaskListen); addr != "" {
		return answerCalls(ctx, addr, host)
	}
	<-ctx.Done()
	return nil
}

func answerCalls(ctx context.Context, addr, answer string) error {
	l, err := new(net.ListenConfig).Listen(ctx, "tcp", addr)
	if err != nil {
		return err
	}
	context.AfterFunc(ctx, func() { _ = l.Close() })
	for {
		conn, err := l.Accept()
		if ctx.Err() != nil {
			return nil //nolint:nilerr // the listener was closed above
		}
		if err != nil {
			return err
		}
		_, _ = io.WriteString(conn, answer) // the caller reports an incomplete answer
		_ = conn.Close()
	}
}

func callTask(ctx context.Context, addr string, out io.Writer) error {
	conn, err := (&net.Dialer{Timeout: callTimeout}).DialContext(ctx, "tcp4", addr)
	if err != nil {
		return err
	}
	defer conn.Close() //nolint:errcheck // only read from
	if err := conn.SetDeadline(time.Now().Add(callTimeout)); err != nil {
		return err
	}
	_, err = io.Copy(out, conn)
	return err
}
