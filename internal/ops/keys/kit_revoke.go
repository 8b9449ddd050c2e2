package keys

import (
	"context"
	"crypto/sha256"
	"encoding/base32"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/store/kit"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/errlist"
	"github.com/swarmdr/swarmdr/internal/sys/words"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// Errors of Revoke.
var (
	ErrUnknownSigner = errors.New("the name does not match exactly one signer of the recovery kit")
	ErrDependents    = errors.New("other signers are trusted only through a signer that would be revoked")
	ErrWrongToken    = errors.New("the token does not match this revocation")
)

// RevokeOptions name signers by their verifier, by NAME+HASH, or by their host name.
type RevokeOptions struct {
	// The anchor signs the keys of the signers in Keep.
	Revoke, Keep []string
	// Token confirms the plan. Without it nothing is written.
	Token string
}

// Revocation is a plan, or its outcome.
type Revocation struct {
	Revoke []string `json:"revoke"`
	Keep   []string `json:"keep,omitempty"`
	// Untrusted are the snapshots that the revoked signers have signed, the oldest first.
	Untrusted []snapshot.Name `json:"untrusted"`
	// Newest is the newest snapshot that stays trusted.
	Newest snapshot.Name `json:"newest,omitempty"`
	// UntrustedData are the services and images with backups that the revoked signers have signed.
	UntrustedData []UntrustedData `json:"untrusted_data"`
	// DataError explains why UntrustedData may be incomplete.
	DataError string `json:"data_error,omitempty"`
	// LosesSettings means that no trusted signer has stored settings afterwards.
	LosesSettings bool   `json:"loses_settings,omitempty"`
	Token         string `json:"token"`
	Done          bool   `json:"done"`
}

// UntrustedData describes what a revocation does to the backups of one workload.Subject.
type UntrustedData struct {
	Service string `json:"service"`
	// Backups are the names of those that lose trust. Kept counts those that stay trusted.
	Backups []string `json:"backups"`
	Kept    int      `json:"kept"`
}

// Revoke makes the host's kit stop trusting the named signers. It can be repeated with the same token.
func Revoke(ctx context.Context, h *host.Host, o RevokeOptions) (*Revocation, error) {
	l := h.Kit().Ledger
	r := &Revocation{Untrusted: []snapshot.Name{}, UntrustedData: []UntrustedData{}}
	var keepErr, err error
	r.Revoke, err = findSigners(o.Revoke, slices.Concat(l.Trusted()[1:], l.Revoked()))
	if r.Keep, keepErr = findSigners(o.Keep, l.Trusted()[1:]); err != nil || keepErr != nil {
		return nil, errors.Join(err, keepErr)
	}
	records, after, err := r.plan(h.Kit())
	if err != nil {
		return nil, err
	}
	sum := sha256.Sum256(fmt.Appendf(nil, "%q %q %q", l.Anchor, r.Revoke, r.Keep))
	if r.Token = strings.ToLower(base32.StdEncoding.EncodeToString(sum[:])[:10]); o.Token != "" && o.Token != r.Token {
		return nil, ErrWrongToken
	}
	r.LosesSettings = len(after.Find(kit.SettingsOf)) == 0
	lost, _ := loadSnapshots(ctx, h, r.Revoke)
	kept, _ := loadSnapshots(ctx, h, after.Trusted())
	for _, name := range sortedByTime(kept) {
		if kept[name].Manifest != nil {
			r.Newest = name
		} else if lost[name].Manifest != nil {
			r.Untrusted = append(r.Untrusted, name)
		}
	}
	r.DataError = errlist.Text(r.findData(ctx, h, after.Trusted())) // a failing store must not prevent a revocation
	if o.Token == "" {
		return r, ctx.Err()
	}
	err = h.UpdateKit(ctx, func(s snapshot.Store, there *kit.Ledger) error { return there.Put(ctx, s, records...) })
	r.Done = err == nil
	return r, err
}

// findData sets UntrustedData. A backup stays trusted if any store has a copy with a trusted signature.
func (r *Revocation) findData(ctx context.Context, h *host.Host, trusted []string) error {
	stores, err := h.Stores()
	if err != nil {
		return err
	}
	index, err := volumes.Read(ctx, stores, h.Kit().Cluster, nil)
	if err != nil {
		return err
	}
	all, err := index.Everything(ctx, "")
	lost, kept := map[string][]string{}, map[string][]string{}
	for _, b := range all {
		if slices.Contains(trusted, b.Signer) {
			kept[b.Service] = append(kept[b.Service], b.Name())
		} else if slices.Contains(r.Revoke, b.Signer) {
			lost[b.Service] = append(lost[b.Service], b.Name())
		}
	}
	for _, service := range slices.Sorted(maps.Keys(lost)) { // the copies of a backup are adjacent
		names := slices.DeleteFunc(slices.Compact(lost[service]), func(name string) bool { return slices.Contains(kept[service], name) })
		if len(names) > 0 {
			r.UntrustedData = append(r.UntrustedData, UntrustedData{service, names, len(slices.Compact(kept[service]))})
		}
	}
	if err == nil && len(index.Warnings) > 0 {
		return errors.New(words.ListSome(index.Warnings, 3))
	}
	return err
}

// plan returns the records to store, and the ledger with them. Their order is safe to interrupt: a
// signer is kept or revoked before the signer through which it is trusted.
func (r *Revocation) plan(k *host.Kit) (records []*kit.Record, after *kit.Ledger, err error) {
	if i := slices.IndexFunc(r.Keep, func(s string) bool { return slices.Contains(r.Revoke, s) }); i >= 0 {
		return nil, nil, host.Usagef("%s cannot be both revoked and kept", kit.Label(r.Keep[i]))
	}
	before := k.Ledger.Trusted()
	order := slices.SortedFunc(slices.Values(r.Revoke), func(a, b string) int { return slices.Index(before, b) - slices.Index(before, a) })
	revocations, err := signWithAnchor(k, kit.Revocation, order)
	if err != nil {
		return nil, nil, err
	}
	after = &kit.Ledger{Cluster: k.Cluster, Anchor: k.Verifier()}
	after.Add(slices.Concat(k.Ledger.Records, revocations)...)
	named := slices.Concat(after.Trusted(), r.Revoke, r.Keep)
	var dependents []string
	for _, signer := range before {
		if !slices.Contains(named, signer) {
			dependents = append(dependents, kit.Label(signer))
		}
	}
	if len(dependents) > 0 {
		return nil, nil, fmt.Errorf("%w: %s", ErrDependents, strings.Join(dependents, ", "))
	}
	records, err = signWithAnchor(k, kit.Endorsement, r.Keep)
	after.Add(records...)
	return append(records, revocations...), after, err
}

// signWithAnchor returns a record for each signer. It reuses those that exist.
func signWithAnchor(k *host.Kit, kind kit.Kind, signers []string) (records []*kit.Record, err error) {
	existing := k.Ledger.Find(kind)
	for _, signer := range signers {
		if i := slices.IndexFunc(existing, func(r *kit.Record) bool { return r.Subject == signer && r.Signer == k.Ledger.Anchor }); i >= 0 {
			records = append(records, existing[i])
			continue
		}
		r, err := kit.Author{Cluster: k.Cluster, Key: k.Anchor}.Sign(kind, signer, nil)
		if err != nil {
			return nil, err
		}
		records = append(records, r)
	}
	return records, nil
}

// findSigners returns the verifiers among known that the names refer to, sorted.
func findSigners(names, known []string) (signers []string, err error) {
	for _, name := range names {
		var labels []string
		for _, signer := range known {
			fits := func(text string) bool { return strings.HasPrefix(text+"+", name+"+") }
			if fits(signer) || fits(strings.TrimPrefix(signer, "swarmdr/")) {
				signers, labels = append(signers, signer), append(labels, kit.Label(signer))
			}
		}
		switch {
		case len(labels) == 0: // only the label is shown, in case the name is a private key
			return nil, fmt.Errorf("%w: no signer is named %s", ErrUnknownSigner, kit.Label(name))
		case len(labels) > 1:
			return nil, fmt.Errorf("%w: %s can mean %s", ErrUnknownSigner, name, strings.Join(labels, " or "))
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(signers))), nil
}
