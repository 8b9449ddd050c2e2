package setup

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/swarmdr/swarmdr/internal/docker/dockerd"
	"github.com/swarmdr/swarmdr/internal/host"
)

const (
	dataRootPath = unitDir + "/" + unitName + ".d/data-root.conf"
	dataRootHead = "# Written by swarmdr whenever Docker's data root moves. Put your own lines into another file.\n[Service]\n"
)

// FollowDataRoot gives the agent's unit access to dockerd's current data root, and restarts the agent. It must run
// outside of that unit.
func FollowDataRoot(ctx context.Context, h *host.Host) error {
	client, err := h.Engine()
	if err != nil {
		return err
	}
	st, err := client.Status(ctx)
	if err != nil {
		return err
	}
	// On a failed disk, a new agent could not read its certificate, and so could not report the disk.
	if _, err := os.Stat(filepath.Join(st.DataRoot, "swarm")); errors.Is(err, syscall.EIO) {
		return nil
	}
	for _, f := range (systemd{root: "/"}).dataRootFiles(st.DataRoot, h.EngineSettings(ctx).DataRoot) {
		if f.IsCurrent() {
			continue
		}
		if _, err = f.Write(); err == nil {
			_, err = systemctl(ctx, "daemon-reload")
		}
	}
	// Even without the drop-in, a new agent can read a data root that is not hidden.
	_, restartErr := systemctl(ctx, "try-restart", unitName)
	return errors.Join(err, restartErr)
}

// dataRootFiles returns the drop-in for a data root, unless the unit needs none and has none.
func (s systemd) dataRootFiles(root, configured string) []File {
	lines := dataRootLines(root, configured)
	if lines == "" && !s.existsIn(dataRootPath, "/") {
		return nil
	}
	return []File{{Path: filepath.Join(s.root, dataRootPath), Kind: Unit, data: []byte(dataRootHead + lines)}}
}

// dataRootLines opens the sandbox for root, the path that dockerd reports. The path in dockerd's configuration may be
// a link to it, and is needed while dockerd is down.
func dataRootLines(root, configured string) string {
	var b strings.Builder
	hasHiddenLink := configured != root && isHidden(configured) && resolve(configured) == root
	if isHidden(root) || hasHiddenLink {
		b.WriteString("ProtectHome=tmpfs\n") // hides as much as "yes", which allows no mount below it
	}
	if hasHiddenLink {
		fmt.Fprintf(&b, "BindReadOnlyPaths=%s:%s\n", quoteForUnit("-"+root), quoteForUnit(configured))
	}
	if root == dockerd.DefaultDataRoot {
		return b.String()
	}
	key := "ReadWritePaths"
	if isHidden(root) {
		key = "BindPaths"
	} else if hasPrivateParent(root) {
		b.WriteString("CapabilityBoundingSet=CAP_DAC_READ_SEARCH\n")
	}
	fmt.Fprintf(&b, "%s=%s\n", key, quoteForUnit("-"+root))
	fmt.Fprintf(&b, "ReadOnlyPaths=%s\n", quoteForUnit("-"+root+"/swarm"))
	return b.String()
}

// isHidden also follows a link such as that from /home to /var/home, as systemd does.
func isHidden(path string) bool {
	return slices.ContainsFunc(dockerd.HiddenDirs, func(dir string) bool {
		return isBelow(path, dir) || isBelow(path, resolve(dir))
	})
}

func resolve(path string) string {
	if resolved, err := filepath.EvalSymlinks(path); err == nil {
		return resolved
	}
	return path
}

// hasPrivateParent reports whether root needs a capability to reach path.
func hasPrivateParent(path string) bool {
	for dir := filepath.Dir(path); dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		var st unix.Stat_t
		if unix.Stat(dir, &st) == nil && st.Uid != 0 && st.Mode&unix.S_IXOTH == 0 {
			return true
		}
	}
	return false
}

func quoteForUnit(value string) string { return strconv.Quote(strings.ReplaceAll(value, "%", "%%")) }
