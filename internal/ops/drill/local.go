package drill

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"

	"github.com/swarmdr/swarmdr/internal/sys/durable"
	"github.com/swarmdr/swarmdr/internal/sys/textfile"
)

// addressesOf returns the addresses that dockerd expects on a manager's host: the advertised address,
// which may belong to a router in front of the host, and the configured addresses for listening and
// sending.
func addressesOf(swarm fs.FS, advertised string) ([]string, error) {
	host, _, err := net.SplitHostPort(advertised)
	if err != nil {
		return nil, fmt.Errorf("address of the manager: %w", err)
	}
	all := []string{host}
	data, err := textfile.ReadFS(swarm, "docker-state.json")
	if errors.Is(err, fs.ErrNotExist) {
		return all, nil
	}
	if err != nil {
		return nil, fmt.Errorf("read docker-state.json: %w", err)
	}
	state := struct{ ListenAddr, LocalAddr, DataPathAddr string }{}
	_ = json.Unmarshal(data, &state)                    // an empty or half-written file counts as missing
	listen, _, _ := net.SplitHostPort(state.ListenAddr) // empty if not configured
	for _, text := range []string{listen, state.LocalAddr, state.DataPathAddr} {
		ip, err := netip.ParseAddr(text)
		if err == nil && !ip.IsUnspecified() && !slices.Contains(all, text) {
			all = append(all, text)
		}
	}
	return all, nil
}

// setLocalAddress writes the sandbox's address into dockerd's record of its swarm if the record has
// none. Otherwise a manager that once joined would use the address with the route to its remote (moby
// daemon/cluster/cluster.go, newNodeRunner), but the sandbox has no routes.
func setLocalAddress(dir, address string) error {
	path := filepath.Join(dir, "docker-state.json")
	data, err := textfile.Read(path)
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("read docker-state.json: %w", err)
	}
	fields := map[string]any{}
	if err := json.Unmarshal(data, &fields); err != nil {
		return fmt.Errorf("read docker-state.json: %v", err)
	}
	if local, _ := fields["LocalAddr"].(string); local != "" {
		return nil
	}
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		return fmt.Errorf("address of the manager: %w", err)
	}
	fields["LocalAddr"], fields["RemoteAddr"] = host, ""
	if data, err = json.Marshal(fields); err != nil {
		return fmt.Errorf("write docker-state.json: %w", err)
	}
	return durable.WriteFile(path, data, 0o600)
}
