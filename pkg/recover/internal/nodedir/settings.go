package nodedir

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"os"
	"path/filepath"

	"github.com/swarmdr/swarmdr/internal/sys/durable"
	"github.com/swarmdr/swarmdr/internal/sys/textfile"
	"github.com/swarmdr/swarmdr/pkg/recover/internal/hostport"
)

// Settings are the fields of docker-state.json that a recovery must keep.
type Settings struct {
	ListenAddr, AdvertiseAddr, DataPathAddr, LocalAddr string
}

// ReadSettings returns zero settings if the file is missing or damaged.
func ReadSettings(dir string) (Settings, error) {
	s := Settings{}
	data, err := readSettingsFile(os.DirFS(dir))
	if err != nil || data == nil {
		return s, err
	}
	return s, json.Unmarshal(data, &s)
}

// readSettingsFile returns nil if the file is missing, empty or half written, as after a full disk or
// a power loss. dockerd starts without the file, but not with a damaged one.
func readSettingsFile(fsys fs.FS) ([]byte, error) {
	data, err := textfile.ReadFS(fsys, SettingsFile)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	if fields := map[string]any{}; json.Unmarshal(data, &fields) != nil || fields == nil {
		data = nil
	}
	return data, nil
}

// copySettings copies docker-state.json for a manager whose address changes from one to
// another; they may be the same. It keeps fields that it does not know. If the file is
// missing, as after a force-new-cluster that failed, it writes a new one. own are the
// addresses of the host.
func copySettings(src fs.FS, dst, from, to string, own ...netip.Addr) error {
	fields := map[string]any{}
	data, err := readSettingsFile(src)
	if err != nil {
		return err
	}
	if data != nil {
		if err := json.Unmarshal(data, &fields); err != nil {
			return fmt.Errorf("read %s: %v", SettingsFile, err)
		}
	}
	fields["JoinInProgress"] = false
	if data == nil || from != to {
		listen, _ := fields["ListenAddr"].(string)
		fields["AdvertiseAddr"], fields["DataPathAddr"] = to, ""
		fields["ListenAddr"] = hostport.Listen(listen, from, to, own)
	}
	if local, _ := fields["LocalAddr"].(string); data == nil || from != to || (local != "" && !hostport.IsOwn(local, own)) {
		listen, _ := fields["ListenAddr"].(string)
		fields["LocalAddr"] = hostport.Local(local, listen, to, own)
	}
	// The manager must not dial the remote that it once joined through. But if it has no
	// local address it needs the remote: it takes the address with the route to the
	// remote, and without a remote the one with the route to 8.8.8.8, which may not exist
	// (moby daemon/cluster/cluster.go, newNodeRunner).
	if local, _ := fields["LocalAddr"].(string); local != "" {
		fields["RemoteAddr"] = ""
	}
	data, err = json.Marshal(fields)
	if err != nil {
		return err
	}
	return durable.WriteFile(filepath.Join(dst, SettingsFile), data, 0o600)
}
