package catalog

import (
	"context"
	"errors"
	"slices"

	"github.com/swarmdr/swarmdr/internal/store/kit"
	"github.com/swarmdr/swarmdr/internal/sys/find"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

var errUntrustedHost = errors.New("the target has another repository of that node, so the copies must be signed again, " +
	"and nothing shows that the swarm trusts this host. Run the command on a trusted manager, with --kit if the swarm has a kit. " +
	"`swarmdr kit check` with the newest kit lists the trusted managers")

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
	if !c.isTrusted(ctx, own, ledger) {
		return "", errUntrustedHost
	}
	return c.host.Signer()
}

// isTrusted asks the kit's records in the target, because a recovery from that store uses them.
func (c *Catalog) isTrusted(ctx context.Context, signer string, target *kit.Ledger) bool {
	if len(target.Records) == 0 { // the swarm has no kit
		listed := c.host.Config.TrustedSigners
		return len(listed) == 0 || slices.Contains(listed, signer) || c.host.ClusterID(ctx) == target.Cluster
	}
	anchors := []string{c.host.Config.Kit.Anchor}
	if k := c.host.Kit(); k != nil {
		anchors = append(anchors, k.Verifier())
	}
	// Either anchor may have been replaced by the other one, or belong to another swarm.
	newest, found := find.First(target.Records, func(r *kit.Record) bool { return slices.Contains(anchors, r.Signer) })
	if !found {
		return false
	}
	target.Anchor = newest.Signer
	return slices.Contains(target.Trusted(), signer)
}
