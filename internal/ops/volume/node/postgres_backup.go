package node

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/store/restic"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/durable"
)

// baseBackup copies a running PostgreSQL as its manual describes in "Making a Base Backup Using the Low Level API".
// The first snapshot of each root is its live upload. The later one has the WAL, and the files that start the recovery.
// Beside another database or a busy file, it also has the changes of all other files, as they were during a pause.
type baseBackup struct {
	instant
	task    engine.Container
	server  *postgresServer
	layout  postgresLayout
	session *postgresSession
	// slot is temporary, so it ends with the session.
	slot string
	// isSlotLimited means that the server ends the session if the slot retains too much.
	isSlotLimited bool
	wal           walRange
	// staged has the contents of the files that go on top of the data directory, by their relative paths.
	staged map[string][]byte
	// pauses means that the changes of the other files are copied during a pause.
	pauses bool
}

// withheldFiles are the patterns of what the live upload leaves out of the data directory. A restored slot would retain WAL for ever.
var withheldFiles = []string{pidFile, controlFile, labelFile, mapFile, "pg_replslot/*", "base/pgsql_tmp/*"}

func (b *backup) copyPostgres(ctx context.Context) (err error) {
	base := &baseBackup{instant: instant{backup: b}, slot: "swarmdr_" + strings.ToLower(rand.Text())}
	for _, root := range outermost(b.sources) {
		base.roots = append(base.roots, &liveCopy{source: root})
	}
	defer func() { err = cmp.Or(err, base.finish()) }()
	if err := base.findServer(ctx); err != nil {
		return err
	}
	if err := base.inSession(ctx); err != nil {
		for _, c := range b.copies {
			base.abandonLater(c)
		}
		b.copies = nil
		return err
	}
	base.noteUnlogged()
	if err := b.measure(time.Time{}); err != nil {
		return err
	}
	if !base.pauses {
		base.noteChangesBeside()
	}
	return nil
}

func (b *baseBackup) findServer(ctx context.Context) error {
	tasks, err := b.tasks(ctx)
	if err != nil {
		return err
	}
	if len(tasks) != 1 {
		return fmt.Errorf("a base backup needs exactly one running task of the service on the node, but there are %d", len(tasks))
	}
	b.task = tasks[0]
	if b.server, err = b.awaitPostgres(ctx, outermost(b.sources)); err != nil {
		return err
	}
	if err := b.listAll(); err != nil {
		return err
	}
	if b.layout, err = b.locate(ctx); err != nil {
		return err
	}
	withheld := []string{restic.Literal(b.layout.wal()) + "/*"}
	for _, pattern := range withheldFiles {
		withheld = append(withheld, restic.Literal(b.server.dir)+"/"+pattern)
	}
	for _, c := range b.roots {
		c.withheld = withheld
	}
	return nil
}

func (b *baseBackup) locate(ctx context.Context) (postgresLayout, error) {
	state, err := b.Engine.ContainerState(ctx, b.task.ID)
	if err != nil {
		return nil, err
	}
	return b.server.locate(b.task, state.Root, b.roots)
}

// inSession stops as soon as the session ends, or the disk of the WAL is nearly full.
func (b *baseBackup) inSession(ctx context.Context) (err error) {
	var watching sync.WaitGroup
	defer watching.Wait()
	ctx, abort := context.WithCancelCause(ctx)
	defer abort(nil)
	if b.session, err = b.openSession(ctx, b.task.ID, b.server, abort); err != nil {
		return err
	}
	defer b.session.end()
	space := walSpace{dir: b.layout.wal()}
	space.initial = space.size()
	if space.maxSize, err = b.readSettings(); err != nil {
		return err
	}
	if err := space.check(); err != nil {
		return err
	}
	watching.Go(func() { abort(space.watch(ctx, b.session)) })
	err = b.copyAll(ctx)
	cause := context.Cause(ctx)
	if cause == nil {
		return err
	}
	b.failed = nil // the abort has made each store fail
	if b.isSlotLimited && errors.Is(cause, errSessionEnded) {
		return fmt.Errorf("%w. If the server's log shows that it has invalidated the slot, raise max_slot_wal_keep_size", cause)
	}
	return cause
}

// readSettings refuses a server that cannot make a base backup.
func (b *baseBackup) readSettings() (maxWALSize int64, err error) {
	var level string
	var freeSlots int
	var isSuperuser bool
	err = b.session.ask(`SELECT current_setting('wal_level'), current_setting('is_superuser') = 'on',
		current_setting('max_replication_slots')::int - (SELECT count(*) FROM pg_replication_slots), current_setting('max_slot_wal_keep_size') <> '-1',
		pg_size_bytes(current_setting('wal_segment_size')), pg_size_bytes(current_setting('max_wal_size'))`,
		&level, &isSuperuser, &freeSlots, &b.isSlotLimited, &b.wal.segmentSize, &maxWALSize)
	switch {
	case err != nil:
		return 0, err
	case level == "minimal":
		return 0, errors.New("the server has wal_level=minimal. Set wal_level=replica")
	case !isSuperuser:
		return 0, errors.New("the role is no superuser. Name one in POSTGRES_USER")
	case freeSlots <= 0:
		return 0, errors.New("the server has no free replication slot. Raise max_replication_slots")
	case b.wal.segmentSize < 1<<20 || b.wal.segmentSize > 1<<30:
		return 0, errors.New("the server reports an impossible wal_segment_size")
	}
	return maxWALSize, nil
}

func (b *baseBackup) copyAll(ctx context.Context) error {
	if err := b.start(); err != nil {
		return err
	}
	if err := b.listAll(); err != nil {
		return err
	}
	// No WAL repairs a file that restic takes from its parent in an outdated state. uploadLive prevents that
	// only where the times show every change.
	b.rereads = b.hasDoubtful()
	if err := b.uploadListed(ctx, skipNone); err != nil || len(b.repositories) == 0 {
		return err
	}
	if err := b.stop(); err != nil {
		return err
	}
	now, err := b.locate(ctx)
	if err != nil {
		return err
	}
	if !b.layout.hasSameTablespaces(now) {
		return errors.New("a tablespace was created or dropped during the backup. Try again")
	}
	b.pauses = b.Timeout > 0 && b.hasDatabase() && b.hasChangesBeside()
	if b.pauses {
		err = b.uploadWALAndChanges(ctx)
	} else {
		err = b.uploadWAL(ctx)
	}
	if err != nil {
		return err
	}
	return b.checkSlot()
}

func (b *baseBackup) hasChangesBeside() bool {
	repaired := []string{b.server.dir}
	for name, path := range b.layout {
		if filepath.Dir(name) != "pg_tblspc" { // a tablespace may share its directory with other files
			repaired = append(repaired, path)
		}
	}
	for _, c := range b.roots {
		c.repaired = outermostPaths(repaired)
	}
	return !b.isUnchanged(false)
}

// uploadWALAndChanges uploads the WAL, and the changes of the other files as they were during a pause. It sets the
// copies in the result.
func (b *baseBackup) uploadWALAndChanges(ctx context.Context) error {
	b.setScope(changedFiles)
	err := b.withLocalCopies(ctx, func(all []*localCopy) error {
		server := all[slices.IndexFunc(all, func(l *localCopy) bool { return l.path == b.server.root.path })]
		return b.stageAndUpload(ctx, server.at(server.path), all)
	})
	if b.MayStayLive && doesNotFit(err) {
		b.pauses = false
		return b.uploadWAL(ctx)
	}
	if errors.Is(err, ErrPauseTooLong) { // without its kind, because no other method is left to try
		return fmt.Errorf("pause for the other files in its mounts: %v", err)
	}
	return err
}

func (b *baseBackup) start() error {
	if err := b.session.ask(fmt.Sprintf("SELECT slot_name FROM pg_create_physical_replication_slot('%s', true, true)", b.slot), new(string)); err != nil {
		return err
	}
	if !isDir(filepath.Join(b.server.dir, "pg_replslot", b.slot)) {
		return errors.New("the server that answers in the container does not use the data directory in the mount")
	}
	call := "pg_backup_start('swarmdr', true)"
	if b.server.version < 15 {
		call = "pg_start_backup('swarmdr', true, false)"
	}
	b.step("waiting for a checkpoint of PostgreSQL")
	return b.session.ask("SELECT "+call+" - '0/0'", &b.wal.start)
}

// stop reads the control file after the data and before the end of the WAL, because it tells a standby how far to recover.
func (b *baseBackup) stop() error {
	control, err := b.server.readControl()
	if err != nil {
		return err
	}
	b.staged = map[string][]byte{controlFile: control}
	call := "pg_backup_stop(false)"
	if b.server.version < 15 {
		call = "pg_stop_backup(false, false)"
	}
	var label, tablespaces string
	err = b.session.ask(`SELECT greatest(lsn, CASE WHEN pg_is_in_recovery() THEN pg_last_wal_replay_lsn() END) - '0/0',
		'x' || encode(textsend(labelfile), 'hex'), 'x' || encode(textsend(coalesce(spcmapfile, '')), 'hex') FROM `+call,
		&b.wal.end, &label, &tablespaces)
	if err != nil {
		return err
	}
	for name, text := range map[string]string{labelFile: label, mapFile: tablespaces} {
		contents, err := hex.DecodeString(text[1:])
		if err != nil {
			return err
		}
		if len(contents) > 0 {
			b.staged[name] = contents
		}
	}
	const maxSegments = 1 << 20
	if b.wal.start <= 0 || b.wal.end < b.wal.start || (b.wal.end-b.wal.start)/b.wal.segmentSize > maxSegments {
		return errors.New("the server reports an impossible range of its WAL")
	}
	return nil
}

// checkSlot shows that the server has recycled no segment while restic read it.
func (b *baseBackup) checkSlot() error {
	var isRetained bool
	err := b.session.ask(fmt.Sprintf(`SELECT count(*) = 1 FROM pg_replication_slots
		WHERE slot_name = '%s' AND wal_status <> 'lost' AND restart_lsn - '0/0' <= %d`, b.slot, b.wal.start), &isRetained)
	if err == nil && !isRetained {
		return errors.New("the server has removed WAL that the backup needs. Raise max_slot_wal_keep_size")
	}
	return err
}

// uploadWAL uploads the WAL without a pause, and sets the copies in the result.
func (b *baseBackup) uploadWAL(ctx context.Context) (err error) {
	name := stagedDir + "/postgres-" + digest(b.server.dir)
	record := name + ".json"
	dir, err := resolve(statePath(b.Host, name))
	if err != nil {
		return err
	}
	if err := b.hold(ctx, lockOf(record), durable.Lock); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, b.removeStaged(record)) }()
	if err := b.replaceStaged(record, []string{dir}); err != nil {
		return err
	}
	return b.stageAndUpload(ctx, dir, nil)
}

// stageAndUpload writes the staged files to dir, and uploads the later snapshot to each store. If there are local
// copies, dir is inside one of them.
func (b *baseBackup) stageAndUpload(ctx context.Context, dir string, locals []*localCopy) error {
	if err := b.stage(dir); err != nil {
		return err
	}
	b.toEachStore(ctx, func(ctx context.Context, r *repository, c *volumes.Contents) error {
		return b.uploadLater(ctx, r, dir, locals, c)
	})
	return nil
}

// stage writes the staged files into a directory that stands for the root of the data directory.
func (b *baseBackup) stage(dir string) error {
	at := func(path string) string { return dir + path[len(b.server.root.path):] }
	global := filepath.Join(b.server.dir, "global")
	if err := os.MkdirAll(at(global), 0o700); err != nil {
		return err
	}
	for name, contents := range b.staged {
		path := at(filepath.Join(b.server.dir, name))
		if err := os.WriteFile(path, contents, 0o600); err != nil {
			return err
		}
		if err := copyOwner(filepath.Join(b.server.dir, controlFile), path); err != nil {
			return err
		}
	}
	for path := global; len(path) >= len(b.server.root.path); path = filepath.Dir(path) {
		if err := copyAttributes(path, at(path)); err != nil {
			return err
		}
	}
	return nil
}

func copyOwner(from, to string) error {
	owner := ownerOf(from)
	if err := os.Chown(to, int(owner.UID), int(owner.GID)); err != nil {
		return err
	}
	return os.Chmod(to, os.FileMode(owner.Mode&0o660))
}

func (b *baseBackup) uploadLater(ctx context.Context, r *repository, staged string, locals []*localCopy, c *volumes.Contents) error {
	wal := b.layout.wal()
	root := b.roots[slices.IndexFunc(b.roots, func(root *liveCopy) bool { return root.contains(wal) })].path
	b.reportProgress(r.Repository, "copying the WAL")
	dirs := []string{staged}
	for _, l := range locals {
		dirs = append(dirs, l.dir)
	}
	files := restic.Files{Paths: []string{root}, Exclude: b.wal.patterns(root, wal), Reread: true}
	for _, dir := range outermostPaths(dirs) {
		files.Paths = append(files.Paths, dir)
		files.Exclude = append(files.Exclude, "!"+restic.Literal(dir)) // the root may contain the state directory
	}
	later, err := r.Backup(ctx, files, "swarmdr")
	if err == nil {
		err = b.checkLater(ctx, r, later.ID, staged)
	}
	if err != nil {
		b.abandon(r, later.ID)
		return fmt.Errorf("copy the WAL: %w", err)
	}
	c.Bytes += later.Bytes
	for _, root := range b.roots {
		b.addParts(c, root.source, root.uploads[r].Snapshot)
	}
	for i, s := range b.sources {
		if s.contains(wal) {
			c.Parts[i].ChangesSnapshot = later.ID
		}
		if s.contains(b.server.dir) {
			c.Parts[i].ChangesSnapshot = later.ID
			c.Parts[i].Paused = staged + s.path[len(b.server.root.path):]
		}
	}
	for _, l := range locals {
		if err := b.addLocal(c, l, later); err != nil {
			return err
		}
	}
	return nil
}

// checkLater fails unless a restic snapshot has the label, and each needed segment in full.
func (b *baseBackup) checkLater(ctx context.Context, r *repository, id, staged string) error {
	hasLabel := false
	isStored := map[string]bool{}
	err := r.List(ctx, id, []string{b.layout.wal(), staged}, func(e restic.Entry) {
		name := filepath.Base(e.Path)
		hasLabel = hasLabel || name == labelFile
		if len(name) == segmentDigits && e.Size == b.wal.segmentSize {
			isStored[name[timelineDigits:]] = true
		}
	})
	if err != nil {
		return err
	}
	if !hasLabel {
		return errors.New("the copy lacks " + labelFile)
	}
	for _, position := range b.wal.positions() {
		if !isStored[position] {
			return fmt.Errorf("the copy lacks the segment %s", position)
		}
	}
	return nil
}

func (b *baseBackup) abandonLater(c Copy) {
	for _, r := range b.repositories {
		for _, p := range c.Parts {
			if r.location() == c.Location {
				b.abandon(r, p.ChangesSnapshot)
			}
		}
	}
}

func (b *baseBackup) noteUnlogged() {
	for _, c := range b.roots {
		for path := range c.after.entries {
			if strings.HasSuffix(path, "_init") && c.isInDatabase(path) {
				b.warnings = []string{"PostgreSQL has unlogged tables, which are empty after a restore."}
				return
			}
		}
	}
}

// noteChangesBeside counts the other files in the mounts that have changed, because the WAL does not repair them.
func (b *baseBackup) noteChangesBeside() {
	for i, s := range b.sources {
		root := b.roots[rootOf(outermost(b.sources), s)]
		isTorn := slices.ContainsFunc(root.busy, s.contains)
		for path, e := range root.after.entries {
			hasChanged := !e.isDir() && !e.isSame(root.before.entries[path])
			if !hasChanged || !s.contains(path) || root.isInDatabase(path) || root.isLog(path) {
				continue
			}
			for k := range b.copies {
				b.copies[k].Parts[i].Changed++
				b.copies[k].Parts[i].LiveDatabase = isTorn
				b.copies[k].NotInstant = "other files in the mounts of PostgreSQL have changed during its base backup"
			}
		}
	}
}
