package s3

import (
	"errors"
	"fmt"
	"net"
	"net/url"
	"regexp"
	"slices"
	"strings"
)

var errMalformedURL = errors.New("malformed store URL: expected s3://BUCKET/PREFIX or https://HOST/BUCKET/PREFIX")

// providerDomains are suffixes that mark a name as a host rather than a bucket.
var providerDomains = []string{
	".amazonaws.com", ".backblazeb2.com", ".cloudflarestorage.com", ".googleapis.com", ".wasabisys.com",
	".your-objectstorage.com", ".cloud.ovh.net", ".scw.cloud", ".digitaloceanspaces.com",
}

// virtualHost matches BUCKET.HOST, as the consoles of providers show it.
const virtualHost = `^(.+)\.(s3(?:[.-][a-z0-9-]+)?\.(?:amazonaws\.com|backblazeb2\.com|wasabisys\.com|scw\.cloud|io\.cloud\.ovh\.net)` +
	`|[a-z0-9]+\.(?:digitaloceanspaces|your-objectstorage)\.com|storage\.googleapis\.com)$`

// ParseURL returns the options that s3://BUCKET/PREFIX or http[s]://HOST/BUCKET/PREFIX
// sets. Its errors quote neither password nor query.
func ParseURL(raw string) (Options, error) {
	u, err := url.Parse(raw)
	if err != nil || !isPlainURL(u) {
		return Options{}, errMalformedURL
	}
	path := strings.Trim(u.Path, "/")
	if m := regexp.MustCompile(virtualHost).FindStringSubmatch(u.Host); m != nil {
		return Options{}, fmt.Errorf("the bucket belongs after the host: write https://%s/%s%s", m[2], m[1], u.Path)
	}
	switch {
	case u.Scheme == "s3" && namesServer(u):
		return Options{}, fmt.Errorf("%s is a server, but s3:// expects a bucket: write https://%[1]s%s, or http:// for a server without TLS", u.Host, u.Path)
	case u.Scheme == "s3":
		return Options{Bucket: u.Host, Prefix: path}, nil
	case u.Scheme != "http" && u.Scheme != "https", path == "":
		return Options{}, errMalformedURL
	}
	bucket, prefix, _ := strings.Cut(path, "/")
	return Options{Endpoint: u.Scheme + "://" + u.Host, EndpointInURL: true, Bucket: bucket, Prefix: prefix}, nil
}

// isPlainURL reports whether u has a host, and no user, query or fragment.
func isPlainURL(u *url.URL) bool {
	return u.Host != "" && u.User == nil && u.RawQuery == "" && u.Fragment == ""
}

func namesServer(u *url.URL) bool {
	isProvider := slices.ContainsFunc(providerDomains, func(domain string) bool { return strings.HasSuffix(u.Host, domain) })
	return isProvider || u.Port() != "" || net.ParseIP(u.Hostname()) != nil
}

// URL implements snapshot.Store.
func (s *Store) URL() string {
	start := "s3://"
	if s.o.EndpointInURL {
		start = s.o.Endpoint + "/"
	}
	return strings.TrimSuffix(start+s.o.Bucket+"/"+s.o.Prefix, "/")
}

// String returns the URL.
func (s *Store) String() string { return s.URL() }
