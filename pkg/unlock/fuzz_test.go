package unlock_test

import (
	"bytes"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"maps"
	"slices"
	"strconv"
	"testing"

	"github.com/moby/swarmkit/v2/manager/encryption"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// FuzzOpenNodeKey mutates files that swarmkit wrote. Files that still decrypt must survive Strip and
// Lock.
func FuzzOpenNodeKey(f *testing.F) {
	key, err := unlock.NewKey(sampleKEK())
	require.NoError(f, err)
	seeds := 0
	for name, n := range engineNodes() {
		if n.kek != nil {
			n.kek = sampleKEK()
		}
		file := newEngineFiles(f, n).file(f)
		opened, err := unlock.OpenNodeKey(file, key)
		if err != nil || opened.Locked() != (n.kek != nil) || opened.DEKs().IsZero() != (n.dek == nil) {
			f.Fatalf("seed %q: %v", name, err)
		}
		f.Add(file)
		seeds++
	}
	if seeds < 16 {
		f.Fatalf("%d seeds", seeds)
	}
	f.Fuzz(func(t *testing.T, file []byte) {
		opened, err := unlock.OpenNodeKey(file, key)
		if err != nil {
			checkOpenError(t, err)
			return
		}
		if _, err := unlock.InspectNodeKey(file); err != nil {
			t.Errorf("InspectNodeKey: %v", err)
		}
		stripped, err := opened.Strip()
		require.NoError(t, err)
		checkSameKey(t, stripped, unlock.Key{}, opened)
		locked, err := opened.Lock(key, opened.KEKVersion())
		require.NoError(t, err)
		checkSameKey(t, locked, key, opened)
	})
}

func checkOpenError(t *testing.T, err error) {
	t.Helper()
	var format *unlock.FormatError
	switch {
	case errors.As(err, &format):
	case errors.Is(err, unlock.ErrWrongKey):
	default:
		t.Errorf("unexpected error: %v", err)
	}
}

func checkSameKey(t *testing.T, file []byte, key unlock.Key, want *unlock.NodeKey) {
	t.Helper()
	got, err := unlock.OpenNodeKey(file, key)
	require.NoError(t, err)
	again, err := got.Strip()
	require.NoError(t, err)
	wantStripped, err := want.Strip()
	require.NoError(t, err)
	if !want.NeedsRotation() && got.NeedsRotation() {
		return // Lock on an unlocked file requests a new DEK
	}
	wantBytes(t, "stripped file", again, wantStripped)
}

// FuzzDecrypt compares our reader of records with swarmkit's: whatever ours decrypts, swarmkit
// decrypts to the same plaintext.
func FuzzDecrypt(f *testing.F) {
	dek := sampleKEK()
	deks := engineNode{dek: dek}.opened(f).DEKs()
	_, engine := encryption.Defaults(dek, false)
	for _, plain := range []string{"", "entry", "an entry of more than one block"} {
		unencrypted, err := encryption.Encrypt([]byte(plain), encryption.NoopCrypter)
		require.NoError(f, err)
		f.Add(unencrypted)
		for _, record := range [][]byte{engineRecord(f, []byte(plain), dek, false), engineRecord(f, []byte(plain), dek, true)} {
			got, err := deks.Decrypt(record)
			require.NoError(f, err)
			wantBytes(f, "seed", got, []byte(plain))
			f.Add(record)
		}
	}
	f.Fuzz(func(t *testing.T, record []byte) {
		before := bytes.Clone(record)
		plain, err := deks.Decrypt(record)
		wantBytes(t, "record after Decrypt", record, before)
		if err != nil {
			return
		}
		want, err := encryption.Decrypt(record, engine)
		if err != nil {
			want, err = encryption.Decrypt(record, encryption.NoopCrypter)
		}
		require.NoError(t, err)
		wantBytes(t, "plain text", plain, want)
	})
}

// FuzzHeaders changes the headers of a node key after PEM and base64 decoding. Whatever this package
// decrypts, swarmkit decrypts to the same DEKs.
func FuzzHeaders(f *testing.F) {
	kek := sampleKEK()
	locked := engineNode{dek: sampleKEK(), pending: bytes.Repeat([]byte{7}, 32), kek: kek, kekVersion: 12}
	unencrypted := locked
	unencrypted.kek = nil
	bodies := [2]*pem.Block{}
	for i, n := range []engineNode{unencrypted, locked} {
		block, _ := pem.Decode(newEngineFiles(f, n).file(f))
		version, dek, pending := block.Headers["kek-version"], header(f, block, "raft-dek"), header(f, block, "raft-dek-pending")
		if version != "12" || len(dek) < 32 || len(pending) < 32 {
			f.Fatalf("the seed has the headers %q", slices.Collect(maps.Keys(block.Headers)))
		}
		f.Add(i == 1, version, dek, pending)
		f.Add(i == 1, "0", dek, []byte{})
		bodies[i] = &pem.Block{Type: block.Type, Bytes: block.Bytes}
	}
	key, err := unlock.NewKey(kek)
	require.NoError(f, err)
	f.Fuzz(func(t *testing.T, locked bool, version string, dek, pending []byte) {
		block := *bodies[0]
		if locked {
			block = *bodies[1]
		}
		block.Headers = map[string]string{
			"kek-version": version, "raft-dek": base64.StdEncoding.EncodeToString(dek),
			"raft-dek-pending": base64.StdEncoding.EncodeToString(pending),
		}
		if len(pending) == 0 {
			delete(block.Headers, "raft-dek-pending")
		}
		file := pem.EncodeToMemory(&block)
		opened, err := unlock.OpenNodeKey(file, key)
		if err != nil {
			checkOpenError(t, err)
			return
		}
		written, _ := pem.Decode(file) // a version with a newline adds headers
		number, err := strconv.ParseUint(written.Headers["kek-version"], 10, 64)
		if err != nil || number != opened.KEKVersion() {
			t.Errorf("kek-version %q was read as %d", version, opened.KEKVersion())
		}
		dek, pending = header(t, written, "raft-dek"), header(t, written, "raft-dek-pending")
		checkDEKs(t, engineNode{dek: swarmkitDecrypt(t, dek, kek), pending: swarmkitDecrypt(t, pending, kek)}, opened.DEKs())
	})
}

func header(t testing.TB, block *pem.Block, name string) []byte {
	t.Helper()
	value, err := base64.StdEncoding.DecodeString(block.Headers[name])
	require.NoError(t, err)
	return value
}

// swarmkitDecrypt does what decodePEMHeaderValue does with a record (swarmkit manager/deks.go). It returns
// nil if there is no record.
func swarmkitDecrypt(t *testing.T, record, kek []byte) []byte {
	t.Helper()
	if len(record) == 0 {
		return nil
	}
	_, engine := encryption.Defaults(kek, false)
	plain, err := encryption.Decrypt(record, engine)
	if err != nil {
		plain, err = encryption.Decrypt(record, encryption.NoopCrypter)
	}
	require.NoError(t, err)
	return plain
}
