package drill

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
)

// Inside runs the sandbox: it reads orders from in, one per line, and writes the replies to out. It
// returns at the end of in, which terminates the sandbox. It must be the first process of its own
// process namespace, and alone in its mount, network and UTS namespaces, because it changes all of
// them.
func Inside(in io.Reader, out io.Writer) error {
	if os.Getpid() != 1 {
		return errors.New("run the drill's sandbox: this command is internal")
	}
	h := &hostProcess{}
	orders := json.NewDecoder(bufio.NewReader(in))
	answers := json.NewEncoder(out)
	for {
		var o order
		if err := orders.Decode(&o); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return fmt.Errorf("read order: %w", err)
		}
		a, err := h.handle(o)
		if err != nil {
			a.Error = err.Error()
		}
		if err := answers.Encode(a); err != nil {
			return fmt.Errorf("write answer: %w", err)
		}
	}
}

// hostProcess is the first process in the sandbox.
type hostProcess struct {
	spec                hostSpec
	dockerd, containerd *daemon
	// driver is a classic storage driver. If it is empty, each container gets a full copy of its image.
	driver string
}

func (h *hostProcess) handle(o order) (answer, error) {
	switch o.Do {
	case doSetUp:
		if o.Host == nil {
			return answer{}, errors.New("set up the sandbox: the request names no host")
		}
		h.spec = *o.Host
		return answer{}, h.setUp()
	case doStart:
		return answer{}, h.start()
	case doStop:
		return answer{}, h.stop()
	case doInspect:
		closed, err := inspect()
		return answer{Closed: closed}, err
	case doExplain:
		return answer{Ended: h.dockerd.exitReason()}, nil
	}
	return answer{}, fmt.Errorf("unknown order %q", o.Do)
}
