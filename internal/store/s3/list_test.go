package s3_test

import (
	"bytes"
	"compress/gzip"
	"encoding/xml"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/s3test"
	"github.com/swarmdr/swarmdr/internal/store/s3"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// byAge returns 2,100 names, of which the first page is sorted and the smallest one comes last.
func byAge() (names []string) {
	for i := range 2099 {
		names = append(names, fmt.Sprintf("d/%04d", i))
	}
	return append(names, "a")
}

func listAfter(t *testing.T, s *s3.Store, after string) (names []string, err error) {
	for o, err := range s.ListAfter(t.Context(), "", after) {
		if err != nil {
			return names, err
		}
		names = append(names, o.Name)
	}
	return names, nil
}

// wantSorted lists with a new store each time, as a restore does.
func wantSorted(t *testing.T, o s3.Options, all []string) {
	t.Helper()
	for _, after := range []string{"", "d/0500", "d/05000", "e"} {
		want := slices.DeleteFunc(slices.Sorted(slices.Values(all)), func(name string) bool { return name <= after })
		if got, err := listAfter(t, s3test.Open(t, o), after); err != nil || !slices.Equal(got, want) {
			t.Errorf("after %q: %d names, want %d in order: %v", after, len(got), len(want), err)
		}
	}
}

// TestListingRequestsNoOwner matters because the owners make up 30 % of MinIO's answer.
func TestListingRequestsNoOwner(t *testing.T) {
	server := s3test.VersityGW(t)
	through, proxy := proxied(t, server)
	s := s3test.Open(t, through.Options(server.Bucket(t)))
	require.NoError(t, s.Put(t.Context(), name, fill([]byte("x"))))
	proxy.with(func(_ http.ResponseWriter, r *http.Request, _ int) bool {
		if r.URL.Query().Has("fetch-owner") {
			t.Errorf("the listing requests the owners: %s", r.URL.RawQuery)
		}
		return false
	})
	if got, err := listAfter(t, s, ""); err != nil || !slices.Equal(got, []string{name}) {
		t.Errorf("got %q, %v", got, err)
	}
}

// TestCompressedListing uses a proxy to cut the answer short. MinIO's own compression is part of its other tests.
func TestCompressedListing(t *testing.T) {
	var whole bytes.Buffer
	compressor := gzip.NewWriter(&whole)
	fmt.Fprint(compressor, "<ListBucketResult><Contents><Key>a</Key></Contents><Contents><Key>b</Key></Contents></ListBucketResult>")
	require.NoError(t, compressor.Close())
	server := s3test.Fake(t)
	through, proxy := proxied(t, server)
	s := s3test.Open(t, through.Options(server.Bucket(t)))
	for _, size := range []int{whole.Len(), whole.Len() - 20, 5, 0} {
		proxy.with(func(w http.ResponseWriter, r *http.Request, _ int) bool {
			if r.Header.Get("Accept-Encoding") != "gzip" {
				return false
			}
			w.Header().Set("Content-Encoding", "gzip")
			_, _ = w.Write(whole.Bytes()[:size])
			return true
		})
		got, err := listAfter(t, s, "")
		if isWhole := size == whole.Len(); isWhole != (err == nil) || (isWhole && !slices.Equal(got, []string{"a", "b"})) {
			t.Errorf("%d of %d bytes: got %q, %v", size, whole.Len(), got, err)
		}
	}
}

func TestRcloneListsAcrossPages(t *testing.T) {
	server := s3test.Rclone(t, "local")
	dir := filepath.Join(server.Dir, server.Bucket(t))
	require.NoError(t, os.Mkdir(filepath.Join(dir, "d"), 0o700))
	for i, name := range byAge() {
		require.WriteFile(t, filepath.Join(dir, name), "x")
		require.NoError(t, os.Chtimes(filepath.Join(dir, name), time.Time{}, time.Unix(int64(1e9+i), 0)))
	}
	wantSorted(t, server.Options(filepath.Base(dir)), byAge())
}

// listedBy returns options for a server that lists the result of names. It is a fake, because real
// servers are not available for every kind of misordering.
func listedBy(t *testing.T, names func(r *http.Request, start int) []string) s3.Options {
	server, proxy := proxied(t, s3test.Fake(t))
	o := server.Options(server.Bucket(t))
	proxy.with(func(w http.ResponseWriter, r *http.Request, _ int) bool {
		if kind(r) != "list-type" {
			return false
		}
		type content struct{ Key string }
		var page struct {
			XMLName               xml.Name `xml:"ListBucketResult"`
			IsTruncated           bool
			NextContinuationToken int
			Contents              []content
		}
		start, _ := strconv.Atoi(r.FormValue("continuation-token"))
		size, _ := strconv.Atoi(r.FormValue("max-keys"))
		all := names(r, start)
		for _, name := range all[min(start, len(all)):min(start+size, len(all))] {
			page.Contents = append(page.Contents, content{name})
		}
		page.IsTruncated, page.NextContinuationToken = start+size < len(all), start+size
		return xml.NewEncoder(w).Encode(page) == nil
	})
	return o
}

func TestUnsortedListing(t *testing.T) {
	t.Run("by age", func(t *testing.T) {
		wantSorted(t, listedBy(t, func(*http.Request, int) []string { return byAge() }), byAge())
	})
	t.Run("two names change places between pages", func(t *testing.T) {
		wantSorted(t, listedBy(t, func(_ *http.Request, start int) []string {
			names := byAge()
			if start > 0 {
				names[999], names[1000] = names[1000], names[999]
			}
			return names
		}), byAge())
	})
	t.Run("endless", func(t *testing.T) {
		o := listedBy(t, func(_ *http.Request, start int) []string { return append(make([]string, start), byAge()...) })
		if _, err := listAfter(t, s3test.Open(t, o), ""); !errors.Is(err, s3.ErrEndlessListing) {
			t.Errorf("got %v", err)
		}
	})
	t.Run("disorder that shows late", func(t *testing.T) {
		s := s3test.Open(t, listedBy(t, func(r *http.Request, _ int) []string {
			after := r.FormValue("start-after")
			return slices.DeleteFunc(byAge(), func(name string) bool { return name <= after })
		}))
		if _, err := listAfter(t, s, ""); err == nil || !strings.Contains(err.Error(), "listed a after d/2098") {
			t.Errorf("got %v", err)
		}
		if names, err := listAfter(t, s, ""); err != nil || len(names) != len(byAge()) || !slices.IsSorted(names) {
			t.Errorf("the second listing has %d names: %v", len(names), err)
		}
	})
}

// The proxy answers with an empty second page, so that listings end early.
func TestCheckRefusesIncompleteListings(t *testing.T) {
	server, proxy := proxied(t, s3test.Fake(t))
	o := server.Options(server.Bucket(t))
	proxy.with(func(w http.ResponseWriter, r *http.Request, _ int) bool {
		if !r.URL.Query().Has("continuation-token") {
			return false
		}
		fmt.Fprint(w, "<ListBucketResult></ListBucketResult>")
		return true
	})
	if r := s3test.Open(t, o).Check(t.Context()); verdicts(r)["listing"] != snapshot.CheckFail {
		t.Errorf("%+v", r)
	}
}
