package configcheck

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/store/s3"
	"github.com/swarmdr/swarmdr/internal/sys/mounts"
)

// HostWarnings is a check for config.Warnings. It finds the files and programs that this host lacks. These
// are not errors, because a configuration may be checked before they are installed, or on another
// host.
func HostWarnings(c *config.Config, warn func(field, text string)) {
	checkFile := func(field, path string) {
		if text := fileWarning(path); text != "" {
			warn(field, text)
		}
	}
	if !config.IsInMemory(c.UnlockKeyFile) {
		checkFile("unlock_key_file", c.UnlockKeyFile)
	}
	checkFile("drill.identity_file", c.Drill.IdentityFile)
	checkFile("notify.urls_file", c.Notify.URLsFile)
	for i, s := range c.Stores {
		field := fmt.Sprintf("stores[%d].credentials_file", i)
		checkFile(field, s.CredentialsFile)
		if filepath.IsAbs(s.CredentialsFile) && fileWarning(s.CredentialsFile) == "" && s3.LacksKeys(s.CredentialsFile, s.Profile) {
			warn(field, s.CredentialsFile+" has no keys for this store. Write aws_access_key_id and aws_secret_access_key there, or correct the store's profile.")
		}
	}
	for i, h := range c.Notify.Heartbeats {
		checkFile(fmt.Sprintf("notify.heartbeats[%d].url_file", i), h.URLFile)
	}
	for field, argv := range c.Commands() {
		if text := programWarning(argv[0]); text != "" {
			warn(field, text)
		}
	}
	if _, err := exec.LookPath(c.Volumes.Restic); c.Volumes.Restic != "" && err != nil {
		warn("volumes.restic", c.Volumes.Restic+" is not a program on this host. Install restic, or correct the path.")
	}
	for i, dir := range c.Volumes.BindPaths {
		if mounts.Read().Of(dir).MayBlock() { // the agent must start while a NAS is off
			continue
		}
		if _, err := os.Stat(dir); errors.Is(err, fs.ErrNotExist) && !c.Volumes.TaskBinds { // setup copies the paths of other managers
			warn(fmt.Sprintf("volumes.bind_paths[%d]", i), dir+" does not exist on this host. Create the directory, or correct the path.")
		}
	}
	if dir := filepath.Join(c.SwarmDir, "swarm"); c.SwarmDir != "" && exists(filepath.Join(dir, "raft")) && !exists(filepath.Join(c.SwarmDir, "raft")) {
		warn("swarm_dir", "This is dockerd's data root, not the swarm directory. Write "+dir+".")
	}
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// fileWarning leaves relative paths to config.Warnings.
func fileWarning(path string) string {
	if !filepath.IsAbs(path) {
		return ""
	}
	info, err := os.Stat(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return path + " does not exist on this host. Create the file, or correct the path."
	case err == nil && info.IsDir():
		return path + " is a directory. Write the path of a file."
	case err == nil && info.Mode().IsRegular() && info.Size() == 0:
		return path + " is empty. Fill the file, or correct the path."
	}
	return ""
}

// programWarning does not quote the name: if it is a whole command line, it may contain a secret.
func programWarning(name string) string {
	_, err := exec.LookPath(name)
	switch {
	case err != nil && strings.ContainsAny(name, " \t"):
		return "The first item contains a space, and is taken as the name of one program. Separate the words with commas, as in [systemctl, start, docker]."
	case strings.Contains(name, "/") && !filepath.IsAbs(name):
		return "The program's path is relative, and ~ is not expanded. Write the absolute path."
	case errors.Is(err, exec.ErrNotFound), errors.Is(err, fs.ErrNotExist):
		return "The program was not found on this host. Install it, or write its absolute path."
	}
	return ""
}
