package restic

import (
	"bytes"
	"context"
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/crypto/poly1305" //nolint:staticcheck // restic's format needs it
	"golang.org/x/crypto/scrypt"
)

// restic calibrates scrypt to half a second, which each run then spends. That adds nothing to a random password, but no flag
// of restic writes a cheaper key. This file follows the section "Keys, Encryption and MAC" of its design document.

// The parameters of scrypt for a fast key, which need 1 MiB and a few milliseconds.
const fastN, fastR, fastP = 1024, 8, 1

// fastKeyPrefix begins the name of a fast key. Without a hint, restic tries the keys in the order of the listing, and stops
// at a damaged one. So in a bucket, the key that restic has written stays the first.
const fastKeyPrefix = "ffff"

// keyFile is an object below keys/. Data is the master key, encrypted with a key that scrypt derives from the password.
type keyFile struct {
	Created  time.Time `json:"created"`
	Username string    `json:"username"`
	KDF      string    `json:"kdf"`
	N        int       `json:"N"`
	R        int       `json:"r"`
	P        int       `json:"p"`
	Salt     []byte    `json:"salt"`
	Data     []byte    `json:"data"`
}

// IsFastKey reports whether a key file opens within a few milliseconds.
func IsFastKey(file []byte) bool {
	var k keyFile
	return json.Unmarshal(file, &k) == nil && k.N > 0 && k.N <= fastN && k.R <= fastR && k.P <= fastP
}

// ID returns the name that restic gives an object.
func ID(object []byte) string { return fmt.Sprintf("%x", sha256.Sum256(object)) }

// NewFastKey returns a further key file for the repository, whose password must be random. It does not store that file.
// restic has opened it in the empty directory scratch, with a copy of the repository's object config.
func (r *Repository) NewFastKey(ctx context.Context, config []byte, scratch string) ([]byte, error) {
	master, err := r.masterKey(ctx)
	if err != nil {
		return nil, err
	}
	file, err := sealKey(master, r.Password)
	if err != nil {
		return nil, err
	}

	trial := Repository{Program: r.Program, Backend: Backend{URL: scratch}, Password: r.Password}
	err = errors.Join(
		os.MkdirAll(filepath.Join(scratch, "keys"), 0o700),
		os.WriteFile(filepath.Join(scratch, "keys", ID(file)), file, 0o600),
		os.WriteFile(filepath.Join(scratch, "config"), config, 0o600),
	)
	if err != nil {
		return nil, err
	}
	opened, err := trial.masterKey(ctx)
	if err != nil {
		return nil, fmt.Errorf("try the new key: %w", err)
	}
	if !bytes.Equal(opened, master) {
		return nil, errors.New("try the new key: restic has read another master key")
	}
	return file, nil
}

// masterKey returns a secret, in JSON.
func (r *Repository) masterKey(ctx context.Context) ([]byte, error) {
	var out, master bytes.Buffer
	if err := r.run(ctx, call{args: []string{"cat", "--no-lock", "--quiet", "masterkey"}, out: &out}); err != nil {
		return nil, err
	}
	if json.Compact(&master, out.Bytes()) != nil { // that error would quote the secret
		return nil, errors.New("restic has printed its master key in an unknown format")
	}
	return master.Bytes(), nil
}

// sealKey returns a fast key file with a master key.
func sealKey(master []byte, password string) ([]byte, error) {
	const saltBytes, keyBytes = 64, 64
	k := keyFile{Created: time.Now().UTC(), Username: "swarmdr", KDF: "scrypt", N: fastN, R: fastR, P: fastP, Salt: randomBytes(saltBytes)}
	derived, err := scrypt.Key([]byte(password), k.Salt, k.N, k.R, k.P, keyBytes)
	if err != nil {
		return nil, err
	}
	k.Data = Encrypt(derived, master)
	for { // it takes 65,536 attempts on average
		file, err := json.Marshal(k)
		if err != nil || strings.HasPrefix(ID(file), fastKeyPrefix) {
			return file, err
		}
		k.Created = k.Created.Add(time.Nanosecond)
	}
}

// Encrypt seals an object of a repository with AES-256-CTR and Poly1305-AES. key has the 32 bytes for the former, and then k and r.
func Encrypt(key, plain []byte) []byte {
	nonce := randomBytes(aes.BlockSize)
	sealed := make([]byte, len(plain))
	block, _ := aes.NewCipher(key[:32]) // the length is valid
	cipher.NewCTR(block, nonce).XORKeyStream(sealed, plain)

	var macKey [32]byte
	copy(macKey[:16], key[48:])
	block, _ = aes.NewCipher(key[32:48]) // the length is valid
	block.Encrypt(macKey[16:], nonce)
	var tag [16]byte
	poly1305.Sum(&tag, sealed, &macKey)
	return slices.Concat(nonce, sealed, tag[:])
}

func randomBytes(size int) []byte {
	b := make([]byte, size)
	_, _ = rand.Read(b) // it never fails
	return b
}
