package ship

import (
	"time"

	"github.com/swarmdr/swarmdr/internal/host"
)

// HostOptions returns the options that follow from a host and its configuration. If recipients is
// zero, the configured recipients are used. The caller sets Dir, Leader, Snapshot and Log.
func HostOptions(h *host.Host, recipients host.Recipients) (o Options, err error) {
	cfg := h.Config
	o = Options{
		Every: time.Duration(cfg.Shipping.Every), StateDir: cfg.StateDir,
		SpoolDir: h.SpoolDir(), SpoolMax: int64(cfg.Spool.Max),
		Trusted: h.TrustedSigners, Key: h.UnlockKey, CheckDir: h.CheckDirIsCurrent,
	}
	if o.Recipients, err = recipients.Parse(cfg, ""); err != nil {
		return o, err
	}
	stores, err := h.Stores()
	if err != nil {
		return o, err
	}
	for i, c := range h.StoreConfigs() {
		o.Stores = append(o.Stores, Store{Store: stores[i], Endpoint: c.Endpoint})
	}
	o.Signer, err = h.Signer()
	return o, err
}
