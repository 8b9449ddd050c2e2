package snapshot

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"time"
)

// ErrBadMarker is in the error's tree when a marker cannot be read. The marker still takes effect.
var ErrBadMarker = errors.New("malformed marker")

const (
	markerFormat = 1
	maxMarker    = 64 << 10 // bytes
	maxReason    = 4 << 10  // bytes; six times as many when escaped
)

// Marker is a note beside a snapshot: why it is protected, or why it is bad. It
// is not signed: anybody who can write to the store can write one.
type Marker struct {
	Name   Name      `json:"name"`
	Reason string    `json:"reason"`
	By     string    `json:"by,omitempty"`
	At     time.Time `json:"at"`
	// Point is the name of the point that a keep marker makes of its snapshot.
	Point string `json:"point,omitempty"`
	// AcceptsBreaks accepts the breaks up to At, see AcceptBreaks.
	AcceptsBreaks bool `json:"accepts_breaks,omitempty"`
}

// IsMarker reports whether an object is a snapshot's keep marker or bad marker. A store that
// locks new objects must still let markers be deleted.
func IsMarker(object string) bool {
	_, suffix, ok := splitObject(object)
	return ok && (suffix == keepSuffix || suffix == badSuffix)
}

type markerFile struct {
	Format int `json:"format"`
	Marker
}

func putMarker(ctx context.Context, s Store, object string, m Marker) error {
	if len(m.Reason)+len(m.By) > maxReason {
		return fmt.Errorf("put %s: the reason is longer than %d bytes", object, maxReason)
	}
	m.At = time.Now().UTC().Truncate(time.Millisecond) // the resolution of snapshot names
	return storeMarker(ctx, s, object, m)
}

func storeMarker(ctx context.Context, s Store, object string, m Marker) error {
	data, err := json.Marshal(markerFile{markerFormat, m})
	if err != nil {
		return fmt.Errorf("encode marker: %w", err)
	}
	err = s.Put(ctx, object, func(w io.Writer) error {
		_, err := w.Write(append(data, '\n'))
		return err
	})
	if errors.Is(err, ErrExist) { // versitygw also returns this for a deleted object in a bucket with locks
		if _, absent := readObject(ctx, s, object, 1); errors.Is(absent, ErrNotExist) {
			err = fmt.Errorf("put %s: the marker was deleted, and the server does not allow its name to be reused", object)
		}
	}
	return storeError(s, err)
}

func getMarker(ctx context.Context, s Store, name Name, object string) (Marker, error) {
	data, err := readObject(ctx, s, object, maxMarker+1)
	if err != nil {
		return Marker{Name: name}, err
	}
	if len(data) > maxMarker {
		return Marker{Name: name}, fmt.Errorf("%s: %w: too large: it has more than %d bytes", object, ErrBadMarker, maxMarker)
	}
	file := markerFile{}
	if err := json.Unmarshal(data, &file); err != nil {
		return Marker{Name: name}, fmt.Errorf("%s: %w: %v", object, ErrBadMarker, err)
	}
	if file.Format < 1 || file.Format > markerFormat || file.Name != name {
		return Marker{Name: name}, fmt.Errorf("%s: %w: format %d of %q", object, ErrBadMarker, file.Format, file.Name)
	}
	return file.Marker, nil
}

// markers reads the listed markers in order. An unreadable marker is reported in the error, and
// appears in the result with only its name.
func markers(ctx context.Context, s Store, prefix string, has func(Entry) bool, object func(Name) string) ([]Marker, error) {
	entries, err := Entries(ctx, s, prefix)
	if err != nil {
		return nil, err
	}
	found := []Marker{}
	unread := []error(nil)
	for _, e := range entries {
		if !has(e) {
			continue
		}
		m, err := getMarker(ctx, s, e.Name, object(e.Name))
		if errors.Is(err, ErrNotExist) { // removed since the listing
			continue
		}
		found = append(found, m)
		unread = append(unread, err)
	}
	return found, errors.Join(unread...)
}
