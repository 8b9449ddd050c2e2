package snapshot

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
)

// A point is a protected snapshot with a name. The name is in its keep marker, so it goes when the protection goes.

var pointName = regexp.MustCompile(`^[A-Za-z][A-Za-z0-9_.-]{0,62}$`)

// IsPointName reports whether a point may have this name, which then is no path, no index and no flag.
func IsPointName(name string) bool { return name != Latest && pointName.MatchString(name) }

// ProtectAs is Protect for a point.
func ProtectAs(ctx context.Context, s Store, name Name, point, by string) error {
	return protect(ctx, s, Marker{Name: name, Point: point, By: by})
}

// Points returns the markers of the points of a cluster, or of all clusters if that is empty. A malformed marker names no point.
// If a marker cannot be read, it returns the other points with the error.
func Points(ctx context.Context, s Store, cluster string) ([]Marker, error) {
	if cluster != "" {
		cluster += "/"
	}
	all, err := Protections(ctx, s, cluster)
	points := slices.DeleteFunc(all, func(m Marker) bool { return !IsPointName(m.Point) })
	if errors.Is(err, ErrStore) || ctx.Err() != nil {
		return points, errors.Join(err, ctx.Err())
	}
	return points, nil
}

// FindPoint returns the snapshot of a point, or "" if there is none. Of the points of several clusters, it takes this host's.
func FindPoint(ctx context.Context, s Store, point string, o FindOptions) (Name, error) {
	found, err := Points(ctx, s, o.Cluster)
	if err != nil { // the unreadable marker may have that name
		return "", err
	}
	found = slices.DeleteFunc(found, func(m Marker) bool { return m.Point != point })
	if len(found) == 0 {
		return "", nil
	}
	if len(found) == 1 {
		return found[0].Name, nil
	}

	here := ""
	if o.Here != nil {
		here = o.Here()
	}
	own := slices.DeleteFunc(slices.Clone(found), func(m Marker) bool { return m.Name.Cluster() != here })
	if len(own) != 1 {
		return "", fmt.Errorf("%s and %s are both the point %s: %w", found[0].Name, found[1].Name, point, ErrAmbiguous)
	}
	return own[0].Name, nil
}
