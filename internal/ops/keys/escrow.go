package keys

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/keyring"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/docker/swarmdir"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/sys/durable"
	"github.com/swarmdr/swarmdr/internal/sys/nodecert"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// ErrUnverified is returned by Escrow for a key that neither the swarm nor a directory confirms.
var ErrUnverified = errors.New("cannot determine whose unlock key this is")

// EscrowOptions specify who can decrypt an escrow, and where it goes.
type EscrowOptions struct {
	Recipients host.Recipients
	// Out is a new file, or the directory to create it in.
	Out string
	// Dir is the swarm directory that a given key must decrypt. The default is this manager's
	// directory.
	Dir string
}

// Escrowed describes an escrow that was written and read back.
type Escrowed struct {
	ClusterID   string   `json:"cluster_id"`
	File        string   `json:"file"`
	Fingerprint string   `json:"fingerprint"`
	VerifiedBy  string   `json:"proven_by"`
	Recipients  []string `json:"recipients"`
}

// Escrow encrypts the unlock key to a new file, and records that in the history of keys. It
// asks the swarm for the key, unless the options of h name one.
func Escrow(ctx context.Context, h *host.Host, o EscrowOptions) (*Escrowed, error) {
	recipients, err := o.Recipients.Read(h.Config)
	if err != nil {
		return nil, err
	}
	if err := unlock.CheckRecipients(recipients); err != nil {
		return nil, host.UsageError{Err: err}
	}
	p, err := verifyKey(ctx, h, o.Dir)
	if err != nil {
		return nil, err
	}
	lock, err := lockState(ctx, h)
	if err != nil {
		return nil, err
	}
	defer lock.Close()
	path := durable.OutputPath(o.Out, keyring.EscrowName(p.key))
	if err := keyring.Escrow(path, p.key, recipients); err != nil {
		return nil, durable.ExplainExists(path, err)
	}
	if err := noteEscrow(h.Config.StateDir, p, path); err != nil {
		return nil, fmt.Errorf("%s was written, but could not be recorded: %w", path, err)
	}
	return &Escrowed{p.clusterID, path, p.key.Fingerprint(), p.by, recipients}, nil
}

// verifiedKey is a key known to be the swarm's, with the evidence.
type verifiedKey struct {
	key       unlock.Key
	clusterID string
	version   uint64 // the kek-version of the node key, or the version of the running cluster
	current   bool   // the running swarm confirmed the key
	by        string
}

func verifyKey(ctx context.Context, h *host.Host, dir string) (*verifiedKey, error) {
	current, swarmErr := readSwarmKey(ctx, h, "")
	if o := h.Options(); o.KeyFile == "" && o.KeyCommand == "" {
		if swarmErr != nil {
			return nil, fmt.Errorf("ask the swarm for its unlock key: %w", swarmErr)
		}
		if current.key.IsZero() {
			return nil, engine.ErrNoAutolock
		}
		return current.verified(), nil
	}
	key, err := h.UnlockKey(ctx)
	if err != nil {
		return nil, err
	}
	if swarmErr == nil && current.key.Equal(key) && dir == "" {
		return current.verified(), nil
	}
	if dir, err = h.SourceDir(ctx, dir); err != nil {
		return nil, err
	}
	p, err := verifyByDir(dir, key)
	if err == nil && swarmErr == nil && current.clusterID == p.clusterID && !current.key.Equal(key) {
		h.Noticef("note: this is an older key. The swarm's current key is %s", current.known.Fingerprint)
	}
	return p, err
}

func (k *swarmKey) verified() *verifiedKey {
	return &verifiedKey{k.key, k.clusterID, k.known.Version, true, "it is the swarm's current unlock key"}
}

func verifyByDir(dir string, key unlock.Key) (*verifiedKey, error) {
	src := os.DirFS(dir)
	file, info, err := swarmdir.ReadNodeKey(src)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", dir, err)
	}
	if !info.Locked {
		return nil, fmt.Errorf("%s is not locked: %w", dir, ErrUnverified)
	}
	if _, err := unlock.OpenNodeKey(file, key); err != nil {
		return nil, fmt.Errorf("%s: %w", dir, err)
	}
	return &verifiedKey{key, swarmdir.ClusterID(src), info.KEKVersion, false, "it decrypts " + filepath.Join(dir, nodecert.KeyFile)}, nil
}

func noteEscrow(stateDir string, p *verifiedKey, path string) error {
	abs, err := filepath.Abs(path)
	if err != nil {
		return err
	}
	h, err := keyring.Load(stateDir)
	if err != nil {
		return err
	}
	note := h.NoteOld
	if p.current {
		note = h.Note
	}
	e := h.Find(p.clusterID, p.key.Fingerprint())
	if e == nil || p.current {
		e = note(p.clusterID, p.key.Fingerprint(), p.version, time.Now())
	}
	e.Escrowed(abs)
	return h.Save(stateDir)
}

// Confirmed is a key of which the operator keeps a copy off the managers.
type Confirmed struct {
	ClusterID   string `json:"cluster_id"`
	Fingerprint string `json:"fingerprint"`
}

// ConfirmCopy records in the history of keys that a copy of the swarm's current key is kept off the
// managers. If the options of h name a key, it must be the current key.
func ConfirmCopy(ctx context.Context, h *host.Host) (*Confirmed, error) {
	p, err := verifyKey(ctx, h, "")
	if err != nil {
		return nil, err
	}
	if !p.current {
		return nil, fmt.Errorf("the swarm does not confirm that this is its current key: %w", ErrUnverified)
	}
	lock, err := lockState(ctx, h)
	if err != nil {
		return nil, err
	}
	defer lock.Close()
	history, err := keyring.Load(h.Config.StateDir)
	if err != nil {
		return nil, err
	}
	history.Note(p.clusterID, p.key.Fingerprint(), p.version, time.Now()).Copied = time.Now().UTC().Truncate(time.Second)
	return &Confirmed{p.clusterID, p.key.Fingerprint()}, history.Save(h.Config.StateDir)
}
