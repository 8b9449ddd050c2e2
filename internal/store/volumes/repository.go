package volumes

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/swarmdr/swarmdr/internal/store/restic"
	"github.com/swarmdr/swarmdr/internal/store/s3"
	"github.com/swarmdr/swarmdr/internal/store/storeio"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// The objects at the top of a repository. restic ignores the marker, and one listing finds both.
const (
	configObject  = "/config"
	damagedMarker = configObject + ".damaged"
	// failedRepairMarker stands beside the damagedMarker, because that cannot be replaced in one step.
	failedRepairMarker = configObject + ".unrepaired"
)

// HostPrefix returns the only part of a store that a host writes to.
func HostPrefix(cluster, hostname string) string {
	return dataPrefix + cluster + "/" + regexp.MustCompile(`^\.|[^A-Za-z0-9._-]`).ReplaceAllString(hostname, "_") + "/"
}

// ClusterIndexPrefix returns where the managers keep the records of a swarm's backups.
func ClusterIndexPrefix(cluster string) string { return indexPrefix + cluster + "/" }

// RepositoryPath returns where a host keeps its first repository with this password. A host that has
// lost its password begins another repository.
func RepositoryPath(cluster, hostname, password string) string {
	return HostPrefix(cluster, hostname) + KeyID(password)
}

// KeyID identifies the password of a host's repositories. It is no secret.
func KeyID(password string) string { return fmt.Sprintf("%.8x", sha256.Sum256([]byte(password))) }

// HasKey reports whether the host with this KeyID has made the backup.
func (b *Backup) HasKey(id string) bool {
	return id != "" && strings.HasPrefix(b.Repository, HostPrefix(b.Cluster, b.Hostname)+id)
}

// IsRepositoryOf reports whether a host may have a repository at this path.
func IsRepositoryOf(path, cluster, hostname string) bool {
	digest, ok := strings.CutPrefix(path, HostPrefix(cluster, hostname))
	return ok && digest != "" && strings.Trim(digest, "0123456789abcdef") == ""
}

// CurrentRepository returns first, or the repository that succeeds it if it is marked as damaged, and
// whether that repository has been created.
func CurrentRepository(ctx context.Context, s snapshot.Store, first string) (current string, exists bool, err error) {
	current = first
	for generation := 1; ; generation++ {
		top, err := list(ctx, s, current+configObject)
		if _, damaged := top[current+damagedMarker]; !damaged {
			_, exists = top[current+configObject]
			return current, exists, err
		}
		current = fmt.Sprintf("%s%x", first, generation)
	}
}

// indexDamageLine ends the marker of a restic.ErrIndexDamaged.
const indexDamageLine = "damage=index\n"

// MarkDamaged makes the node begin another repository, because restic would keep referring to the
// data that is lost.
func MarkDamaged(ctx context.Context, s snapshot.Store, repository string, cause error) error {
	text := fmt.Sprintln(cause)
	if errors.Is(cause, restic.ErrIndexDamaged) {
		text += indexDamageLine
	}
	return putMarker(ctx, s, repository+damagedMarker, text)
}

// MarkUnrepaired ends the advice to repair a repository that is marked as damaged.
func MarkUnrepaired(ctx context.Context, s snapshot.Store, repository string, cause error) error {
	if err := removeMarkers(ctx, s, repository, failedRepairMarker); err != nil { // its time counts
		return err
	}
	return putMarker(ctx, s, repository+failedRepairMarker, fmt.Sprintln(cause))
}

func putMarker(ctx context.Context, s snapshot.Store, name, text string) error {
	err := s.Put(ctx, name, func(w io.Writer) error { _, err := io.WriteString(w, text); return err })
	if err != nil && !errors.Is(err, snapshot.ErrExist) {
		return storeio.Error(s, err)
	}
	return nil
}

// Unmark removes the markers of a repaired repository.
func Unmark(ctx context.Context, s snapshot.Store, repository string) error {
	return removeMarkers(ctx, s, repository, failedRepairMarker, damagedMarker)
}

// removeMarkers leaves a locked marker in a bucket as a hidden version.
func removeMarkers(ctx context.Context, s snapshot.Store, repository string, markers ...string) error {
	remove := s.Delete
	if bucket, isBucket := s.(*s3.Store); isBucket {
		remove = bucket.Raw().Delete
	}
	present, err := list(ctx, s, repository+configObject)
	for _, marker := range markers {
		if _, exists := present[repository+marker]; exists && err == nil {
			err = remove(ctx, repository+marker)
		}
	}
	return err
}

// Predecessor returns the damaged repository that this one has replaced, or "".
func Predecessor(repository string) string {
	const digits = 16 // see RepositoryPath
	first := repository[:min(len(repository), len(path.Dir(repository))+1+digits)]
	switch generation, _ := strconv.ParseUint(repository[len(first):], 16, 32); generation { // the first has no number
	case 0:
		return ""
	case 1:
		return first
	default:
		return fmt.Sprintf("%s%x", first, generation-1)
	}
}

// isRepairable reports whether a repository has backups, and is marked only because of its index.
func isRepairable(ctx context.Context, s snapshot.Store, repository string) bool {
	if repository == "" {
		return false
	}
	top := map[string]snapshot.Object{}
	for o, err := range s.List(ctx, repository+configObject) {
		if err != nil { // that only changes the advice
			return false
		}
		top[o.Name] = o
	}
	cause, _ := storeio.Get(ctx, s, repository+damagedMarker, maxObject)
	isIndex := strings.HasSuffix(string(cause), indexDamageLine) || restic.IsLegacyIndexError(string(cause))
	failure, hasFailed := top[repository+failedRepairMarker]
	isEarlierFailure := failure.Modified.Before(top[repository+damagedMarker].Modified) // a repair by hand leaves that marker
	return top[repository+configObject].Size > 0 && isIndex && (!hasFailed || isEarlierFailure)
}

// list returns the sizes of the objects by name.
func list(ctx context.Context, s snapshot.Store, prefix string) (map[string]int64, error) {
	sizes := map[string]int64{}
	for o, err := range s.List(ctx, prefix) {
		if err != nil {
			return nil, storeio.Error(s, err)
		}
		sizes[o.Name] = o.Size
	}
	return sizes, nil
}

// repositoryState is what the listings of a repository show.
type repositoryState struct {
	top, snapshots    map[string]int64
	followsRepairable func() bool
}

func inspectRepository(ctx context.Context, s snapshot.Store, repository string) (r repositoryState, err error) {
	r.followsRepairable = sync.OnceValue(func() bool { return isRepairable(ctx, s, Predecessor(repository)) })
	if r.top, err = list(ctx, s, repository+configObject); err == nil {
		r.snapshots, err = list(ctx, s, repository+"/snapshots/")
	}
	return r, err
}

func (r repositoryState) has(b *Backup) bool {
	_, marked := r.top[b.Repository+damagedMarker]
	return !marked && r.top[b.Repository+configObject] > 0 &&
		!slices.ContainsFunc(b.SnapshotIDs(), func(id string) bool { return r.snapshots[b.Repository+"/snapshots/"+id] == 0 })
}

// IsNamedByHash reports whether restic has named an object of a repository by the SHA-256 of its contents.
// That excludes locks, which come and go.
var IsNamedByHash = regexp.MustCompile(`/(keys|index|snapshots|data/[0-9a-f]{2})/[0-9a-f]{64}$`).MatchString

// CopyObject writes an object of a repository to w. It needs no password. It returns restic.ErrDamaged
// if the contents do not match the name.
func CopyObject(ctx context.Context, w io.Writer, s snapshot.Store, name string) error {
	body, err := s.Get(ctx, name)
	if err != nil {
		return storeio.Error(s, err)
	}
	defer body.Close()
	digest := sha256.New()
	if _, err := io.Copy(io.MultiWriter(digest, w), body); err != nil {
		return storeio.Error(s, err)
	}
	if IsNamedByHash(name) && fmt.Sprintf("%x", digest.Sum(nil)) != path.Base(name) {
		return fmt.Errorf("%w: the contents of %s do not match its hash", restic.ErrDamaged, name)
	}
	return nil
}

// ErrNotStored means that a store does not have a restic snapshot.
var ErrNotStored = errors.New("the restic snapshot is not in the store")

// FindSnapshot reads the restic snapshot whose ID begins with prefix, verifies its hash, and returns
// the full ID. It may return ErrNotStored.
func FindSnapshot(ctx context.Context, s snapshot.Store, repository, prefix string) (string, error) {
	dir := repository + "/snapshots/"
	names, err := list(ctx, s, dir+prefix)
	if err != nil {
		return "", err
	}
	var ids []string
	for name := range names {
		if !IsNamedByHash(name) {
			continue
		}
		if err := CopyObject(ctx, io.Discard, s, name); err == nil {
			ids = append(ids, path.Base(name))
		} else if !errors.Is(err, restic.ErrDamaged) {
			return "", err
		}
	}
	if len(ids) != 1 || prefix == "" {
		return "", storeio.Error(s, fmt.Errorf("%s%s: %w", dir, prefix, ErrNotStored))
	}
	return ids[0], nil
}

// DeleteRepository removes the repository of a backup, apart from a marker of damage, which keeps
// its node from using the path again.
func DeleteRepository(ctx context.Context, b *Backup) error {
	if !strings.HasPrefix(b.Repository, dataPrefix+b.Cluster+"/") || strings.Count(b.Repository, "/") != 3 {
		return fmt.Errorf("%q is not the path of a repository", b.Repository)
	}
	names, err := list(ctx, b.Store, b.Repository+"/")
	if err != nil {
		return err
	}
	delete(names, b.Repository+damagedMarker)
	delete(names, b.Repository+failedRepairMarker) // a bucket may have locked it
	return forEachObject(ctx, names, func(ctx context.Context, name string) error {
		if err := b.Store.Delete(ctx, name); err != nil {
			return storeio.Error(b.Store, err)
		}
		return nil
	})
}

func forEachObject(ctx context.Context, names map[string]int64, work func(context.Context, string) error) error {
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(maxRequests)
	for name := range names {
		g.Go(func() error { return work(ctx, name) })
	}
	return g.Wait()
}
