package catalog

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/swarmdr/swarmdr/internal/store/kit"
	"github.com/swarmdr/swarmdr/internal/sys/find"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

var (
	errUnlistedHost = errors.New("trusted_signers does not list this host. Run the command on a manager, " +
		"or add this host's signing.pub to trusted_signers, both here and on the managers")
	errUnendorsedHost = errors.New("nothing shows that the recovery kit trusts this host. Run the command with --kit on a trusted manager. " +
		"`swarmdr kit check` with the newest kit lists those managers")
)

// trustedSigner returns the key for a record that a plain copy must change. No restore would use a record that a stranger has signed.
func (c *Catalog) trustedSigner(ctx context.Context, to snapshot.Store, cluster string) (string, error) {
	own, err := c.host.OwnSigner()
	if err != nil {
		return "", err
	}
	ledger, err := kit.Read(ctx, to, cluster, "")
	if err != nil {
		return "", err
	}
	if hasKit := len(ledger.Records) > 0; hasKit {
		err = c.checkEndorsed(own, ledger)
	} else {
		err = c.checkListed(ctx, own, cluster)
	}
	if err != nil {
		return "", fmt.Errorf("the target has another repository of that node, so the copies must be signed again, but %w", err)
	}
	return c.host.Signer()
}

// checkEndorsed asks the kit's records in the target, because a recovery from that store uses them.
func (c *Catalog) checkEndorsed(signer string, target *kit.Ledger) error {
	anchors := []string{c.host.Config.Kit.Anchor}
	if k := c.host.Kit(); k != nil {
		anchors = append(anchors, k.Verifier())
	}
	// Either anchor may have been replaced by the other one, or belong to another swarm.
	newest, found := find.First(target.Records, func(r *kit.Record) bool { return slices.Contains(anchors, r.Signer) })
	if !found {
		return errUnendorsedHost
	}
	target.Anchor = newest.Signer
	if !slices.Contains(target.Trusted(), signer) {
		return errUnendorsedHost
	}
	return nil
}

func (c *Catalog) checkListed(ctx context.Context, signer, cluster string) error {
	listed := c.host.Config.TrustedSigners
	if len(listed) == 0 || slices.Contains(listed, signer) {
		return nil
	}
	if c.host.ClusterID(ctx) == cluster { // the managers learn one another's signers
		return nil
	}
	return errUnlistedHost
}
