package restore

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/base32"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/docker/dockerd"
	"github.com/swarmdr/swarmdr/internal/host"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// ErrNotOnlyManager is returned by PlanRetirement for a swarm with several managers.
var ErrNotOnlyManager = errors.New("only the single manager of a swarm can be retired")

// RetireOptions describe the move of the only manager.
type RetireOptions struct {
	// To is the manager's address on the new host, IP or IP:PORT.
	To         string
	Recipients host.Recipients
	// Progress receives a line for each step. It must not be nil, and is called concurrently.
	Progress func(text string)
}

// The steps of a retirement.
const (
	RetirePrepare    = "back up the data of all nodes while the services run"
	RetireBackUpData = "stop the services that write to that data, and back it up again"
	RetireStop       = "stop the agent and dockerd"
	RetireSnapshot   = "take the last backup"
	RetireRename     = "rename the swarm directory"
)

// RetireSteps returns the steps of a retirement in their order.
func RetireSteps(r *dockerd.Retirement) []string {
	if r.BacksUpData {
		return []string{RetirePrepare, RetireBackUpData, RetireStop, RetireSnapshot, RetireRename}
	}
	return []string{RetireStop, RetireSnapshot, RetireRename}
}

// PlanRetirement returns what Retire would do, or the retirement that has begun. It changes nothing.
func PlanRetirement(ctx context.Context, h *host.Host, o RetireOptions) (*dockerd.Retirement, error) {
	begun, err := dockerd.ReadRetirement(h.Config.StateDir)
	if err != nil || (begun != nil && o.To == "") {
		return begun, err
	}
	ip, port, err := splitAddress(o.To)
	if err != nil {
		return nil, err
	}
	if begun != nil {
		if joinAddress(ip, port, begun.To) != begun.To {
			return nil, host.Usagef("this manager is already retired for a move to %s. Omit --new-addr, or undo the retirement first", begun.To)
		}
		return begun, nil
	}
	if _, err := h.Stores(); err != nil {
		return nil, err
	}
	if _, err := o.Recipients.Parse(h.Config, ""); err != nil {
		return nil, err
	}
	t, err := Open(ctx, h, "")
	if err != nil {
		return nil, err
	}
	defer t.Close()
	e, err := recovery.Gather(ctx, t.gather)
	if err != nil {
		return nil, err
	}
	switch {
	case len(e.Peers) > 0:
		return nil, fmt.Errorf("%w, and this swarm has %d", ErrNotOnlyManager, len(e.Peers)+1)
	case e.OwnDir != "":
		return nil, fmt.Errorf("%w: %s instead of %s", recovery.ErrOtherDir, e.OwnDir, e.Dir)
	case e.Fixed != "":
		return nil, fmt.Errorf("%w: %s", recovery.ErrNoExchange, e.Fixed)
	}
	return newRetirement(ctx, h, e, joinAddress(ip, port, e.Contents.Address))
}

func newRetirement(ctx context.Context, h *host.Host, e *recovery.Evidence, to string) (*dockerd.Retirement, error) {
	r := &dockerd.Retirement{
		Hostname: e.Hostname, NodeID: e.Contents.NodeID, ClusterID: e.Contents.ClusterID, Dir: e.Dir,
		To: to, Workers: []string{},
	}
	if err := planRetiredData(ctx, h, e, r); err != nil {
		return nil, err
	}
	sum := sha256.Sum256(fmt.Appendf(nil, "retire %q", append([]string{hostID(), r.ClusterID, r.NodeID, r.Dir, r.To}, r.Stops...)))
	r.Token = strings.ToLower(base32.StdEncoding.EncodeToString(sum[:])[:10])
	if r.Kept = r.Dir + ".swarmdr-retired-" + r.Token; exists(r.Kept) { // the swarm has moved back since
		r.Kept += time.Now().UTC().Format("-20060102T150405Z")
	}
	for _, w := range e.Workers {
		r.Workers = append(r.Workers, w.Hostname)
	}
	return r, nil
}

func splitAddress(text string) (ip, port string, err error) {
	if at, err := netip.ParseAddrPort(text); err == nil && at.Port() != 0 && !at.Addr().IsUnspecified() {
		return at.Addr().String(), fmt.Sprint(at.Port()), nil
	}
	if text == "" {
		return "", "", host.Usagef("--new-addr is required: specify the IP address of the new host")
	}
	if addr, err := netip.ParseAddr(text); err == nil && !addr.IsUnspecified() {
		return addr.String(), "", nil
	}
	return "", "", host.Usagef("--new-addr %q: expected the IP address of the new host, or IP:PORT", text)
}

// joinAddress returns IP:PORT. If port is empty, it uses the port of the address old.
func joinAddress(ip, port, old string) string {
	_, oldPort, _ := net.SplitHostPort(old)
	return net.JoinHostPort(ip, cmp.Or(port, oldPort))
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}
