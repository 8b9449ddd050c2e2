package notify

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
)

// ErrNotDelivered is wrapped by every error of a Deliver.
var ErrNotDelivered = errors.New("not delivered")

// ErrRefused is wrapped too if the target has refused the message permanently.
var ErrRefused = errors.New(refusal)

// Deliver sends one message to one target. It returns when the target has accepted the message, the
// delivery has failed, or ctx is done.
type Deliver func(ctx context.Context, t Target, m Message) error

// deliverTimeout applies to each message.
const deliverTimeout = 30 * time.Second

// maxResponse limits how much of a response is read, in bytes.
const maxResponse = 1 << 20

// order is the input of the child process.
type order struct {
	URL string `json:"url"`
	Message

	status *int // of the last HTTP response, or 0
}

// Child returns a Deliver that runs argv as a child process for each message. The child must call
// Serve. The library ignores contexts, reads responses of any size and can block forever, but a
// process can be killed. The URL is passed through a pipe.
func Child(argv ...string) Deliver {
	return func(ctx context.Context, t Target, m Message) error {
		input, err := json.Marshal(order{URL: t.url(), Message: m})
		if err != nil {
			return fmt.Errorf("%s: %w: %v", t, ErrNotDelivered, err)
		}
		limited, cancel := context.WithTimeout(ctx, deliverTimeout)
		defer cancel()
		output := &truncatingWriter{maxBytes: 256}
		cmd := exec.CommandContext(limited, argv[0], argv[1:]...)
		cmd.Stdin = bytes.NewReader(input)
		cmd.Stdout = output
		cmd.WaitDelay = time.Second
		err = cmd.Run()
		switch {
		case err == nil:
			return nil
		case ctx.Err() != nil:
			return fmt.Errorf("%s: %w: %w", t, ErrNotDelivered, ctx.Err())
		case limited.Err() != nil:
			return fmt.Errorf("%s: %w: %s", t, ErrNotDelivered, timedOut)
		case output.String() == "":
			return fmt.Errorf("%s: %w: %v", t, ErrNotDelivered, err)
		}
		why, refused := strings.CutSuffix(sanitize.Text(strings.TrimSpace(output.String())), permanently)
		if refused {
			return fmt.Errorf("%s: %w: %s (%w)", t, ErrNotDelivered, why, ErrRefused)
		}
		return fmt.Errorf("%s: %w: %s", t, ErrNotDelivered, why)
	}
}

// truncatingWriter keeps only the beginning of what is written.
type truncatingWriter struct {
	strings.Builder
	maxBytes int
}

func (c *truncatingWriter) Write(p []byte) (int, error) {
	c.Builder.Write(p[:min(len(p), c.maxBytes-c.Len())])
	return len(p), nil
}

// errReported is returned when the reason was already written to the output.
var errReported = errors.New("the message was not delivered")

// Serve is the child's side: it reads one order, delivers it, and writes the
// reason of a failure to out. It changes the HTTP client of the whole process,
// so the process must do nothing else.
func Serve(in io.Reader, out io.Writer) error {
	var o order
	if err := json.NewDecoder(io.LimitReader(in, 1<<20)).Decode(&o); err != nil {
		return fmt.Errorf("read order: %v", err)
	}
	http.DefaultClient = &http.Client{Timeout: deliverTimeout}
	if why := send(o); why != "" {
		fmt.Fprintln(out, why)
		return errReported
	}
	return nil
}

// send returns why the message was not delivered, or "". It takes the HTTP status from the transport, because the
// library's errors are only text.
func send(o order) (why string) {
	defer func(before http.RoundTripper) { http.DefaultTransport = before }(http.DefaultTransport)
	o.status = new(int)
	http.DefaultTransport = o.bound(http.DefaultTransport)
	why = sendByScheme(o)
	switch {
	case why == "" || *o.status < http.StatusBadRequest:
		return why
	case isPermanent(*o.status):
		return answered(*o.status) + permanently
	}
	return answered(*o.status)
}

func sendByScheme(o order) (why string) {
	defer func() {
		if recover() != nil { // the library's zulip panics if the request fails
			why = "it could not be reached"
		}
	}()
	if err := CheckService(o.URL); err != nil {
		return err.Error()
	}
	if hook := teamsWorkflow(o.URL); hook != "" {
		return reason(sendTeams(hook, o))
	}
	switch scheme, _, _ := strings.Cut(o.URL, ":"); strings.ToLower(scheme) {
	case "smtp":
		return sendMail(o)
	case "matrix":
		return sendMatrix(o)
	case "telegram":
		return sendTelegram(o)
	case "discord":
		http.DefaultTransport = discordTransport{http.DefaultTransport}
	case "zulip":
		http.DefaultTransport = zulipTransport{http.DefaultTransport}
	case "join":
		http.DefaultTransport = joinTransport{http.DefaultTransport}
	}
	return sendWithLibrary(o)
}

func sendWithLibrary(o order) (why string) {
	service, err := openService(o.URL)
	if err != nil {
		return wrongForm
	}
	return reason(sendBy(service, o))
}

var errRedirect = errors.New("a redirect drops the message")

// bounded reads at most maxResponse bytes of a response. It refuses a redirect that drops the message,
// because the login page behind it would return 200.
type bounded struct {
	http.RoundTripper
	status *int
}

func (o order) bound(transport http.RoundTripper) bounded { return bounded{transport, o.status} }

func (b bounded) RoundTrip(r *http.Request) (*http.Response, error) {
	*b.status = 0
	if r.Response != nil && r.Response.Request.Method != r.Method {
		return nil, errRedirect
	}
	resp, err := b.RoundTripper.RoundTrip(r)
	if err != nil {
		return nil, err
	}
	*b.status = resp.StatusCode
	resp.Body = struct {
		io.Reader
		io.Closer
	}{io.LimitReader(resp.Body, maxResponse), resp.Body}
	return resp, nil
}
