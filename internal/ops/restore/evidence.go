package restore

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"strings"

	"github.com/swarmdr/swarmdr/internal/docker/dockerd"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/sys/textfile"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// Evidence returns this manager's identity, the position of its log, and any status that dockerd
// reports before ctx is done. It needs no unlock key. An empty dir means this manager's swarm
// directory.
func Evidence(ctx context.Context, h *host.Host, dir string) (*recovery.Position, error) {
	client, err := h.Engine()
	if err != nil {
		return nil, err
	}
	if dir, err = h.SourceDir(ctx, dir); err != nil {
		return nil, err
	}
	pos, err := recovery.ReadPosition(dir)
	if err != nil {
		return nil, err
	}
	pos.Hostname, _ = os.Hostname()
	if pos.Hold, err = dockerd.ReadHold(h.Config.StateDir); err != nil {
		return nil, err
	}
	pos.Addrs, _ = hostAddrs() // unknown to a child of an agent whose unit allows no netlink
	pos.Ask(ctx, engine.OwnDaemon{Daemon: engine.Daemon{Client: client}})
	return pos, nil
}

// hostID identifies this host by its name and machine ID.
func hostID() string {
	name, _ := os.Hostname()
	id, _ := os.ReadFile("/etc/machine-id")
	return name + " " + string(bytes.TrimSpace(id))
}

func hostAddrs() ([]netip.Addr, error) {
	list, err := net.InterfaceAddrs()
	if err != nil {
		return nil, fmt.Errorf("list addresses of this host: %w", err)
	}
	var addrs []netip.Addr
	for _, a := range list {
		if prefix, err := netip.ParsePrefix(a.String()); err == nil {
			addrs = append(addrs, prefix.Addr())
		}
	}
	return addrs, nil
}

// namedDaemon adapts the dockerd of another manager. Over ssh it can also read that manager's
// evidence.
func namedDaemon(m host.Manager) recovery.NamedDaemon {
	d := recovery.NamedDaemon{Name: m.Name, Host: m.Target, Daemon: engine.Daemon{Client: m.Client}}
	if url := m.Client.Host(); strings.HasPrefix(url, "ssh://") {
		d.Position = func(ctx context.Context) (*recovery.Position, error) {
			pos, err := engine.RemotePosition(ctx, url)
			if pos != nil && pos.Hostname == "" {
				pos.Hostname = m.Name
			}
			return pos, err
		}
		d.IsEmptyDir = func(ctx context.Context, path string) (bool, error) { return engine.RemoteIsEmptyDir(ctx, url, path) }
	}
	return d
}

func readSurvivors(args []string, stdin io.Reader) ([]recovery.Position, error) {
	var all []recovery.Position
	for _, arg := range args {
		pos, err := readSurvivor(arg, stdin)
		if err != nil {
			return nil, err
		}
		all = append(all, *pos)
	}
	return all, nil
}

func readSurvivor(arg string, stdin io.Reader) (*recovery.Position, error) {
	if name, dir, ok := strings.Cut(arg, "="); ok {
		pos, err := recovery.ReadPosition(dir)
		if err != nil {
			return nil, fmt.Errorf("survivor %s: %w", name, err)
		}
		pos.Hostname = name
		return pos, nil
	}
	data, err := readFileOrStdin(arg, stdin)
	if err != nil {
		return nil, fmt.Errorf("read survivor: %w", err)
	}
	pos := &recovery.Position{}
	if err := json.Unmarshal(data, pos); err != nil || pos.NodeID == "" {
		return nil, host.Usagef("--survivor %s: expected the output of `swarmdr recover evidence -o json` from that manager", arg)
	}
	return pos, nil
}

func readFileOrStdin(path string, stdin io.Reader) ([]byte, error) {
	if path == "-" {
		return textfile.ReadAll(stdin, "stdin")
	}
	return textfile.Read(path)
}
