package cause

import (
	"fmt"
	"path"
	"slices"

	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
	"github.com/swarmdr/swarmdr/internal/sys/words"
)

// These causes are critical even if the state of the quorum is unknown.
const (
	CodeEmptyRoot  = "data-root-empty"
	CodeDiskFailed = "disk-failed"
)

func (e Evidence) diskFailed() *Cause {
	if e.Disk.Error == "" {
		return nil
	}
	replace := Fix{Text: "If the disk is lost, run `" + plan + "` on a working manager, or on a new host if there is none."}
	if e.State != Down { // a plan replaces no node that is still connected
		replace = Fix{"If the disk is lost, stop dockerd here. Then run `" + plan + "` on a working manager, or on a new host if there is none.", e.Control.Stop}
	}
	return &Cause{
		Problem: fmt.Sprintf("The disk of %s fails: %s.", e.Disk.DataRoot, e.Disk.Error),
		Fixes: []Fix{
			{"Read the kernel's messages. If you can repair the disk or its file system, do that and reboot. Its data is newer than any backup.", []string{"dmesg --level=emerg,alert,crit,err | tail -n 30"}},
			replace,
		},
	}
}

func (e Evidence) dataRootEmpty() *Cause {
	if e.LostDir == "" {
		return nil
	}
	return &Cause{
		Problem:  "This host was a manager, but Docker's data root contains no swarm now.",
		Detail:   "Do not run `docker swarm init`.",
		Evidence: []string{"The manager's files were in " + e.LostDir + "."},
		Fixes: []Fix{
			{"Check the disk of " + path.Dir(e.LostDir) + ". If it is not mounted, mount it while dockerd is stopped.", e.restart("mount -a")},
			{"If the files are lost, plan the recovery on a working manager, or here if there is none. FILE is the recovery kit.", []string{plan + " --kit FILE"}},
			{"If this host has left the swarm on purpose, confirm that.", []string{"swarmdr recover accept"}},
		},
	}
}

// Database is a damaged bbolt file.
type Database struct {
	Path, Damage string
	// Contents describes what is lost with the file.
	Contents string
}

// DatabaseKind describes bbolt files that dockerd creates again if they are missing.
type DatabaseKind struct {
	// Pattern is a glob below the data root. Contents is what is lost with such a file.
	Pattern, Contents string
}

// DatabaseKinds lists the databases of Docker Engine 20.10 to 29, except tasks.db.
func DatabaseKinds() []DatabaseKind {
	const builds = "the cache and history of builds"
	return []DatabaseKind{
		{"volumes/metadata.db", "the labels and options that Docker lists for this host's volumes (their data stays)"},
		{"network/files/local-kv.db", "this host's local networks (the swarm's networks stay)"},
		{"buildkit/*.db", builds},
		{"buildkit/*/*.db", builds},
		{"image/*.db", "cached details of images"},
		{"containerd/daemon/*/meta*.db", "the images and containers that containerd stores"},
	}
}

func (e Evidence) databaseDamaged() *Cause {
	if len(e.Databases) == 0 {
		return nil
	}
	crash := e.quote("panic", "fatal error", "database", "checksum", "file size", ".db", "containerd")
	c := &Cause{Evidence: crash, harmless: len(crash) == 0} // some versions replace a damaged cache
	var names, lost, renames []string
	for _, db := range e.Databases {
		names = append(names, path.Base(db.Path))
		lost = append(lost, db.Contents)
		renames = append(renames, "mv "+sanitize.ShellWord(db.Path)+" "+sanitize.ShellWord(db.Path+".damaged"))
		c.Evidence = append(c.Evidence, db.Path+": "+db.Damage)
	}
	c.Problem = fmt.Sprintf("dockerd has %s: %s.", words.Plural(len(names), "a damaged database", "damaged databases"), words.List(names))
	c.Fixes = []Fix{{
		"Rename each damaged file while dockerd is stopped, and dockerd creates an empty one. You lose " + words.List(slices.Compact(lost)) + ".",
		e.restart(renames...),
	}}
	return c
}
