package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/restic"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/durable"
	"github.com/swarmdr/swarmdr/internal/sys/errkind"
	"github.com/swarmdr/swarmdr/internal/sys/units"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// source is a mount that can be backed up.
type source struct {
	workload.Data
	location
	isFile bool
	// These are set in a root. databases has absolute paths. patterns are the entries of Request.ExcludeFiles that
	// apply, and shielded are the databases in which they could match.
	databases          map[string]bool
	patterns, shielded []string
	// own are the places inside path that have swarmdr's own files, or belong to a NAS.
	own []string
	// isFreeOfNFS means that it has no share, and none of the files that an NFS client keeps for deleted ones.
	isFreeOfNFS bool
	// listed, if set, is the listing that has followed the upload.
	listed *listing
	// withheld are absolute patterns of the files that a base backup leaves out of its live upload.
	withheld []string
}

// contains reports whether the copy of s has a path.
func (s source) contains(path string) bool {
	return volumes.IsWithin(path, s.path) && !isWithinAny(path, s.own)
}

// ownPatterns returns the patterns of workload.MatchesFile for s.own.
func (s source) ownPatterns() (patterns []string) {
	for _, path := range s.own {
		patterns = append(patterns, restic.Literal(filepath.Join("/", path[len(s.path):])))
	}
	return patterns
}

// rootOf returns the index of the root whose copy has s.
func rootOf(roots []source, s source) int {
	return slices.IndexFunc(roots, func(root source) bool { return root.contains(s.path) })
}

// outermost returns the sources that are not inside another one. sources are ordered by path.
func outermost(sources []source) (roots []source) {
	for _, s := range sources {
		if rootOf(roots, s) < 0 {
			roots = append(roots, s)
		}
	}
	return roots
}

func (b *backup) backUp(ctx context.Context) error {
	if err := b.holdBandwidth(ctx); err != nil {
		return err
	}
	b.removePrefetched(ctx) // before the wait for a restore, whose download is then complete
	if err := b.holdMounts(ctx, durable.LockShared); err != nil {
		return err
	}
	recipients, err := snapshot.ParseRecipients(b.Recipients)
	if err != nil {
		return err
	}
	if b.sources, err = b.findSources(ctx); err != nil {
		return err
	}
	b.failed = b.inEachStore(ctx, func(r *repository) error {
		err := b.initOnce(ctx, r)
		if err == nil {
			b.addFastKeyOnce(ctx, r)
			b.repositories = append(b.repositories, r)
		}
		return err
	})
	if err := b.hold(ctx, repositoryLock, durable.LockShared); err != nil {
		return err
	}
	if len(b.repositories) > 0 {
		err = cmp.Or(b.run(ctx), b.checkPaths())
	}
	if err != nil || len(b.copies) == 0 {
		return errors.Join(append(b.failed, err)...)
	}
	b.addProblems(b.failed)
	b.result.Copies, b.result.Repository = b.copies, b.copies[0].Repository
	b.result.Key, err = volumes.EncryptKey(b.repositories[0].Password, recipients)
	return err
}

func (w *worker) addProblems(errs []error) {
	for _, err := range errs {
		w.result.Problems = append(w.result.Problems, err.Error())
		w.result.setProblemKind(err.Error(), errkind.Of(err))
	}
}

// findSources returns the mounts that can be backed up, ordered by path. It fails if there is none.
func (b *backup) findSources(ctx context.Context) (sources []source, err error) {
	if b.containers, err = b.Engine.Containers(ctx); err != nil {
		return nil, err
	}
	var skipped []error
	for _, m := range b.Mounts {
		s, err := b.findSource(ctx, m, b.containers)
		if err == nil && s.isFile && b.Method == workload.Dump {
			err = errors.New("a dump cannot replace a single file")
		}
		if err != nil {
			skipped = append(skipped, fmt.Errorf("%s is not backed up: %w", m.Data, err))
		} else {
			sources = append(sources, s)
		}
	}
	if len(sources) == 0 && (len(b.Mounts) > 0 || (b.Method != workload.Dump && b.Method != workload.Save)) {
		return nil, errors.Join(append(skipped, errors.New("nothing is left to back up"))...)
	}
	b.addProblems(skipped)
	for _, s := range sources {
		for _, path := range s.own {
			if !isNASDirectory(path) {
				b.step("leaving out %s, which has swarmdr's own files", path)
			} else if pathExists(path) {
				b.step("leaving out %s, which belongs to the file server", s.shown(path))
			}
		}
	}
	slices.SortStableFunc(sources, func(a, b source) int { return cmp.Compare(a.path, b.path) })
	return sources, nil
}

func (w *worker) findSource(ctx context.Context, m Mount, containers []engine.Container) (s source, err error) {
	d := m.Data
	if s.location, err = w.locate(ctx, m); err != nil {
		if s.isMissing && len(s.options) == 0 { // no task has used the volume on this node
			return s, ErrAbsent
		}
		return s, err
	}
	isMounted := slices.ContainsFunc(containers, func(c engine.Container) bool {
		return slices.ContainsFunc(c.Mounts, func(m engine.ContainerMount) bool { return m.Volume == d.Source })
	})
	if s.path == "" {
		return s, ErrAbsent
	} else if s.onDevice && !isMounted {
		return s, errUnmounted
	}
	info, err := os.Stat(s.path)
	if errors.Is(err, os.ErrNotExist) {
		return s, ErrAbsent
	}
	if err := w.checkAllowed(ctx, m, s.location); err != nil {
		return s, err
	}
	if err != nil {
		return s, err
	}
	s.Data, s.isFile = d, !info.IsDir()
	s.own, err = w.ownInside(s.location)
	return s, err
}

// backup carries out a request for a backup, in the stores that work.
type backup struct {
	*worker
	// containers are those that ran when the sources were found.
	containers   []engine.Container
	sources      []source
	repositories []*repository
	copies       []Copy
	warnings     []string
	// failed has the errors of single stores.
	failed []error
	// stagedRecord is the file in stagedDir that lists the local copies.
	stagedRecord string
	// rereads means that restic must not trust the times of the files.
	rereads bool
}

func (b *backup) run(ctx context.Context) (err error) {
	switch b.Method {
	case workload.Dump:
		b.toEachStore(ctx, b.dump)
		return b.measure(time.Time{})
	case workload.Save:
		b.toEachStore(ctx, b.saveImage)
		return nil
	case workload.Pause:
		b.prepareRoots()
		return b.copyInstant(ctx)
	case volumes.BaseBackup:
		b.prepareRoots()
		return b.copyPostgres(ctx)
	case workload.Live:
		b.prepareRoots()
		begin := time.Now()
		b.toEachStore(ctx, b.copy)
		return b.measure(begin)
	}
	return fmt.Errorf("unknown method %q", b.Method)
}

// checkPaths notices a symbolic link that has replaced a directory since its path was allowed, and a share that has gone.
func (b *backup) checkPaths() error {
	for _, s := range b.sources {
		if err := s.checkStillMounted(s.Data); err != nil {
			return fmt.Errorf("%s: %w", s.Data, err)
		}
		if s.onHost && len(linksOn(s.path)) > 0 {
			return fmt.Errorf("%s has become a symbolic link during the backup. Check who has made it", s.Data)
		}
	}
	return nil
}

// eachStore calls work for each store, and drops from the backup the stores for which work fails.
func (b *backup) eachStore(work func(*repository) error) {
	b.repositories = slices.DeleteFunc(slices.Clone(b.repositories), func(r *repository) bool {
		err := work(r)
		if err != nil {
			b.failed = append(b.failed, inStore(r.store, err))
		}
		return err != nil
	})
}

// toEachStore adds a copy for each store for which write succeeds.
func (b *backup) toEachStore(ctx context.Context, write func(context.Context, *repository, *volumes.Contents) error) {
	b.eachStore(func(r *repository) error {
		c := Copy{Location: r.location()}
		c.VolumeOptions = encryptOptions(b.sources, r.Password)
		for _, s := range b.sources {
			c.Parts = append(c.Parts, volumes.Part{Data: s.Data, File: s.isFile})
		}
		err := write(ctx, r, &c.Contents)
		if err == nil {
			b.copies = append(b.copies, c)
		}
		return err
	})
}

func (b *backup) copy(ctx context.Context, r *repository, c *volumes.Contents) error {
	for _, root := range outermost(b.sources) {
		b.reportProgress(r.Repository, "copying "+root.Data.String())
		files := root.files()
		files.Parent = b.lastUpload(ctx, r, root).ID
		begin := time.Now()
		stored, err := b.uploadFiles(ctx, r, files)
		if err == nil {
			err = b.checkLiveCount(r, root, stored, begin)
		}
		if err == nil {
			err = b.rememberUpload(r, root, upload{Snapshot: stored})
		}
		if err != nil {
			return fmt.Errorf("copy %s: %w", root.Data, err)
		}
		b.addParts(c, root, stored)
	}
	return nil
}

// addParts lets the parts in a root refer to its restic snapshot.
func (b *backup) addParts(c *volumes.Contents, root source, stored restic.Snapshot) {
	c.Bytes += stored.Bytes
	for i, s := range b.sources {
		if root.contains(s.path) {
			p := &c.Parts[i]
			p.Snapshot = stored.ID
			p.Path = s.path
			p.Nested = s.path != root.path
		}
	}
}

// measure completes the copies. If live is not zero, it is when a live copy began.
func (b *backup) measure(live time.Time) error {
	restores, err := b.readJournal()
	if err != nil || len(b.copies) == 0 {
		return err
	}
	for i, s := range b.sources {
		s.databases = b.sources[max(rootOf(b.sources, s), 0)].databases
		m, err := s.measure(live, b.ExcludeFiles)
		if err != nil {
			return fmt.Errorf("measure %s: %w", s.Data, err)
		}
		m.Restore = restores[s.path]
		m.Measured = b.noteMeasured(s.path)
		if b.ExcludedBefore != nil {
			t, err := tally(s.path, append(s.ownPatterns(), *b.ExcludedBefore...)...)
			if err != nil {
				return fmt.Errorf("measure %s: %w", s.Data, err)
			}
			m.AsBefore = &volumes.Amount{Files: t.files, Size: t.size}
			m.DatabaseLogsAsBefore = t.databaseLogs
		}
		if b.fillsHoles(s.path, m) && b.Method != workload.Dump {
			b.warnings = append(b.warnings, fmt.Sprintf("A restore of %s needs %s in place of %s. %s.", s.Data, units.Size(m.Size), units.Size(m.Allocated), sparseAdvice))
		}
		for _, c := range b.copies {
			c.Parts[i].Measurement = m
		}
	}
	for i := range b.copies {
		b.copies[i].Warnings = b.warnings
	}
	return nil
}

const dumpAttempts = 3

func (b *backup) dump(ctx context.Context, r *repository, c *volumes.Contents) error {
	command, err := b.dumpCommand(r.Password)
	if err != nil {
		return err
	}
	tasks, err := b.tasks(ctx)
	if err != nil {
		return err
	}
	if len(tasks) != 1 {
		return fmt.Errorf("a dump needs exactly one running task of the service on the node, but there are %d", len(tasks))
	}
	ctx, cancel := context.WithTimeoutCause(ctx, b.Timeout,
		fmt.Errorf("the dump took longer than the %s that the label %s allows", units.DescribeDuration(b.Timeout), workload.DumpTimeoutLabel))
	defer cancel()
	for attempt := 1; ; attempt++ {
		b.reportProgress(r.Repository, "dumping")
		s, err := r.BackupStream(ctx, "swarmdr", func(ctx context.Context, to io.Writer) error { return b.runDump(ctx, tasks[0], command, to) })
		if !errors.Is(err, engine.ErrOutputUncertain) || attempt == dumpAttempts {
			c.Dump, c.Bytes, c.DumpBytes, c.DumpComplete = s.ID, s.Bytes, s.Bytes, err == nil
			return err
		}
		b.step("repeating the dump, because its end may be missing")
	}
}

func (b *backup) dumpCommand(password string) ([]string, error) {
	if b.Command != nil {
		return b.Command, nil
	}
	commands, err := volumes.DecryptCommands(b.EncryptedCommands, password)
	if err != nil {
		return nil, err
	}
	return workload.ParseCommand(commands.Dump)
}

func (b *backup) runDump(ctx context.Context, task engine.Container, command []string, to io.Writer) error {
	counted := &countingWriter{w: to}
	err := b.exec(ctx, task.ID, command, nil, counted)
	if err == nil && counted.n == 0 {
		err = errors.New("the command wrote nothing to its standard output")
	}
	if err != nil {
		return fmt.Errorf("dump in %s: %w", task.Name, err)
	}
	return nil
}

type countingWriter struct {
	w io.Writer
	n int
}

func (c *countingWriter) Write(p []byte) (int, error) {
	c.n += len(p)
	return c.w.Write(p)
}
