package restore

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/base32"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/docker/dockerd"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// ErrNotOnlyManager is returned by PlanRetirement for a swarm with several managers.
var ErrNotOnlyManager = errors.New("only the single manager of a swarm can be retired")

// RetireOptions describe the move of the only manager.
type RetireOptions struct {
	// To is the manager's address on the new host, IP or IP:PORT.
	To         string
	Recipients host.Recipients
	// Progress receives a line for each step. It must not be nil.
	Progress func(text string)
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
	return newRetirement(e, joinAddress(ip, port, e.Contents.Address))
}

func newRetirement(e *recovery.Evidence, to string) (r *dockerd.Retirement, err error) {
	r = &dockerd.Retirement{
		Hostname: e.Hostname, NodeID: e.Contents.NodeID, ClusterID: e.Contents.ClusterID, Dir: e.Dir,
		To: to, Workers: []string{},
	}
	sum := sha256.Sum256(fmt.Appendf(nil, "retire %q", []string{hostID(), r.ClusterID, r.NodeID, r.Dir, r.To}))
	r.Token = strings.ToLower(base32.StdEncoding.EncodeToString(sum[:])[:10])
	if r.Kept = r.Dir + ".swarmdr-retired-" + r.Token; exists(r.Kept) { // the swarm has moved back since
		r.Kept += time.Now().UTC().Format("-20060102T150405Z")
	}
	for _, w := range e.Workers {
		r.Workers = append(r.Workers, w.Hostname)
	}
	r.Data, err = localData(e)
	return r, err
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

// localData lists the data that the services need on this host, and then the other volumes. Those
// belong to plain containers, to VOLUME lines of images, or to services without a task.
func localData(e *recovery.Evidence) ([]dockerd.LocalData, error) {
	needs, err := e.Requirements()
	if err != nil {
		return nil, fmt.Errorf("find the local data of the services: %w", err)
	}
	volumes := filepath.Join(filepath.Dir(e.Dir), "volumes")
	entries, err := os.ReadDir(volumes)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("list the volumes: %w", err)
	}
	for _, entry := range entries {
		d := workload.Data{Kind: workload.Volume, Source: entry.Name()}
		if entry.IsDir() && !slices.ContainsFunc(needs, func(r workload.Requirement) bool { return r.Data == d }) {
			needs = append(needs, workload.Requirement{Data: d})
		}
	}
	all := []dockerd.LocalData{}
	for _, n := range needs {
		d := dockerd.LocalData{Service: n.Service, Kind: n.Kind, Source: n.Source}
		if n.Kind == workload.Bind {
			d.Path = n.Source
		} else if n.Kind == workload.Volume && !exists(filepath.Join(volumes, n.Source, "opts.json")) {
			d.Path = filepath.Join(volumes, n.Source, "_data")
		}
		all = append(all, d)
	}
	return all, nil
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}
