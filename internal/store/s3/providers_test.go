package s3_test

import (
	"bytes"
	"errors"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/s3test"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/store/s3"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// twoParts is the smallest object that needs a multipart upload.
var twoParts = parts[:5<<20+1]

// wantWrittenOnce puts an object, fails to replace it, and reads it.
func wantWrittenOnce(t *testing.T, s *s3.Store, name string, data []byte) {
	t.Helper()
	require.NoError(t, putNamed(t, s, name, data))
	if err := putNamed(t, s, name, parts[1:len(data)+1]); !errors.Is(err, snapshot.ErrExist) {
		t.Errorf("second put of %s: %v", name, err)
	}
	if got, err := readNamed(t, s, name); err != nil || !bytes.Equal(got, data) {
		t.Errorf("read %s: %d bytes, %v", name, len(got), err)
	}
}

func TestProviders(t *testing.T) {
	tier.Need(t, tier.Quick)
	const (
		rejects   = "conditional put: the server rejects If-None-Match; conditional upload: the server rejects If-None-Match; "
		ignores   = "conditional put: the server ignores If-None-Match; conditional upload: the server ignores If-None-Match; "
		onParts   = "checksum: the server rejects SHA-256 on the parts of an upload; "
		unchecked = "checksum: the server accepted a body with a wrong checksum; "
	)
	warnings := map[string]string{
		"b2": rejects, "hetzner": rejects, "storagegrid": rejects, "b2-2024": "checksum: the server rejects SHA-256; " + rejects,
		"garage": ignores, "google": onParts + ignores, "r2": onParts, "seaweedfs": unchecked,
		"ceph": unchecked + "conditional upload: the server ignores If-None-Match; ",
	}
	for _, provider := range s3test.Providers() {
		t.Run(provider, func(t *testing.T) {
			server := s3test.Imitate(t, provider)
			o := server.Options(server.Bucket(t))
			report, got := s3test.Open(t, o).Check(t.Context()), ""
			for _, a := range report {
				if a.Verdict != snapshot.CheckOK {
					got += a.Name + ": " + a.Seen + "; "
				}
			}
			if report.Failed() || got != warnings[provider] {
				t.Errorf("check reports %q, want %q", got, warnings[provider])
			}
			// Without Ready, as in snapshot protect, Put detects the features after a rejection.
			wantWrittenOnce(t, s3test.Open(t, o), "large", twoParts)
			wantWrittenOnce(t, s3test.Open(t, o), "small", parts[:100])
			wantNames(t, s3test.Open(t, o), "large", "small")
		})
	}
}

// A checksum without "-N" is compared, not skipped.
func TestGarageChecksumFindsDamage(t *testing.T) {
	server, proxy := proxied(t, s3test.Imitate(t, "garage"))
	s := s3test.Open(t, server.Options(server.Bucket(t)))
	require.NoError(t, putNamed(t, s, name, twoParts))
	proxy.answers(func(r *http.Response) error {
		if r.Request.Method == http.MethodGet {
			r.Body.Close()
			r.Body = io.NopCloser(bytes.NewReader(parts[1 : len(twoParts)+1]))
		}
		return nil
	})
	if _, err := readNamed(t, s, name); !errors.Is(err, s3.ErrChecksum) {
		t.Errorf("got %v", err)
	}
}

func TestRequestsOfASmallPut(t *testing.T) {
	for direct, want := range map[*s3test.Server][]string{
		s3test.Any(t):               {"PUT object"},
		s3test.Imitate(t, "r2"):     {"PUT object"},
		s3test.Imitate(t, "b2"):     {"HEAD object", "PUT object"},
		s3test.Imitate(t, "garage"): {"HEAD object", "PUT object"},
	} {
		server, proxy := proxied(t, direct)
		s := s3test.Open(t, server.Options(server.Bucket(t)))
		require.NoError(t, s.Ready(t.Context()))
		proxy.with(nil)
		require.NoError(t, putNamed(t, s, name, parts[:100]))
		if got := proxy.requests(); !slices.Equal(got, want) {
			t.Errorf("a Put is %q, want %q", got, want)
		}
		wantWrittenOnce(t, s, "other", parts[:100])
	}
}

// refusing returns a fault that answers the matching requests with an error of S3.
func refusing(status int, code string, match func(*http.Request) bool) func(http.ResponseWriter, *http.Request, int) bool {
	return func(w http.ResponseWriter, r *http.Request, _ int) bool {
		if !match(r) {
			return false
		}
		io.Copy(io.Discard, r.Body)
		w.WriteHeader(status)
		io.WriteString(w, "<Error><Code>"+code+"</Code><Message>refused</Message></Error>")
		return true
	}
}

func withHeader(name string) func(*http.Request) bool {
	return func(r *http.Request) bool { return r.Header.Get(name) != "" }
}

func withMethod(method string) func(*http.Request) bool {
	return func(r *http.Request) bool { return r.Method == method }
}

func TestFeaturesAreRemembered(t *testing.T) {
	server, proxy := proxied(t, s3test.Any(t))
	o, dir := server.Options(server.Bucket(t)), t.TempDir()
	nextRun := func(when string, wantProbe bool) *s3.Store {
		t.Helper()
		s, before := s3test.Open(t, o), proxy.count("PUT object")
		s.RememberIn(dir)
		require.NoError(t, s.Ready(t.Context()))
		if probed := proxy.count("PUT object") > before; probed != wantProbe {
			t.Errorf("%s: probed is %v", when, probed)
		}
		return s
	}
	nextRun("at first", true)
	nextRun("the second time", false)
	files, err := filepath.Glob(filepath.Join(dir, "*"))
	require.NoError(t, err)
	for _, text := range []string{`{"single":`, `{"probed":"1980-01-01T00:00:00Z"}`} {
		require.NoError(t, os.WriteFile(files[0], []byte(text), 0o600))
		nextRun("with "+text, true)
	}
	proxy.with(refusing(501, "NotImplemented", withHeader("X-Amz-Checksum-Sha256")))
	nextRun("after the server changed", true)
	proxy.with(refusing(501, "NotImplemented", withHeader("If-None-Match")))
	wantWrittenOnce(t, nextRun("after a change that only Put sees", false), name, parts[:100])
}

// A failing server is not cached as a server without features.
func TestFailedProbeDropsNoHeader(t *testing.T) {
	server, proxy := proxied(t, s3test.Any(t))
	o := server.Options(server.Bucket(t))
	o.Retries = 1
	s := s3test.Open(t, o)
	for status, match := range map[int]func(*http.Request) bool{503: withHeader("If-None-Match"), 400: withMethod(http.MethodPut)} {
		proxy.with(refusing(status, "Trouble", match))
		if err := s.Ready(t.Context()); err == nil || !strings.Contains(err.Error(), "Trouble") {
			t.Errorf("%d: %v", status, err)
		}
	}
	proxy.with(refusing(403, "Fallback", withHeader("Content-Md5")))
	require.NoError(t, s.Ready(t.Context()))
}

func TestProbeWithoutTheRightToDelete(t *testing.T) {
	server, proxy := proxied(t, s3test.Any(t))
	s := s3test.Open(t, server.Options(server.Bucket(t)))
	proxy.with(refusing(403, "AccessDenied", func(r *http.Request) bool { return r.Method == http.MethodDelete && kind(r) == "object" }))
	require.NoError(t, s.Ready(t.Context()))
	wantNames(t, s)
}

func TestCheckNamesCauseAndRemedy(t *testing.T) {
	server, proxy := proxied(t, s3test.Imitate(t, "aws"))
	good := server.Options(server.Bucket(t))
	want := func(change func(*s3.Options), name, seen, do string) {
		t.Helper()
		o := good
		change(&o)
		r := s3test.Open(t, o).Check(t.Context())
		if a := r[len(r)-1]; a.Verdict != snapshot.CheckFail || a.Name != name || !strings.Contains(a.Seen, seen) || !strings.Contains(a.Do, do) {
			t.Errorf("got %+v, want %s, %s, %s", a, name, seen, do)
		}
	}
	want(func(o *s3.Options) { o.Region = "us-west-2" }, "reach", "eu-central-1", "correct the region")
	want(func(o *s3.Options) { o.Bucket = "other" }, "reach", "bucket other at 127.0.0.1:", "create the bucket")
	want(func(o *s3.Options) { o.Endpoint = strings.TrimPrefix(o.Endpoint, "http://") }, "reach", "HTTP response", "write http://")
	want(func(o *s3.Options) { o.Profile = "other" }, "reach", `["default"]`, "credentials_file")
	proxy.with(refusing(501, "NotImplemented", withHeader("X-Amz-Server-Side-Encryption")))
	want(func(o *s3.Options) { o.SSE = "s3" }, "put", "NotImplemented", "sse")
	proxy.with(refusing(403, "AccessDenied", withMethod(http.MethodPut)))
	want(func(*s3.Options) {}, "put", "AccessDenied", "PutObject")
	proxy.with(refusing(403, "AccessDenied", withMethod(http.MethodPost)))
	want(func(*s3.Options) {}, "multipart", "AccessDenied", "multipart uploads")
}

func TestURLWithAServerForABucket(t *testing.T) {
	for raw, want := range map[string]string{
		"s3://host:9000/bucket":                        "https://host:9000/bucket",
		"s3://10.0.0.1/bucket/p":                       "https://10.0.0.1/bucket/p",
		"s3://s3.us-west-004.backblazeb2.com/bucket":   "https://s3.us-west-004.backblazeb2.com/bucket",
		"https://bucket.s3.eu-west-1.amazonaws.com/p":  "https://s3.eu-west-1.amazonaws.com/bucket/p",
		"https://bucket.fra1.digitaloceanspaces.com/p": "https://fra1.digitaloceanspaces.com/bucket/p",
	} {
		if _, err := s3.ParseURL(raw); err == nil || !strings.Contains(err.Error(), "write "+want) {
			t.Errorf("%s: %v", raw, err)
		}
		if o, err := s3.ParseURL(want); err != nil || o.Bucket != "bucket" {
			t.Errorf("%s: %+v, %v", want, o, err)
		}
	}
}
