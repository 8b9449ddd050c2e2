package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/swarmdr/swarmdr/internal/docker/imagearchive"
	"github.com/swarmdr/swarmdr/internal/docker/sandbox"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/volume"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/inventory"
	"github.com/swarmdr/swarmdr/internal/store/restic"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/durable"
	"github.com/swarmdr/swarmdr/internal/sys/errlist"
	"github.com/swarmdr/swarmdr/internal/sys/units"
	"github.com/swarmdr/swarmdr/internal/sys/words"
)

// Verified is the result of a trial restore of one service's data on one node.
type Verified struct {
	Service  string `json:"service"`
	Hostname string `json:"hostname,omitempty"`
	// Backup is the name of the backup, and is empty if there is none.
	Backup  string          `json:"backup,omitempty"`
	Started time.Time       `json:"started,omitzero"`
	Method  workload.Method `json:"method,omitempty"`
	Bytes   int64           `json:"bytes,omitempty"`
	MS      int64           `json:"ms"`
	Error   string          `json:"error,omitempty"`
	// MethodName is the method as the screens show it.
	MethodName string `json:"method_name,omitempty"`
	// Cautions are doubts that a trial restore cannot remove.
	Cautions []string `json:"cautions,omitempty"`
}

// Verification is the result of Verify.
type Verification struct {
	Backups []Verified
	// Verdicts has what the backups show for each service. It lacks what depends on the drills.
	Verdicts []inventory.Verdict
}

// VerifyOptions define a run of Verify.
type VerifyOptions struct {
	volume.Source
	Cluster string
	// Scratch is a directory for the restored files. If it is empty, they are kept in private memory.
	Scratch string
	// Progress is required.
	Progress func(string)
}

// ErrNotRestorable is returned by Verify if a service would not get all the data that is requested, or if
// there is data but nothing to restore.
var ErrNotRestorable = errors.New("the data of a service cannot be restored")

// Verify restores the newest backup of each service that requests one into scratch space, has restic
// compare the files with their hashes, and removes them. It runs no restore command.
func Verify(ctx context.Context, h *host.Host, model *workload.Model, o VerifyOptions) (result Verification, failed error) {
	inv, index, err := volume.ReadSnapshotInventory(ctx, h, o.Cluster, model, o.At)
	if err != nil {
		return result, err
	}
	result.Verdicts = inv.Judge(inventory.Evidence{})
	chosen, unprotected := chooseToVerify(inv)
	for _, c := range chosen {
		begin := time.Now()
		v := Verified{Service: c.service, Hostname: c.hostname}
		err := c.err
		if b := c.backup; err == nil {
			v.Backup, v.Started, v.Method, v.Bytes, v.Cautions = b.Name(), b.Started, b.Method, b.Bytes, b.Cautions()
			v.MethodName = b.DescribeMethod()
			err = o.verify(ctx, h, index, b)
		}
		v.MS, v.Error = time.Since(begin).Milliseconds(), errlist.Text(err)
		if err != nil {
			failed = errors.Join(failed, fmt.Errorf("%w: %s: %w", ErrNotRestorable, volume.Describe(v.Service, v.Hostname), err))
		}
		result.Backups = append(result.Backups, v)
	}
	if ctx.Err() != nil {
		return result, context.Cause(ctx)
	}
	if len(result.Backups) == 0 && len(unprotected) > 0 {
		return result, fmt.Errorf("%w: there is no backup of %s", ErrNotRestorable, words.List(slices.Compact(unprotected)))
	}
	return result, failed
}

// toVerify is a backup to restore, or else the reason why requested data has none.
type toVerify struct {
	service, hostname string
	backup            *volumes.Backup
	err               error
}

// chooseToVerify also names the services with data of which no backup is requested.
func chooseToVerify(x *inventory.Inventory) (all []toVerify, unprotected []string) {
	for _, s := range x.Services {
		for _, n := range x.DataNeeds(s) {
			switch c := n.Coverage; {
			case c.IsUnprotected():
				unprotected = append(unprotected, s.Name)
			case n.Usable && slices.ContainsFunc(all, func(v toVerify) bool { return v.backup == n.Backup }): // replicas on a share
			case n.Usable:
				all = append(all, toVerify{service: s.Name, hostname: c.Hostname, backup: n.Backup})
			case errorOfNeed(n) != nil:
				all = append(all, toVerify{service: s.Name, hostname: c.Hostname, err: errorOfNeed(n)})
			}
		}
	}
	hasArchive := map[string]bool{} // services may share the restic snapshot of an image
	for _, s := range x.Model.Services() {
		for _, b := range x.ImageBackups(s) {
			if !hasArchive[b.Dump] {
				hasArchive[b.Dump] = true
				all = append(all, toVerify{service: b.Service, hostname: b.Hostname, backup: b})
			}
		}
	}
	return all, unprotected
}

// errorOfNeed returns an error if backups of the data are requested, but a drill has none that it could test.
func errorOfNeed(n inventory.Need) error {
	c := n.Coverage
	switch {
	case !c.Requested, n.Usable, n.State == inventory.Protected:
		return nil
	case len(c.Suspect) > 0:
		return fmt.Errorf("%w: %s", volume.ErrSuspect, strings.Join(c.Suspect, "; "))
	}
	return errors.New(n.Reason)
}

func (o VerifyOptions) verify(ctx context.Context, h *host.Host, index *volumes.Index, b *volumes.Backup) (err error) {
	report := volume.StepsOf(o.Progress, b.Service, b.Hostname)
	r, err := o.Open(ctx, h, index, b)
	if err != nil {
		return err
	}
	step := "restoring " + units.Size(b.Bytes)
	report(step)
	r.Progress = func(done, _ int64) { report(step + ": " + units.Size(done)) }
	for _, id := range b.SnapshotIDs() {
		restore := func(dir string) error {
			r.CacheDir = filepath.Join(dir, "cache") // a new one, so that everything is read from the store
			err := r.Restore(ctx, id, nestedPaths(b, id), filepath.Join(dir, "files"))
			if err != nil || b.Method != workload.Save {
				return err
			}
			return checkArchive(filepath.Join(dir, "files", restic.DumpFile), b)
		}
		if o.Scratch == "" {
			err = inMemory(sizeOf(b, id), restore)
		} else {
			err = onDisk(ctx, o.Scratch, restore)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func checkArchive(path string, b *volumes.Backup) error {
	archive, err := os.Open(path)
	if err != nil {
		return err
	}
	defer archive.Close()
	return imagearchive.Copy(io.Discard, archive, b.CheckedFingerprint())
}

// nestedPaths returns the paths of b in a snapshot that has the data of other services too, or nil.
func nestedPaths(b *volumes.Backup, id string) []string {
	parts := slices.DeleteFunc(slices.Clone(b.Parts), func(p volumes.Part) bool { return p.Snapshot != id })
	if len(parts) == 1 && parts[0].Nested {
		return parts[0].Paths()
	}
	return nil
}

// sizeOf returns the bytes that the files in a snapshot of b take. Earlier versions have recorded only the total.
func sizeOf(b *volumes.Backup, id string) (size int64) {
	for _, p := range b.Parts {
		if p.Snapshot == id {
			size = max(size, p.Size+p.Padding(volumes.UsualBlockSize))
		}
	}
	if id == b.Dump {
		size = b.DumpBytes
	}
	return cmp.Or(size, b.Bytes)
}

// ErrTooLarge means that a backup needs more than half of the available memory.
var ErrTooLarge = errors.New("it is too large to restore in memory")

// inMemory runs work in a thread that has a private tmpfs, which its children inherit. The kernel frees
// the files when the thread and the children have exited, even after a SIGKILL.
func inMemory(size int64, work func(dir string) error) error {
	available, err := sandbox.AvailableMemory()
	if err != nil {
		return err
	}
	limit := available / 2
	if size > limit {
		return fmt.Errorf("%w: %s", ErrTooLarge, units.Size(size))
	}
	return sandbox.OnThread(func() error {
		err := unix.Unshare(unix.CLONE_NEWNS)
		if err == nil {
			err = unix.Mount("", "/", "", unix.MS_REC|unix.MS_SLAVE, "")
		}
		if err == nil {
			err = unix.Mount("swarmdr", scratchMount, "tmpfs", unix.MS_NOSUID|unix.MS_NODEV|unix.MS_NOEXEC, fmt.Sprintf("mode=0700,size=%d", limit))
		}
		if err != nil {
			return fmt.Errorf("create private memory: %w", err)
		}
		return errors.Join(work(scratchMount), unix.Unmount(scratchMount, unix.MNT_DETACH))
	})
}

// scratchMount is a directory that every host has, and that restic does not need.
const scratchMount = "/sys/fs"

// onDisk runs work in an empty directory below scratch, and then removes the directory. It first removes what a
// killed run has left.
func onDisk(ctx context.Context, scratch string, work func(dir string) error) error {
	lock, err := durable.Lock(ctx, filepath.Join(scratch, "swarmdr-drill.lock"))
	if err != nil {
		return err
	}
	defer lock.Close()
	dir := filepath.Join(scratch, "swarmdr-drill")
	if err := errors.Join(durable.Remove(dir), durable.MkdirAll(dir)); err != nil {
		return err
	}
	return errors.Join(work(dir), durable.Remove(dir))
}
