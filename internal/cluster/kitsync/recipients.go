package kitsync

import (
	"slices"
	"strings"

	"filippo.io/age"

	"github.com/swarmdr/swarmdr/internal/store/kit"
	"github.com/swarmdr/swarmdr/internal/sys/agekey"
)

// kitRecipients returns those for which the kit decrypts, or nil if no record names them. The anchor's record is
// preferred, because a manager can only assume them.
func (m *manager) kitRecipients() []string {
	records := m.all.Find(kit.Recipients)
	if len(records) == 0 {
		return nil
	}
	i := slices.IndexFunc(records, func(r *kit.Record) bool { return r.Signer == m.config.Anchor })
	if i < 0 {
		i = len(records) - 1
	}
	return strings.Split(records[i].Subject, "\n")
}

// noteRecipients records the recipients of the kit's identity. If the identity is kept elsewhere, or if the kit is
// older than these records, it assumes the configured recipients.
func (m *manager) noteRecipients(author kit.Author) error {
	names := m.recipients.Names()
	known := m.kitRecipients()
	if own := recipientsOf(m.Identity); len(own) > 0 {
		names = own
	}
	isUnknown := known == nil && slices.Contains(m.all.Trusted(), m.own) && !slices.ContainsFunc(m.stores, func(s *store) bool { return s.err != nil })
	if (m.Anchor == "" && !isUnknown) || slices.Equal(names, known) {
		return nil
	}
	if m.Anchor != "" {
		author.Key = m.Anchor
	}
	if all := m.all.Find(kit.Recipients); len(all) > 0 {
		author.After = all[0].Time
	}
	r, err := author.Sign(kit.Recipients, strings.Join(names, "\n"), nil)
	if err == nil {
		m.all.Add(r)
	}
	return err
}

// recipientsOf returns nil unless all identities are plain age keys.
func recipientsOf(file []byte) (names []string) {
	identities, _ := agekey.ParseIdentities(file, nil) // there are none after an error
	for _, id := range identities {
		switch id := id.(type) {
		case *age.X25519Identity:
			names = append(names, id.Recipient().String())
		case *age.HybridIdentity:
			names = append(names, id.Recipient().String())
		default:
			return nil
		}
	}
	return names
}
