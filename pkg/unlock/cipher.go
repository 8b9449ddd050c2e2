package unlock

import (
	"encoding/base64"
	"fmt"

	"github.com/fernet/fernet-go"
	"golang.org/x/crypto/nacl/secretbox"
)

const (
	nonceSize = 24

	// A Fernet token: version, time, IV, at least one block, HMAC-SHA-256.
	fernetBlock    = 16
	fernetOverhead = 1 + 8 + fernetBlock + 32
)

func (r *record) checkSecretbox() error {
	if len(r.nonce) != nonceSize {
		return recordError(0, fmt.Sprintf("its nonce has %d bytes, not %d", len(r.nonce), nonceSize))
	}
	if len(r.data) < secretbox.Overhead {
		return recordError(0, fmt.Sprintf("its data has %d bytes, fewer than %d", len(r.data), secretbox.Overhead))
	}
	return nil
}

// checkFernet refuses tokens on which the library would index out of range if
// their HMAC were right.
func (r *record) checkFernet() error {
	token, err := base64.URLEncoding.DecodeString(string(r.data))
	if err != nil {
		return recordError(0, "its data is not base64")
	}
	payload := len(token) - fernetOverhead
	if payload <= 0 || payload%fernetBlock != 0 {
		return recordError(0, fmt.Sprintf("its data has %d bytes, which is not a valid length for a Fernet token", len(token)))
	}
	return nil
}

// appendDecrypt tries the keys in turn, except nil ones, and appends the plaintext to dst.
// Its only error is ErrCannotDecrypt.
func (r *record) appendDecrypt(dst []byte, keys ...secret) ([]byte, error) {
	if r.algorithm == algorithmNone {
		return append(dst, r.data...), nil
	}
	for _, key := range keys {
		if key == nil {
			continue
		}
		if plain, ok := r.openWith(dst, key); ok {
			return plain, nil
		}
	}
	return nil, ErrCannotDecrypt
}

func (r *record) openWith(dst []byte, key secret) ([]byte, bool) {
	switch r.algorithm {
	case algorithmSecretbox:
		return secretbox.Open(dst, r.data, (*[nonceSize]byte)(r.nonce), key.array())
	case algorithmFernet:
		plain := fernet.VerifyAndDecrypt(r.data, 0, []*fernet.Key{(*fernet.Key)(key.array())})
		return append(dst, plain...), plain != nil
	}
	return nil, false
}

func encryptRecord(algorithm uint64, plain []byte, key secret) (*record, error) {
	switch algorithm {
	case algorithmSecretbox:
		nonce := randomBytes(nonceSize)
		data := secretbox.Seal(nil, plain, (*[nonceSize]byte)(nonce), key.array())
		return &record{algorithm: algorithm, data: data, nonce: nonce}, nil
	case algorithmFernet:
		data, err := fernet.EncryptAndSign(plain, (*fernet.Key)(key.array()))
		if err != nil {
			return nil, fmt.Errorf("encrypt Fernet token: %v", err)
		}
		return &record{algorithm: algorithm, data: data}, nil
	}
	return &record{data: plain}, nil
}
