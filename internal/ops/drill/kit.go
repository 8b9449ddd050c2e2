package drill

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/store/kit"
	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
	"github.com/swarmdr/swarmdr/internal/sys/textfile"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// ErrUntrustedBackups is returned by a kit drill if a recovery would skip recent snapshots.
var ErrUntrustedBackups = errors.New("the recovery kit does not trust the newest backups")

// ErrOtherStores is returned by a kit drill on a manager whose backups go to none of the kit's stores.
var ErrOtherStores = errors.New("the recovery kit leads to none of this manager's stores")

// chooseKeys adds drill.identity_file if nothing is named, and takes an identity file that is a kit
// as the kit.
func chooseKeys(cfg config.Config, o host.KitOptions) (host.KitOptions, error) {
	named := &o.Identities
	if o.File != "" {
		return o, nil
	}
	if file := cfg.Drill.IdentityFile; file != "" && len(named.Files) == 0 && named.Passphrase == "" {
		path, err := config.SecretPath(file)
		if err != nil {
			return o, host.KeyError{Err: err}
		}
		named.Files = []string{path}
	}
	i := slices.IndexFunc(named.Files, isKit)
	if i < 0 {
		return o, nil
	}
	o.File = named.Files[i]
	if len(named.Files) == 1 {
		named.Files = nil
	}
	if file := named.Passphrase; file != "" {
		o.Passphrase = func() ([]byte, error) { return textfile.Read(file) }
	}
	return o, nil
}

func isKit(path string) bool {
	if !textfile.IsRegular(path) { // a pipe can be read only once
		return false
	}
	file, err := textfile.Read(path)
	return err == nil && kit.IsKit(file)
}

// checkStores compares the stores of h, which has a kit, with those of the same host without it. Only a manager of the
// kit's swarm knows where the backups go. A store that the operator has named is reported by noteInputs.
func checkStores(local, h *host.Host) error {
	isManager := local.Config.Kit.Anchor != "" && host.ReadClusterRecord(local.Config.StateDir).ID == h.Kit().Cluster
	isOwn := func(c config.Store) bool { return slices.ContainsFunc(local.Config.Stores, c.SameAs) }
	if !isManager || len(local.Options().Stores) > 0 || slices.ContainsFunc(h.Config.Stores, isOwn) {
		return nil
	}
	return fmt.Errorf("%s: %w", h.Kit().Path, ErrOtherStores)
}

// checkKit finds the problems that recovering a single snapshot does not reveal.
func checkKit(ctx context.Context, k *host.Kit, store snapshot.Store) error {
	if k.Settings == nil {
		return k.SettingsErr
	}
	all, err := snapshot.NewestOfEach(ctx, store, k.Cluster+"/", snapshot.NewestOptions{Trusted: k.Ledger.Trusted(), Now: time.Now()})
	if err != nil {
		return err
	}
	var newest time.Time
	var skipped []snapshot.Skipped
	for _, n := range all {
		if n.Err != nil {
			return n.Err
		}
		if n.Manifest != nil && n.Manifest.Name.Time().After(newest) {
			newest = n.Manifest.Name.Time()
		}
		skipped = append(skipped, n.Passed...)
	}
	var untrusted []string
	for _, s := range skipped {
		i := slices.IndexFunc(k.Settings.Managers, func(m kit.Manager) bool { return m.NodeID == s.Name.Node() })
		switch {
		case !errors.Is(s.Err, snapshot.ErrUntrusted):
		case i >= 0:
			untrusted = append(untrusted, fmt.Sprintf("%s of %s", s.Name, k.Settings.Managers[i].Hostname))
		case s.Name.Time().After(newest): // older snapshots of a former manager do no harm
			untrusted = append(untrusted, string(s.Name))
		}
	}
	if len(untrusted) > 0 {
		return fmt.Errorf("%w: %s", ErrUntrustedBackups, strings.Join(untrusted, ", "))
	}
	return nil
}

// noteInputs records what a drill has used besides the kit or the identity. local is the host
// without the kit k, which may be nil.
func (r *Report) noteInputs(local *host.Host, k *host.Kit, store string) {
	o := local.Options()
	needsKey := r.Contents.Autolock
	if k != nil {
		if needsKey {
			_, err := k.UnlockKey(r.Contents.KeyFingerprint)
			needsKey = err != nil
		}
		r.ReliedOn = besidesKit(k, o, store)
	} else if len(o.Stores) == 0 {
		r.ReliedOn = []string{"the store in the configuration of " + r.Host}
	}
	switch {
	case !needsKey:
	case o.KeyCommand == "" && local.UnlockKeyFile() == local.Config.UnlockKeyFile:
		r.ReliedOn = append(r.ReliedOn, "the unlock key of "+r.Host)
		r.Caution = fmt.Sprintf("The drill used the unlock key of %s, which may be lost with the managers. Run `swarmdr drill --kit FILE` to test a recovery without it.", r.Host)
		if k != nil {
			r.Caution = fmt.Sprintf("The drill used the unlock key of %s, which may be lost with the managers. Repeat `swarmdr drill --kit FILE` with your own copy of that key.", r.Host)
		}
	default:
		r.ReliedOn = append(r.ReliedOn, "a separate copy of the unlock key")
	}
}

func besidesKit(k *host.Kit, o host.Options, store string) (inputs []string) {
	i := host.IndexInKit(k.Stores, config.Store{URL: store})
	isBucket := config.Store{URL: store}.IsBucket()
	isOtherStore := i < 0 && len(o.Stores) > 0
	kitLacksKey := i >= 0 && k.Stores[i].AccessKey == ""
	if isOtherStore || (isBucket && o.Bucket.Endpoint != "") {
		inputs = append(inputs, "a store address that is not in the kit")
	}
	if isBucket && (o.Bucket.CredentialsFile != "" || kitLacksKey || isOtherStore) {
		inputs = append(inputs, "bucket credentials that are not in the kit")
	}
	return inputs
}

// publish stores the report for the managers' status, and deletes the earlier reports except the last
// good one. A record is not encrypted, so it leaves out the paths of the services, and why they have failed.
func publish(ctx context.Context, h *host.Host, r Report) {
	r.Services, r.Started = nil, nil
	k := h.Kit()
	subject := "failed"
	if r.Snapshot != "" && r.Snapshot.Cluster() != k.Cluster { // the drill was for another swarm
		return
	}
	if r.OK {
		subject = "ok"
	}
	var record *kit.Record
	data, err := r.JSON()
	if err == nil {
		record, err = kit.Author{Cluster: k.Cluster, Key: k.Anchor}.Sign(kit.Drill, subject, data)
	}
	if err == nil {
		err = h.UpdateKit(ctx, func(s snapshot.Store, l *kit.Ledger) error { return replaceDrills(ctx, s, l, record) })
	}
	if err != nil {
		h.Noticef("The report could not be written to every store, so `swarmdr status` on the managers may not show this drill: %s", sanitize.Text(err.Error()))
	}
}

func replaceDrills(ctx context.Context, s snapshot.Store, l *kit.Ledger, record *kit.Record) error {
	if err := l.Put(ctx, s, record); err != nil {
		return err
	}
	isDrill := func(r *kit.Record) bool { return r.Kind == kit.Drill && r.Signer == l.Anchor }
	var good *kit.Record
	for _, r := range l.Records {
		if isDrill(r) && r.Subject == "ok" {
			good = cmp.Or(good, r)
		}
	}
	l.Delete(ctx, s, func(r *kit.Record) bool { return isDrill(r) && r != good && r.Time.Before(record.Time) })
	return nil
}
