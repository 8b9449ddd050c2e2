package host

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"os"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/store/kit"
	"github.com/swarmdr/swarmdr/internal/store/s3"
)

// StoreForKit returns what a kit needs to reach a store. The result includes the keys in the store's
// credentials file, unless they are temporary or come from a program.
func StoreForKit(c config.Store) (s kit.Store, err error) {
	s = kit.Store{URL: c.URL}
	if !c.IsBucket() {
		return s, nil
	}
	s.Endpoint = c.Endpoint
	s.Region = c.Region
	s.PathStyle = c.PathStyle
	if at, err := s3.ParseURL(c.URL); err == nil && !at.EndpointInURL {
		s.Endpoint = cmp.Or(c.Endpoint, os.Getenv("AWS_ENDPOINT_URL_S3"), os.Getenv("AWS_ENDPOINT_URL"))
	}
	if c.CAFile != "" {
		if s.CA, err = config.ReadSecretFile(c.CAFile); err != nil {
			return s, fmt.Errorf("store %s: ca_file: %w", c.URL, err)
		}
	}
	if path, err := config.SecretPath(c.CredentialsFile); err == nil && path != "" {
		s.AccessKey, s.SecretKey = s3.PermanentKeys(path, c.Profile)
	}
	return s, nil
}

// StoreDigest returns an entry of config.Kit.Stores. withKey means that the kit contains a manager's
// access key, and so becomes outdated when that key changes.
func StoreDigest(s kit.Store, withKey bool) string {
	if !withKey {
		s.AccessKey = ""
	}
	return fmt.Sprintf("%.6x", sha256.Sum256(fmt.Appendf(nil, "%s\n%s\n%s", s.URL, s.Endpoint, s.AccessKey)))
}

// SecretDigest returns a further entry of config.Kit.Stores, because some servers keep the ID of a key when its secret
// changes. It has only 16 bits of the secret's hash, too few to identify the secret. Earlier releases ignore it.
func SecretDigest(s kit.Store) string {
	digest := StoreDigest(s, true)
	return fmt.Sprintf("%s-%.2x", digest, sha256.Sum256([]byte(digest+s.SecretKey)))
}

// IsInKit reports whether a store has one of the digests in config.Kit.Stores.
func IsInKit(digests []string, c config.Store) bool {
	s, err := StoreForKit(c)
	return err == nil && slices.ContainsFunc(spellings(s), func(s kit.Store) bool {
		prefix := StoreDigest(s, true) + "-"
		if slices.ContainsFunc(digests, func(d string) bool { return strings.HasPrefix(d, prefix) }) {
			return slices.Contains(digests, SecretDigest(s))
		}
		return slices.Contains(digests, StoreDigest(s, true)) || slices.Contains(digests, StoreDigest(s, false))
	})
}

// spellings returns s with the common spellings of its address. A digest covers the spelling that the
// configuration had when the kit was made.
func spellings(s kit.Store) []kit.Store {
	all := []kit.Store{s}
	add := func(url string, endpoints ...string) {
		for _, endpoint := range endpoints {
			for _, suffix := range []string{"", "/"} {
				all = append(all, kit.Store{URL: url + suffix, Endpoint: endpoint, AccessKey: s.AccessKey, SecretKey: s.SecretKey})
			}
		}
	}
	add(config.CleanURL(s.URL), s.Endpoint)
	location := addressOf(s).Location()
	if at, err := s3.ParseURL(location); err == nil {
		add(location, "")
		add("s3:/"+strings.TrimPrefix(location, at.Endpoint), at.Endpoint, at.Endpoint+"/", strings.TrimPrefix(at.Endpoint, "https://"))
	}
	return all
}

func addressOf(s kit.Store) config.Store { return config.Store{URL: s.URL, Endpoint: s.Endpoint} }

// IndexInKit returns the index of a store among the stores of a kit, or -1.
func IndexInKit(stores []kit.Store, c config.Store) int {
	return slices.IndexFunc(stores, func(s kit.Store) bool { return addressOf(s).SameAs(c) })
}

func storesOfKit(k *kit.Kit) (stores []config.Store, err error) {
	for _, s := range k.Stores {
		c := config.Store{URL: s.URL, Endpoint: s.Endpoint, Region: s.Region, PathStyle: s.PathStyle}
		if err := setFiles(&c, s); err != nil {
			return nil, err
		}
		stores = append(stores, c)
	}
	return stores, nil
}

// StoresOfSettings returns the stores in another manager's configuration, which names the files. From
// a credentials file it keeps only permanent keys: a profile can also name a program to run.
func StoresOfSettings(text []byte, files map[string][]byte) ([]config.Store, error) {
	cfg, err := config.Parse("the stored settings", text)
	if err != nil {
		return nil, err
	}
	for i := range cfg.Stores {
		c := &cfg.Stores[i]
		path, err := MemoryFile(files[c.CredentialsFile])
		if err != nil {
			return nil, err
		}
		s := kit.Store{CA: files[c.CAFile]}
		if path != "" {
			s.AccessKey, s.SecretKey = s3.PermanentKeys(path, c.Profile)
		}
		if err := setFiles(c, s); err != nil {
			return nil, err
		}
	}
	return cfg.Stores, nil
}

// setFiles makes c use the keys and the CA of s, and no other files.
func setFiles(c *config.Store, s kit.Store) (err error) {
	c.CredentialsFile, c.Profile = "", ""
	if s.AccessKey != "" && !strings.ContainsAny(s.AccessKey+s.SecretKey, "\r\n") {
		c.Profile = "default"
		if c.CredentialsFile, err = MemoryFile(s3.CredentialsFile(s.AccessKey, s.SecretKey)); err != nil {
			return err
		}
	}
	c.CAFile, err = MemoryFile(s.CA)
	return err
}

// MemoryFile returns a path at which this process can read data for as long as it runs. The data is
// neither written to disk nor inherited by child processes. For empty data it returns "".
func MemoryFile(data []byte) (string, error) {
	if len(data) == 0 {
		return "", nil
	}
	fd, err := unix.MemfdCreate("credentials", unix.MFD_CLOEXEC)
	if err == nil {
		_, err = unix.Write(fd, data)
	}
	if err != nil {
		return "", fmt.Errorf("keep credentials in memory: %w", err)
	}
	return fmt.Sprintf("/proc/self/fd/%d", fd), nil
}
