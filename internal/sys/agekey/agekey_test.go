package agekey_test

import (
	"bytes"
	"crypto/ecdh"
	"crypto/ed25519"
	"crypto/mlkem"
	"crypto/rand"
	"encoding/pem"
	"errors"
	"io"
	"slices"
	"strings"
	"testing"

	"filippo.io/age"
	"filippo.io/age/armor"
	"filippo.io/age/plugin"
	"golang.org/x/crypto/ssh"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/textforms"
	"github.com/swarmdr/swarmdr/internal/sys/agekey"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

type pair struct{ private, public string }

func agePair(t *testing.T) pair {
	id, err := age.GenerateX25519Identity()
	require.NoError(t, err)
	return pair{id.String() + "\n", id.Recipient().String()}
}

func sshPair(t *testing.T) pair {
	public, private, err := ed25519.GenerateKey(rand.Reader)
	require.NoError(t, err)
	key, err := ssh.NewPublicKey(public)
	require.NoError(t, err)
	block, err := ssh.MarshalPrivateKey(private, "")
	require.NoError(t, err)
	return pair{string(pem.EncodeToMemory(block)), strings.TrimSpace(string(ssh.MarshalAuthorizedKey(key))) + " ops@example.net"}
}

// encrypt does what `age -p -a` does, with a low work factor.
func encrypt(t *testing.T, text, passphrase string) string {
	to, err := age.NewScryptRecipient(passphrase)
	require.NoError(t, err)
	to.SetWorkFactor(2)
	var file strings.Builder
	armored := armor.NewWriter(&file)
	w, err := age.Encrypt(armored, to)
	require.NoError(t, err)
	_, err = io.WriteString(w, text)
	require.NoError(t, errors.Join(err, w.Close(), armored.Close()))
	return file.String()
}

func passphrase(file []byte) func() ([]byte, error) {
	return func() ([]byte, error) { return file, nil }
}

// TestKeyFilesAsSaved saves recipients, identity and escrow in each form, and gets the
// unlock key back.
func TestKeyFilesAsSaved(t *testing.T) {
	key, err := unlock.GenerateKey()
	require.NoError(t, err)
	x := agePair(t)
	for kind, p := range map[string]pair{"age": x, "ssh": sshPair(t), "encrypted": {encrypt(t, x.private, "sesame"), x.public}} {
		for form, file := range textforms.All("# Z\xfcrich\n" + p.public + "\n") {
			t.Run(kind+"/"+form, func(t *testing.T) {
				names, err := snapshot.ReadRecipients(bytes.NewReader(file))
				require.NoError(t, err)
				escrow, err := key.Escrow(names)
				require.NoError(t, err)
				require.NoError(t, unlock.CheckEscrowFor(escrow, key, names))
				ids, err := snapshot.OpenIdentities(bytes.NewReader(textforms.All(p.private)[form]), passphrase([]byte("sesame")))
				require.NoError(t, err)
				if got, err := ids.OpenEscrow(textforms.All(string(escrow))[form]); err != nil || !got.Equal(key) {
					t.Errorf("not the key: %v", err)
				}
			})
		}
	}
}

func TestPassphraseAsSaved(t *testing.T) {
	identity := agePair(t).private
	for form, file := range textforms.Encodings("Sesam, öffne dich \n") {
		if _, err := agekey.ParseIdentities([]byte(encrypt(t, identity, "Sesam, öffne dich ")), passphrase(file)); err != nil {
			t.Errorf("%s: %v", form, err)
		}
	}
	if _, err := agekey.ParseIdentities([]byte(encrypt(t, identity, "\uFEFFsesame")), passphrase([]byte("\uFEFFsesame\r\n"))); err != nil {
		t.Errorf("encrypted with a byte-order mark in the passphrase: %v", err)
	}
}

func TestIdentityLineAndCause(t *testing.T) {
	p := agePair(t)
	for line, want := range map[string]string{
		p.public:                                "it is a public key",
		p.private[:60]:                          "malformed age identity: it is truncated",
		strings.TrimSpace(p.private) + " # ops": "malformed age identity: more text follows",
		"key: " + p.private:                     "not an age identity",
		"SWMKEY-1-abc":                          "it is a swarm unlock key",
		plugin.EncodeIdentity("yubikey", []byte{1})[:22]: "malformed age identity: it is truncated",
	} {
		_, err := agekey.ParseIdentities([]byte("# keys\r\n\r\n"+p.private+line), nil)
		if err == nil || !strings.HasPrefix(err.Error(), "line 4: "+want) || strings.Contains(err.Error(), p.private[20:30]) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

// Escrows and snapshots accept and reject the same recipients.
func TestSameRecipientsEverywhere(t *testing.T) {
	p256, err := ecdh.P256().GenerateKey(rand.Reader)
	require.NoError(t, err)
	kem, err := mlkem.GenerateKey768()
	require.NoError(t, err)
	hybrid, err := age.GenerateHybridIdentity()
	require.NoError(t, err)
	key, err := unlock.GenerateKey()
	require.NoError(t, err)
	point := p256.PublicKey().Bytes()
	compressed := append([]byte{2 + point[64]&1}, point[1:33]...)
	tag := plugin.EncodeRecipient("tag", compressed)
	tagPQ := plugin.EncodeRecipient("tagpq", slices.Concat(kem.EncapsulationKey().Bytes(), point))
	for _, names := range [][]string{{agePair(t).public, sshPair(t).public, tag}, {tagPQ, hybrid.Recipient().String()}} {
		_, err := snapshot.ParseRecipients(names)
		require.NoError(t, err)
		escrow, err := key.Escrow(names)
		require.NoError(t, err)
		require.NoError(t, unlock.CheckEscrowFor(escrow, key, names))
	}
	for want, names := range map[error][]string{
		agekey.ErrMixed:              {tag, tagPQ},
		agekey.ErrMalformedRecipient: {tag[:len(tag)-2]},
		agekey.ErrPrivateKey:         {agePair(t).private},
	} {
		_, err := snapshot.ParseRecipients(names)
		for _, err := range []error{err, unlock.CheckRecipients(names)} {
			if !errors.Is(err, want) {
				t.Errorf("got %v, want %q", err, want)
			}
		}
	}
}
