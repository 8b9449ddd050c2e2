package gossip

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"sync/atomic"
	"testing"

	"github.com/tinylib/msgp/msgp"
)

// fakeMember answers each message with a fixed state, which a real dockerd keeps only for seconds.
// The end-to-end tests named TestGossip… run against real ones.
type fakeMember struct {
	addr string
	// merged counts the messages that named a member.
	merged atomic.Int32
	last   atomic.Pointer[[]byte]
}

// startMember returns a member that takes the members in alive, by name and IP address, for alive.
func startMember(t *testing.T, key []byte, alive map[string]string) *fakeMember {
	t.Helper()
	aead, err := newCipher(key)
	if err != nil {
		t.Fatal(err)
	}
	text, err := msgp.AppendMapStrIntf([]byte{typePushPull}, map[string]any{"Nodes": len(alive)})
	for name, ip := range alive {
		if err == nil {
			text, err = msgp.AppendMapStrIntf(text, map[string]any{"Name": name, "Addr": []byte(net.ParseIP(ip)), "State": 0})
		}
	}
	if err != nil {
		t.Fatal(err)
	}
	header := binary.BigEndian.AppendUint32([]byte{typeEncrypted}, uint32(1+len(text)+aead.Overhead()))
	answer := append(append(header, encryptionVersion), aead.Seal(nil, nil, text, header)...)

	listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = listener.Close() })
	member := &fakeMember{addr: listener.Addr().String()}
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			head := make([]byte, headerSize)
			_, _ = io.ReadFull(conn, head)
			body, _ := io.ReadAll(io.LimitReader(conn, int64(binary.BigEndian.Uint32(head[1:]))))
			if text, err := aead.Open(nil, nil, body[1:], head); err == nil {
				member.last.Store(&text)
				if names, _ := parseAlive(text); len(names) > 0 {
					member.merged.Add(1)
				}
				_, _ = conn.Write(answer)
			}
			_ = conn.Close()
		}
	}()
	return member
}

func TestIntroduce(t *testing.T) {
	older, current := bytes.Repeat([]byte{1}, 16), bytes.Repeat([]byte{2}, 16)
	alone := map[string]string{"worker": "192.0.2.2"}
	for name, test := range map[string]struct {
		workerKey   []byte
		workerKnows map[string]string
		want        error
		merged      int32
	}{
		"a worker without peers":            {current, alone, nil, 1},
		"a lost manager at another address": {current, map[string]string{"worker": "192.0.2.2", "old": "192.0.2.9"}, nil, 1},
		"a lost manager at the same one":    {current, map[string]string{"worker": "192.0.2.2", "old": "192.0.2.1"}, errOutdated, 0},
		"a worker with other keys":          {older, alone, ErrOtherKeys, 0},
	} {
		t.Run(name, func(t *testing.T) {
			manager := startMember(t, current, map[string]string{"new": "192.0.2.1"})
			worker := startMember(t, test.workerKey, test.workerKnows)
			if err := Introduce(t.Context(), manager.addr, worker.addr, [][]byte{older, current}); !errors.Is(err, test.want) {
				t.Errorf("Introduce returned %v, want %v", err, test.want)
			}
			if m, w := manager.merged.Load(), worker.merged.Load(); m != test.merged || w != test.merged {
				t.Errorf("the manager received %d states and the worker %d, want %d each", m, w, test.merged)
			}
		})
	}
}

func TestSuspect(t *testing.T) {
	older, current := bytes.Repeat([]byte{1}, 16), bytes.Repeat([]byte{2}, 16)
	worker := startMember(t, current, map[string]string{"worker": "192.0.2.2", "old": "192.0.2.1"})
	if err := Suspect(t.Context(), worker.addr, []string{"192.0.2.1"}, [][]byte{older, current}); err != nil {
		t.Fatal(err)
	}
	text := *worker.last.Load()
	if !bytes.Contains(text, []byte("old")) || !bytes.Contains(text, []byte("State\x01")) || bytes.Contains(text, []byte("worker")) {
		t.Errorf("the worker received %q", text)
	}
}
