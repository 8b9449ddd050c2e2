package gossip

import (
	"context"
	"crypto/aes"
	"crypto/cipher"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"time"
)

// ErrOtherKeys means that a node cannot decrypt the manager's gossip. It keeps its keys until its
// dockerd restarts.
var ErrOtherKeys = errors.New("it has other gossip keys")

// The framing of a push/pull exchange in hashicorp/memberlist (net.go, security.go): a type, the length of
// the rest, a version, and then a nonce and AES-GCM. The type and the length are authenticated.
const (
	typeEncrypted     = 10
	typePushPull      = 6
	typeCompressed    = 9
	encryptionVersion = 1
	headerSize        = 5
	maxMessage        = 20 << 20

	dialTimeout     = time.Second // a lost worker must not delay a recovery
	exchangeTimeout = 3 * time.Second
)

// Introduce makes a node and a manager exchange their gossip state, as each pair of peers does every 30
// seconds. A worker dials only the managers that it knew when it started, so the two may never meet
// otherwise. Both addresses are HOST:PORT, and keys are the swarm's gossip keys.
//
// It asks the manager for its state with an empty one, and then passes each side's answer on unchanged.
// So it adds nothing of its own to the gossip.
func Introduce(ctx context.Context, manager, node string, keys [][]byte) error {
	for _, key := range keys {
		block, err := aes.NewCipher(key)
		if err != nil {
			return fmt.Errorf("use a gossip key: %w", err)
		}
		aead, _ := cipher.NewGCMWithRandomNonce(block) // it fails only for other ciphers
		const emptyMap = 0x80                          // in MessagePack
		text := []byte{typePushPull, emptyMap}
		request := binary.BigEndian.AppendUint32([]byte{typeEncrypted}, uint32(1+len(text)+aead.Overhead()))
		state, err := exchange(ctx, manager, append(append(request, encryptionVersion), aead.Seal(nil, nil, text, request)...), keys)
		if errors.Is(err, ErrOtherKeys) {
			continue
		}
		if err == nil {
			state, err = exchange(ctx, node, state, keys)
		}
		if err == nil {
			_, err = exchange(ctx, manager, state, keys)
		}
		return err
	}
	return errors.New("the manager accepts none of the known gossip keys")
}

// exchange returns the answer to a message. A node that cannot decrypt the message answers with an error
// in its own key, or closes the connection.
func exchange(ctx context.Context, addr string, message []byte, keys [][]byte) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, exchangeTimeout)
	defer cancel()
	conn, err := (&net.Dialer{Timeout: dialTimeout}).DialContext(ctx, "tcp", addr)
	if err != nil {
		return nil, err
	}
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	defer conn.Close() //nolint:errcheck // the answer confirms the write
	answer := make([]byte, headerSize)
	if _, err = conn.Write(message); err == nil {
		_, err = io.ReadFull(conn, answer)
	}
	if size := binary.BigEndian.Uint32(answer[1:]); err == nil && size > 0 && size <= maxMessage {
		answer = append(answer, make([]byte, size)...)
		_, err = io.ReadFull(conn, answer[headerSize:])
	}
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	if !isState(answer, keys) {
		return nil, fmt.Errorf("%s: %w", addr, ErrOtherKeys)
	}
	return answer, nil
}

// isState is false for an error message, and for a message that none of the keys decrypts.
func isState(message []byte, keys [][]byte) bool {
	for _, key := range keys {
		block, err := aes.NewCipher(key)
		if err != nil || len(message) <= headerSize {
			return false
		}
		aead, _ := cipher.NewGCMWithRandomNonce(block)
		if text, err := aead.Open(nil, nil, message[headerSize+1:], message[:headerSize]); err == nil && len(text) > 0 {
			return text[0] == typePushPull || text[0] == typeCompressed
		}
	}
	return false
}
