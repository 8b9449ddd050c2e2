package setup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"slices"

	"filippo.io/age"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/store/kit"
	"github.com/swarmdr/swarmdr/internal/sys/agekey"
	"github.com/swarmdr/swarmdr/internal/sys/textfile"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

const (
	// DefaultIdentityName is the name of a new kit in the home directory, if it has a new identity.
	// Scripts rely on that name, which dates from when the file contained only the identity.
	DefaultIdentityName = "swarmdr-identity.txt"
	// DefaultKitName is the name of any other new kit.
	DefaultKitName = "swarmdr-kit.txt"
	// NoCredentials is a value of NewKit.CredentialsFile.
	NoCredentials = "none"
)

// NewKit specifies how to write a recovery kit. All fields are optional.
type NewKit struct {
	Path string
	// Passphrase encrypts the kit.
	Passphrase []byte
	// CredentialsFile has the keys of the buckets for the kit, or is NoCredentials. By default the
	// kit gets the keys of the managers.
	CredentialsFile string
}

// newKit is a kit that this run writes, or that an interrupted run has written.
type newKit struct {
	*kit.Kit
	path   string
	exists bool
	// hasIdentity means that the recipient belongs to the identity in the kit.
	hasIdentity bool
}

func (o NewKit) path(name string) (string, error) {
	return filepath.Abs(cmp.Or(o.Path, filepath.Join(cmp.Or(os.Getenv("HOME"), "/root"), name)))
}

func (o NewKit) options(path string) host.KitOptions {
	if o.Passphrase == nil {
		return host.KitOptions{File: path}
	}
	return host.KitOptions{File: path, Passphrase: func() ([]byte, error) { return o.Passphrase, nil }}
}

// makeKit creates a kit in memory on the first manager, with an identity if no recipient is set.
// It reuses the identity in the kit's file, and never overwrites a file that is not this swarm's kit.
func (r *run) makeKit(context.Context) (err error) {
	if !r.isFirst() {
		return nil
	}
	k := &newKit{hasIdentity: len(r.Answers.Recipients) == 0}
	name := DefaultKitName
	if k.hasIdentity {
		name = DefaultIdentityName
	}
	if k.path, err = r.NewKit.path(name); err != nil {
		return err
	}
	identity, err := k.open(r.NewKit, r.node.ClusterID)
	if err != nil {
		return err
	}
	if k.hasIdentity {
		if r.Answers.Recipients, err = k.setIdentity(identity); err != nil {
			return err
		}
	}
	k.Recipients, r.kit = r.Answers.Recipients, k
	r.Answers.Kit = config.Kit{Anchor: k.Verifier(), StoreUnlockKey: true}
	return nil
}

// open reads the kit of this cluster at k.path, or makes a new one. If that file is another identity,
// open returns its content, and the kit is written beside it.
func (k *newKit) open(o NewKit, cluster string) (identity []byte, err error) {
	for _, path := range []string{k.path, filepath.Join(filepath.Dir(k.path), DefaultKitName)} {
		data, err := textfile.Read(path)
		if errors.Is(err, fs.ErrNotExist) {
			k.path = path
			k.Kit, err = kit.New(cluster)
			return identity, err
		}
		if err != nil {
			return nil, fmt.Errorf("read recovery kit: %w", err)
		}
		if kit.IsKit(data) {
			old, err := host.ReadKit(o.options(path))
			if err != nil {
				return nil, err
			}
			data = old.Identity
			if old.Cluster == cluster {
				k.Kit = old
				k.path = path
				k.exists = true
				return data, nil
			}
		}
		if identity != nil || !k.hasIdentity {
			break
		}
		identity = append([]byte{}, data...)
	}
	return nil, fmt.Errorf("%s already exists. Choose another file with --new-kit", k.path)
}

// setIdentity generates an identity unless there is one.
func (k *newKit) setIdentity(identity []byte) (recipients []string, err error) {
	if identity == nil && !k.exists {
		private, recipient, err := snapshot.GenerateIdentity()
		k.Identity = []byte(private + "\n")
		return []string{recipient}, err
	}
	if ids, err := agekey.ParseIdentities(identity, nil); err == nil {
		if id, ok := ids[0].(*age.X25519Identity); ok {
			k.Identity = identity
			return []string{id.Recipient().String()}, nil
		}
	}
	return nil, errors.New("the file for the recovery kit already exists. Choose another file with --new-kit, or use --recipient")
}

// file returns the kit with these stores, and their digests for the configuration.
func (k *newKit) file(o NewKit, stores []config.Store) (f File, digests []string, err error) {
	next := *k.Kit
	next.Stores = nil
	for _, c := range stores {
		if o.CredentialsFile != "" {
			c.CredentialsFile = o.CredentialsFile
			c.Profile = ""
		}
		s, err := host.StoreForKit(c)
		if err != nil {
			return f, nil, err
		}
		if o.CredentialsFile == NoCredentials {
			s.AccessKey, s.SecretKey = "", ""
		} else if o.CredentialsFile != "" && c.IsBucket() && s.AccessKey == "" {
			return f, nil, fmt.Errorf("%s has no long-term access key for the kit in its default profile", o.CredentialsFile)
		}
		next.Stores = append(next.Stores, s)
		digests = append(digests, host.StoreDigest(s, o.CredentialsFile == ""))
		if o.CredentialsFile == "" && s.SecretKey != "" {
			digests = append(digests, host.SecretDigest(s))
		}
	}
	f = File{Path: k.path, Kind: Identity, replaces: k.exists}
	if k.exists && reflect.DeepEqual(next.Stores, k.Stores) {
		f.data, err = textfile.Read(k.path)
	} else {
		f.data, err = next.Encode(o.Passphrase)
	}
	return f, digests, err
}

// addKit plans again, with the kit as the first file: nothing may be encrypted to an identity that is
// not saved yet.
func (r *run) addKit() error {
	stores, err := r.plan.stores()
	if err != nil {
		return err
	}
	file, digests, err := r.kit.file(r.NewKit, stores)
	if err != nil {
		return err
	}
	r.Answers.Kit.Stores = digests
	if r.plan, err = NewPlan(r.manager, r.Answers, r.Checks...); err == nil {
		r.plan.Files = slices.Insert(r.plan.Files, 0, file)
	}
	return err
}
