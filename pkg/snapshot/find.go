package snapshot

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

var (
	// ErrAmbiguous is returned by Find when several snapshots match.
	ErrAmbiguous = errors.New("several snapshots match")
	// ErrSeveralClusters is returned by Find for the latest snapshot of a store
	// with several clusters, if none was chosen.
	ErrSeveralClusters = errors.New("there are snapshots of several clusters")
)

// Latest refers to the snapshot that a recovery would use.
const Latest = "latest"

// FindOptions determine which snapshot is Latest, and the cluster of a point. They are ignored for other references.
type FindOptions struct {
	// Cluster is a cluster ID. If it is empty, Find takes the only cluster in the store, or the one
	// that Here returns.
	Cluster string
	// Here returns the cluster ID of this host, empty if there is none. Find calls it only if the
	// store holds several clusters. It may be nil.
	Here func() string
	// Timeline, if set, restricts Find to the timeline with this ID. Without it, Find may choose a
	// snapshot of a copy of the swarm. delta.FindPoint chooses the timeline too.
	Timeline string
	// Trusted lists the verifiers of the accepted signers. If it is empty, no signature is checked.
	Trusted []string
	Now     time.Time
}

// Found is the snapshot that a reference names.
type Found struct {
	Name Name
	// Notes describe snapshots that were not chosen although they are newer or their logs reach
	// further.
	Notes []string
	// Passed explains why newer snapshots were skipped: their manifests do not load, or their archives
	// do not match. It does not include snapshots marked bad.
	Passed error
}

// Find resolves a user's reference: "latest", a point, a full name, or a substring of exactly one name. For
// "latest" it reads about one manifest per manager; the type latest describes the choice. It may
// return ErrAmbiguous, ErrNotExist, ErrSeveralClusters, ErrNewerFormat, or an error from the store or
// from parsing o.Trusted.
func Find(ctx context.Context, s Store, ref string, o FindOptions) (Found, error) {
	if ref == Latest {
		return findLatest(ctx, s, o)
	}
	if IsPointName(ref) {
		if name, err := FindPoint(ctx, s, ref, o); name != "" || err != nil {
			return Found{Name: name}, err
		}
	}
	names, err := List(ctx, s, "")
	if err != nil {
		return Found{}, err
	}
	matches := slices.DeleteFunc(names, func(n Name) bool { return ref == "" || !strings.Contains(string(n), ref) })
	switch {
	case len(matches) == 1, len(matches) > 1 && slices.Contains(matches, Name(ref)):
		return Found{Name: matches[max(0, slices.Index(matches, Name(ref)))]}, nil
	case len(matches) > 1:
		return Found{}, fmt.Errorf("%d snapshots match %q: %w", len(matches), ref, ErrAmbiguous)
	}
	return Found{}, fmt.Errorf("%q in %s: %w", ref, s.URL(), ErrNotExist)
}

func findLatest(ctx context.Context, s Store, o FindOptions) (Found, error) {
	prefix := ""
	if o.Cluster != "" {
		prefix = o.Cluster + "/"
	}
	entries, err := Entries(ctx, s, prefix)
	if err != nil {
		return Found{}, err
	}
	clusters := byCluster(entries)
	id, err := o.choose(s, clusters)
	if err != nil {
		return Found{}, err
	}
	l := &latest{store: s, o: o, managers: byManager(clusters[id])}
	return l.find(ctx)
}

func byCluster(entries []Entry) map[string][]Entry {
	clusters := map[string][]Entry{}
	for _, e := range entries {
		if e.Manifest {
			clusters[e.Name.Cluster()] = append(clusters[e.Name.Cluster()], e)
		}
	}
	return clusters
}

// byManager groups the entries of each manager and keeps their order, which is
// by time.
func byManager(entries []Entry) [][]Entry {
	var managers [][]Entry
	for i, e := range entries {
		if i == 0 || entries[i-1].Name.Node() != e.Name.Node() {
			managers = append(managers, nil)
		}
		last := len(managers) - 1
		managers[last] = append(managers[last], e)
	}
	return managers
}

func (o FindOptions) choose(s Store, clusters map[string][]Entry) (string, error) {
	ids := slices.Sorted(maps.Keys(clusters))
	switch {
	case len(ids) == 0 && o.Cluster != "":
		return "", fmt.Errorf("%s has no snapshot of cluster %s: %w", s.URL(), o.Cluster, ErrNotExist)
	case len(ids) == 0:
		return "", fmt.Errorf("%s is empty: %w", s.URL(), ErrNotExist)
	case len(ids) == 1:
		return ids[0], nil
	}
	if o.Here != nil {
		if id := o.Here(); id != "" && clusters[id] != nil {
			return id, nil
		}
	}
	return "", fmt.Errorf("%s: %w: %s", s.URL(), ErrSeveralClusters, strings.Join(ids, ", "))
}
