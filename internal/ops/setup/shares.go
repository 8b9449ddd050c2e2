package setup

import (
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/sys/mounts"
)

// systemd examines each path of ReadWritePaths=, even with "-", so a unit that names a share cannot start while the server
// is off. It does not examine the mounts below such a path, and leaves them writable.

// writableLines opens the sandbox for writableDirs, without naming a path on the share of a store.
func writableLines(cfg config.Config, table mounts.Table) string {
	dirs := writableDirs(cfg)
	for i, dir := range dirs {
		if slices.ContainsFunc(cfg.Stores, func(s config.Store) bool { return isOnShareOf(s, dir, table) }) {
			dirs[i] = aboveShares(dir, table)
		}
	}
	var b strings.Builder
	for i, dir := range dirs {
		if dir != "/" && !slices.Contains(dirs[:i], dir) {
			fmt.Fprintf(&b, "ReadWritePaths=%s\n", quoteForUnit("-"+dir))
		}
	}
	if slices.Contains(dirs, "/") {
		b.WriteString("# A store's share is mounted directly below /.\nProtectSystem=full\n")
		for _, dir := range []string{"/run", "/var"} {
			if !slices.Contains(dirs, dir) {
				fmt.Fprintf(&b, "ReadOnlyPaths=%s\n", dir)
			}
		}
	}
	return b.String()
}

// storeDir returns "" for a bucket.
func storeDir(s config.Store) string {
	if u, err := url.Parse(s.URL); err == nil && u.Scheme == "file" {
		return u.Path
	}
	return ""
}

func isOnShareOf(s config.Store, path string, table mounts.Table) bool {
	share := table.Of(storeDir(s))
	return share.MayBlock() && table.Of(path).ID == share.ID
}

// aboveShares returns the nearest directory above dir whose mount cannot block.
func aboveShares(dir string, table mounts.Table) string {
	for m := table.Of(dir); m.MayBlock(); m = table.Of(dir) {
		dir = filepath.Dir(m.Point)
	}
	return dir
}

// UnitWarnings is a check for config.Warnings. It finds the drop-ins of the agent's unit that name the share of a store.
func UnitWarnings(c *config.Config, warn func(field, text string)) {
	systemd{root: "/"}.warnOfShares(c, mounts.Read(), warn)
}

func (s systemd) warnOfShares(c *config.Config, table mounts.Table, warn func(field, text string)) {
	own := filepath.Join(s.root, dropInPath)
	files, _ := filepath.Glob(filepath.Join(filepath.Dir(own), "*.conf")) // the pattern is valid
	for _, file := range files {
		text, _ := os.ReadFile(file) // only root may read some
		paths := readWritePaths(string(text))
		remedy := "Run `swarmdr setup` on this host while the mount works."
		if file != own {
			remedy = "Remove the path from that file. " + remedy
		}
		for i, store := range c.Stores {
			if slices.ContainsFunc(paths, func(path string) bool { return isOnShareOf(store, path, table) }) {
				warn(fmt.Sprintf("stores[%d]", i), fmt.Sprintf("The agent cannot start during an outage of the mount %s, because of ReadWritePaths= in %s. %s",
					table.Of(storeDir(store)).Point, file, remedy))
			}
		}
	}
}

var unitWord = regexp.MustCompile(`"[^"]*"|\S+`)

func readWritePaths(unit string) (paths []string) {
	for line := range strings.Lines(unit) {
		if key, value, _ := strings.Cut(line, "="); strings.TrimSpace(key) == "ReadWritePaths" {
			for _, word := range unitWord.FindAllString(value, -1) {
				paths = append(paths, strings.ReplaceAll(strings.TrimLeft(strings.Trim(word, `"`), "-+"), "%%", "%"))
			}
		}
	}
	return paths
}
