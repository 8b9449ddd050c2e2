package gossip

import (
	"bytes"
	"compress/lzw"
	"context"
	"crypto/aes"
	"crypto/cipher"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"github.com/tinylib/msgp/msgp"
)

// A push/pull message of hashicorp/memberlist (net.go, security.go) has a type, the length of the rest, a
// version, and then a nonce and AES-GCM. Inside are another type and MessagePack, which may be compressed.
// The library offers no exchange without becoming a member.
const (
	typePushPull      = 6
	typeCompressed    = 9
	typeEncrypted     = 10
	encryptionVersion = 1
	headerSize        = 5
	maxMessage        = 20 << 20
	stateAlive        = "0"
	stateSuspect      = 1

	dialTimeout     = time.Second // a lost worker must not delay a recovery
	exchangeTimeout = 3 * time.Second
)

// state is what a member knows of the others.
type state struct {
	// message is encrypted with key.
	message, key []byte
	// alive has the members that it takes for alive, by name.
	alive map[string]member
}

// member has the fields of memberlist's pushNodeState.
type member map[string]any

func (m member) addr() string { return net.IP(fmt.Appendf(nil, "%s", m["Addr"])).String() }

func newCipher(key []byte) (cipher.AEAD, error) {
	block, err := aes.NewCipher(key)
	if err != nil {
		return nil, fmt.Errorf("use a gossip key: %w", err)
	}
	return cipher.NewGCMWithRandomNonce(block)
}

func encodeState(key []byte, members []member) ([]byte, error) {
	aead, err := newCipher(key)
	if err != nil {
		return nil, err
	}
	text := msgp.AppendMapHeader([]byte{typePushPull}, 1)
	text = msgp.AppendInt(msgp.AppendString(text, "Nodes"), len(members))
	for _, m := range members {
		if text, err = msgp.AppendMapStrIntf(text, m); err != nil {
			return nil, err
		}
	}
	header := binary.BigEndian.AppendUint32([]byte{typeEncrypted}, uint32(1+len(text)+aead.Overhead()))
	return append(append(header, encryptionVersion), aead.Seal(nil, nil, text, header)...), nil
}

// exchange returns the answer to a message. A member that cannot decrypt the message answers with an
// error in its own key, or closes the connection.
func exchange(ctx context.Context, addr string, message []byte, keys [][]byte) (*state, error) {
	ctx, cancel := context.WithTimeout(ctx, exchangeTimeout)
	defer cancel()
	conn, err := (&net.Dialer{Timeout: dialTimeout}).DialContext(ctx, "tcp", addr)
	if err != nil {
		return nil, err
	}
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	defer conn.Close() //nolint:errcheck // the answer confirms the write
	if _, err := conn.Write(message); err != nil {
		return nil, err
	}
	answer, err := io.ReadAll(io.LimitReader(conn, maxMessage))
	if err != nil {
		return nil, err
	}
	for _, key := range keys {
		aead, err := newCipher(key)
		if err != nil || len(answer) <= headerSize {
			break
		}
		text, _ := aead.Open(nil, nil, answer[headerSize+1:], answer[:headerSize]) // nil for another key
		if alive, err := parseAlive(text); err == nil {
			return &state{answer, key, alive}, nil
		}
	}
	return nil, fmt.Errorf("%s: %w", addr, ErrOtherKeys)
}

func parseAlive(text []byte) (map[string]member, error) {
	if len(text) > 0 && text[0] == typeCompressed {
		outer, _, err := msgp.ReadMapStrIntfBytes(text[1:], nil)
		if err == nil {
			packed := bytes.NewReader(fmt.Appendf(nil, "%s", outer["Buf"])) // a string or bytes, by the version
			text, err = io.ReadAll(io.LimitReader(lzw.NewReader(packed, lzw.LSB, 8), maxMessage))
		}
		if err != nil {
			return nil, err
		}
	}
	if len(text) == 0 || text[0] != typePushPull {
		return nil, errors.New("the message is not a state")
	}
	header, rest, err := msgp.ReadMapStrIntfBytes(text[1:], nil)
	alive := map[string]member{}
	count := 0
	_, _ = fmt.Sscan(fmt.Sprint(header["Nodes"]), &count) // it is signed or unsigned, by its size
	for ; count > 0 && err == nil; count-- {
		var m member
		if m, rest, err = msgp.ReadMapStrIntfBytes(rest, nil); fmt.Sprint(m["State"]) == stateAlive {
			alive[fmt.Sprint(m["Name"])] = m
		}
	}
	return alive, err
}
