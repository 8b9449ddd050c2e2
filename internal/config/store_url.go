package config

import (
	"cmp"
	"net/url"
	"os"
	"path"
	"regexp"
	"strings"
)

// SameAs reports whether two stores are the same, however their URLs are spelled. For two s3://
// URLs it ignores the endpoints, because a URL on the command line has none.
func (s Store) SameAs(other Store) bool {
	return CleanURL(s.URL) == CleanURL(other.URL) || s.Location() == other.Location()
}

// awsEndpoint matches the endpoints of AWS that share one set of bucket names.
var awsEndpoint = regexp.MustCompile(`^https://s3([.-]dualstack)?([.-][a-z]{2}-[a-z]+-\d)?\.amazonaws\.com/`)

// Location returns the clean URL of the store, with the server of a bucket in it. It is for
// comparisons.
func (s Store) Location() string {
	location := CleanURL(s.URL)
	if rest, ok := strings.CutPrefix(location, "s3://"); ok {
		endpoint := cmp.Or(s.Endpoint, os.Getenv("AWS_ENDPOINT_URL_S3"), os.Getenv("AWS_ENDPOINT_URL"), "s3.amazonaws.com")
		if !strings.Contains(endpoint, "://") {
			endpoint = "https://" + endpoint
		}
		location = CleanURL(endpoint) + "/" + rest
	}
	return awsEndpoint.ReplaceAllLiteralString(location, "https://s3.amazonaws.com/")
}

var defaultPorts = map[string]string{"http": ":80", "https": ":443"}

// CleanURL returns one spelling for all URLs that differ only in slashes, dot segments, escapes, a
// default port, or the case of scheme and host. It does not change an invalid store URL.
func CleanURL(raw string) string {
	u, err := url.Parse(raw)
	if err != nil || u.Scheme == "" || u.Opaque != "" {
		return raw
	}
	if u.User != nil || u.RawQuery != "" || u.Fragment != "" {
		return raw
	}
	host := u.Host
	if u.Scheme != "s3" { // old bucket names may have capitals
		host = strings.TrimSuffix(strings.ToLower(host), defaultPorts[u.Scheme])
	}
	return u.Scheme + "://" + host + strings.TrimSuffix(path.Clean("/"+u.Path), "/")
}
