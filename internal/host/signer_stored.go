package host

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/store/kit"
	"github.com/swarmdr/swarmdr/internal/sys/await"
)

// Agents exchange their signers. A manager without one finds a newer manager only in the kit's records in the stores.

// laterStoresTimeout is how long the other stores get once one has answered, so that a store that hangs delays little.
const laterStoresTimeout = time.Second

// storedSigners has the kit's records, which a process reads once.
type storedSigners struct {
	sync.Mutex
	ledger *kit.Ledger
	err    error
}

// TrustedSigners returns the SavedSigners. Without an agent, it adds those that the kit itself has endorsed in the stores.
// A store that fails is no error, because its reader reports that.
func (h *Host) TrustedSigners(ctx context.Context) ([]string, error) {
	saved, err := h.SavedSigners()
	if err != nil || len(saved) == 0 { // an empty list trusts all
		return saved, err
	}
	ledger, _ := h.readStoredSigners(ctx)
	revoked, err := h.RevokedSigners()
	if err != nil { // as for a user other than root
		return saved, nil //nolint:nilerr // SavedSigners has reported it
	}
	for _, signer := range ledger.Anchored() {
		if !slices.Contains(saved, signer) && !slices.Contains(revoked, signer) {
			saved = append(saved, signer)
		}
	}
	return saved, nil
}

// CheckSigners returns an error if TrustedSigners may lack a signer, so that an untrusted record may be a good one.
func (h *Host) CheckSigners(ctx context.Context) error {
	if _, err := h.readStoredSigners(ctx); err != nil {
		return fmt.Errorf("find the signers of the other managers: %w", err)
	}
	return nil
}

// HasAgentSocket reports whether an agent seems to run on this host.
func (h *Host) HasAgentSocket() bool {
	_, err := os.Stat(h.Config.Agent.Socket)
	return err == nil
}

func (h *Host) readStoredSigners(ctx context.Context) (*kit.Ledger, error) {
	if !h.Config.TrustManagers || h.Config.Kit.Anchor == "" || h.HasAgentSocket() {
		return &kit.Ledger{}, nil
	}
	s := h.signers
	s.Lock()
	defer s.Unlock()
	if s.ledger != nil {
		return s.ledger, s.err
	}

	ledger := &kit.Ledger{Cluster: ReadClusterRecord(h.Config.StateDir).ID, Anchor: h.Config.Kit.Anchor}
	if ledger.Cluster == "" {
		ledger.Cluster = h.ClusterID(ctx)
	}
	if ledger.Cluster == "" {
		return ledger, nil
	}
	err := h.readLedger(ctx, ledger)
	if ctx.Err() == nil { // the next caller may have more time
		s.ledger, s.err = ledger, err
	}
	return ledger, err
}

// readLedger adds the records of the stores, and fails if that finds none because of an error.
func (h *Host) readLedger(ctx context.Context, all *kit.Ledger) error {
	ctx, cancel := context.WithTimeout(ctx, compareTimeout)
	defer cancel()
	read := func(c config.Store) (*kit.Ledger, error) {
		store, err := h.OpenMounted(c)
		if err != nil {
			return nil, err
		}
		return await.OrAbandon(ctx, func(ctx context.Context) (*kit.Ledger, error) { return kit.Read(ctx, store, all.Cluster, all.Anchor) })
	}

	stores := h.StoreConfigs()
	ledgers := make([]*kit.Ledger, len(stores))
	errs := make([]error, len(stores))
	var wg sync.WaitGroup
	for i, c := range stores {
		wg.Go(func() {
			ledgers[i], errs[i] = read(c)
			if errs[i] == nil && len(ledgers[i].Records) > 0 {
				time.AfterFunc(laterStoresTimeout, cancel)
			}
		})
	}
	wg.Wait()

	for _, l := range ledgers {
		if l != nil {
			all.Add(l.Records...)
		}
	}
	if len(all.Records) > 0 { // each manager writes its endorsements to all stores
		return nil
	}
	return errors.Join(errs...)
}
