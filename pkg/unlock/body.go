package unlock

import (
	"crypto"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
)

// Formats of the key body, named as swarmkit names them.
const (
	// FormatPKCS1 is SEC 1 (RFC 5915). Docker up to 17.12 writes it, and every version writes it for a
	// downgraded key.
	FormatPKCS1 = "PKCS#1"
	// FormatPKCS8 is the format of Docker since 18.03.
	FormatPKCS8 = "PKCS#8"
)

// Types of the PEM block.
const (
	typeSEC1        = "EC PRIVATE KEY"
	typePKCS8       = "PRIVATE KEY"
	typePKCS8Locked = "ENCRYPTED PRIVATE KEY"
)

// openBody returns the private key as unencrypted DER, and parsed.
func (f *keyFile) openBody(key Key) ([]byte, crypto.Signer, error) {
	der, err := f.decryptBody(key)
	if err != nil {
		return nil, nil, err
	}
	signer, err := parseSigner(f.format, der)
	if err == nil {
		return der, signer, nil
	}
	if f.bodyLocked() {
		return nil, nil, ErrWrongKey
	}
	return nil, nil, f.bodyError(err.Error())
}

func (f *keyFile) decryptBody(key Key) ([]byte, error) {
	if !f.bodyLocked() {
		return f.block.Bytes, nil
	}
	if f.format == FormatPKCS8 {
		encrypted, err := parsePBES2(f.block.Bytes)
		if err != nil {
			return nil, f.bodyError(err.Error())
		}
		return encrypted.decrypt(key.kek())
	}
	//nolint:staticcheck // SA1019: dockerd's file format is RFC 1423, deprecated or not
	der, err := x509.DecryptPEMBlock(f.block, key.kek())
	if errors.Is(err, x509.IncorrectPasswordError) {
		return nil, ErrWrongKey
	}
	if err != nil {
		return nil, f.bodyError(err.Error())
	}
	return der, nil
}

func plainBlock(format string, der []byte) *pem.Block {
	name := typePKCS8
	if format == FormatPKCS1 {
		name = typeSEC1
	}
	return &pem.Block{Type: name, Headers: map[string]string{}, Bytes: der}
}

func lockedBlock(format string, der []byte, key Key) (*pem.Block, error) {
	if format == FormatPKCS8 {
		encrypted, err := encryptPBES2(der, key.kek())
		if err != nil {
			return nil, fmt.Errorf("encrypt key body: %v", err)
		}
		return &pem.Block{Type: typePKCS8Locked, Headers: map[string]string{}, Bytes: encrypted}, nil
	}
	//nolint:staticcheck // SA1019: dockerd's file format is RFC 1423, deprecated or not
	block, err := x509.EncryptPEMBlock(rand.Reader, typeSEC1, der, key.kek(), x509.PEMCipherAES256)
	if err != nil {
		return nil, fmt.Errorf("encrypt key body: %v", err)
	}
	return block, nil
}

func (f *keyFile) bodyError(what string) *FormatError {
	return &FormatError{Part: "key body", Offset: f.start, What: what}
}
