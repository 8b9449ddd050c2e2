package host

import (
	"cmp"
	"context"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/config/document"
	"github.com/swarmdr/swarmdr/internal/store/file"
	"github.com/swarmdr/swarmdr/internal/store/s3"
	"github.com/swarmdr/swarmdr/internal/sys/mounts"
	"github.com/swarmdr/swarmdr/internal/sys/textfile"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// Store opens the first store. See Candidates for the store that a recovery reads.
func (h *Host) Store() (snapshot.Store, error) {
	return h.OpenMounted(h.StoreConfigs()[0])
}

// Stores opens every store, to write to them.
func (h *Host) Stores() ([]snapshot.Store, error) {
	var stores []snapshot.Store
	for _, c := range h.StoreConfigs() {
		store, err := h.OpenMounted(c)
		if err != nil {
			return nil, err
		}
		stores = append(stores, store)
	}
	return stores, nil
}

// StoreConfigs returns the stores that were named, with their settings in the configuration. If none
// was named, it returns all configured stores. Options.Bucket overrides those settings.
func (h *Host) StoreConfigs() []config.Store {
	var chosen []config.Store
	for _, text := range h.options.Stores {
		store, _ := h.configured(text)
		chosen = append(chosen, store)
	}
	if len(chosen) == 0 {
		chosen = slices.Clone(h.Config.Stores)
	}
	for i, named := 0, h.options.Bucket; i < len(chosen); i++ {
		if c := &chosen[i]; c.IsBucket() {
			if named.CredentialsFile != "" {
				c.CredentialsFile = named.CredentialsFile
				c.Profile = ""
			}
			c.Endpoint = cmp.Or(named.Endpoint, c.Endpoint)
			c.Region = cmp.Or(named.Region, c.Region)
			c.Profile = cmp.Or(named.Profile, c.Profile)
		}
	}
	return chosen
}

// NamesStores reports whether this host has other stores than the default one, or names that one in its configuration.
func (h *Host) NamesStores() bool {
	if !slices.Equal(h.StoreConfigs(), config.Default().Stores) {
		return true
	}
	text, _ := textfile.Read(h.options.ConfigPath()) // a host may have none
	stores, _ := document.OnlyStores(text)
	return stores != nil
}

// configured returns the store of the configuration that a URL names, in any spelling. If there
// is none, it returns a store without settings.
func (h *Host) configured(text string) (_ config.Store, found bool) {
	named := config.Store{URL: text, Endpoint: h.options.Bucket.Endpoint}
	for _, matches := range []func(config.Store) bool{
		func(c config.Store) bool { return c.URL == text },
		named.SameAs,
		func(c config.Store) bool { return !c.IsBucket() && c.SameAs(followLinks(named)) },
	} {
		for _, c := range slices.Backward(h.Config.Stores) {
			if !matches(c) {
				continue
			}
			if named.Endpoint != "" && !namesServer(text) && namesServer(c.URL) {
				c.URL = text // such a URL cannot have an endpoint
			}
			return c, true
		}
	}
	return config.Store{URL: text}, false
}

func namesServer(url string) bool {
	at, _ := s3.ParseURL(url)
	return at.EndpointInURL
}

// followLinks resolves the path of a directory. It leaves a path on a share as it is if that does not answer.
func followLinks(c config.Store) config.Store {
	if dir, ok := strings.CutPrefix(c.Location(), "file://"); ok {
		resolve := func(context.Context) (string, error) { return filepath.EvalSymlinks(dir) }
		if resolved, err := mounts.Call(context.Background(), mounts.Read().Of(dir), mounts.Timeout, resolve); err == nil {
			c.URL = (&url.URL{Scheme: "file", Path: resolved}).String()
		}
	}
	return c
}

// WithStores returns the same host with other stores. Without URLs, they are the configured ones.
// If all URLs are configured, Options.Bucket does not apply to them: it is meant for the source.
func (h *Host) WithStores(urls ...string) *Host {
	other := *h
	other.options.Stores = urls
	if !slices.Equal(urls, h.options.Stores) {
		other.signers = &storedSigners{}
	}
	isNew := func(url string) bool {
		_, found := h.configured(url)
		return !found
	}
	if len(urls) > 0 && !slices.ContainsFunc(urls, isNew) {
		other.options.Bucket = config.Store{}
	}
	return &other
}

// WithTargets is WithStores for the destination of a copy. If the kit knows none of the URLs and the host's own
// configuration has them all, its settings apply. An old kit can thus be the source of a copy to a new bucket.
func (h *Host) WithTargets(urls ...string) *Host {
	isOnlyOwn := func(url string) bool {
		_, inKit := h.configured(url)
		_, isOwn := h.kit.plain.configured(url)
		return isOwn && !inKit
	}
	if h.Kit() == nil || slices.ContainsFunc(urls, func(url string) bool { return !isOnlyOwn(url) }) {
		return h.withTargets(urls)
	}
	return h.kit.plain.withTargets(urls)
}

// withTargets leaves Options.Bucket to the source if it has an endpoint that no target can use. Its region and its keys belong
// to that server too.
func (h *Host) withTargets(urls []string) *Host {
	other := h.WithStores(urls...)
	needsEndpoint := func(url string) bool { return config.Store{URL: url}.IsBucket() && !namesServer(url) }
	if other.options.Bucket.Endpoint != "" && !slices.ContainsFunc(urls, needsEndpoint) {
		other.options.Bucket = config.Store{}
	}
	return other
}

// OpenMounted opens a store that refuses to use the directory below a mount point whose disk is
// missing. For a bucket, the server's features are cached.
func (h *Host) OpenMounted(c config.Store) (snapshot.Store, error) {
	s, err := OpenStore(c)
	if r, ok := s.(interface{ RememberIn(dir string) }); ok {
		r.RememberIn(h.Config.StateDir)
	}
	return s, err
}

// OpenStore opens one store. Its errors quote no URL that may hold a password.
func OpenStore(c config.Store) (snapshot.Store, error) {
	u, err := url.Parse(c.URL)
	if err != nil {
		return nil, Usagef("a store is not a URL: expected file:///DIRECTORY or s3://BUCKET/PREFIX")
	}
	if u.User != nil {
		return nil, Usagef("store %s: put credentials in the environment or in a file, not in the URL", u.Redacted())
	}
	switch {
	case u.Scheme == "file" && u.Host == "" && filepath.IsAbs(u.Path):
		return file.New(filepath.Clean(u.Path)), nil
	case u.Scheme == "s3" || u.Scheme == "https" || u.Scheme == "http":
		return openS3(c)
	}
	return nil, Usagef("store %q: expected file:///DIRECTORY or s3://BUCKET/PREFIX", c.URL)
}

// openS3 reads endpoint, region and CA from the variables of the AWS tools if the
// configuration does not name them.
func openS3(c config.Store) (snapshot.Store, error) {
	at, err := s3.ParseURL(c.URL)
	if err != nil {
		shown, _, _ := strings.Cut(c.URL, "?") // a query may hold a token
		return nil, Usagef("store %q: %w", shown, err)
	}
	if at.EndpointInURL && c.Endpoint != "" {
		return nil, Usagef("store %s: the URL already names the server, so remove endpoint", c.URL)
	}
	credentials, err := config.SecretPath(c.CredentialsFile)
	if err != nil {
		return nil, Usagef("store %s: credentials_file: %w", c.URL, err)
	}
	store, err := s3.New(s3.Options{
		Bucket: at.Bucket, Prefix: at.Prefix, EndpointInURL: at.EndpointInURL,
		Endpoint: cmp.Or(at.Endpoint, c.Endpoint, os.Getenv("AWS_ENDPOINT_URL_S3"), os.Getenv("AWS_ENDPOINT_URL")),
		Region:   cmp.Or(c.Region, os.Getenv("AWS_REGION"), os.Getenv("AWS_DEFAULT_REGION")),
		CAFile:   cmp.Or(c.CAFile, os.Getenv("AWS_CA_BUNDLE")), PathStyle: c.PathStyle, Proxy: c.Proxy,
		CredentialsFile: credentials, Profile: c.Profile,
		SSE: c.SSE, KMSKey: c.KMSKey, StorageClass: c.StorageClass,
		LockMode: c.LockMode, LockFor: time.Duration(c.LockFor),
		UploadLimit: int(c.UploadLimit), DownloadLimit: int(c.DownloadLimit),
		Checksum: c.Checksum, PartSize: int(c.PartSize),
	})
	if err != nil {
		return nil, Usagef("store %s: %w", c.URL, err)
	}
	return store, nil
}
