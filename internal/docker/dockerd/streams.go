package dockerd

import (
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// offerStreams passes files to the first process of the same user that connects to the returned
// listener. Its socket is abstract, so it leaves no file.
func offerStreams(files ...*os.File) (*net.UnixListener, error) {
	l, err := net.ListenUnix("unix", &net.UnixAddr{Name: "@swarmdr-" + rand.Text()})
	if err != nil {
		return nil, fmt.Errorf("offer the standard streams: %w", err)
	}
	var fds []int
	for _, f := range files {
		fds = append(fds, int(f.Fd()))
	}
	go func() {
		for sent := false; !sent; {
			conn, err := l.AcceptUnix()
			if err != nil {
				return
			}
			if sent = isOwnUser(conn); sent {
				_, _, _ = conn.WriteMsgUnix([]byte{0}, unix.UnixRights(fds...), nil) // the receiver reports a failure
				_ = l.Close()
			}
			_ = conn.Close()
		}
	}()
	return l, nil
}

func isOwnUser(conn *net.UnixConn) (own bool) {
	if raw, err := conn.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) {
			peer, err := unix.GetsockoptUcred(int(fd), unix.SOL_SOCKET, unix.SO_PEERCRED)
			own = err == nil && int(peer.Uid) == os.Geteuid()
		})
	}
	return own
}

// ReceiveStreams replaces this process's standard input, output and error by those that
// RunOneShot offers at the socket.
func ReceiveStreams(socket string) error {
	fds, err := receiveFiles(socket)
	for to, fd := range fds {
		err = errors.Join(err, unix.Dup3(fd, to, 0), unix.Close(fd))
	}
	if err != nil {
		return fmt.Errorf("receive the standard streams: %w", err)
	}
	return nil
}

func receiveFiles(socket string) ([]int, error) {
	conn, err := net.DialUnix("unix", nil, &net.UnixAddr{Name: socket})
	if err != nil {
		return nil, err
	}
	defer conn.Close() //nolint:errcheck // read only
	if !isOwnUser(conn) {
		return nil, errors.New("the socket belongs to another user")
	}
	const streams, intSize = 3, 4
	oob := make([]byte, unix.CmsgSpace(streams*intSize))
	_ = conn.SetDeadline(time.Now().Add(time.Minute))
	_, n, _, _, err := conn.ReadMsgUnix(make([]byte, 1), oob)
	if err != nil {
		return nil, err
	}
	if messages, _ := unix.ParseSocketControlMessage(oob[:n]); len(messages) == 1 {
		if fds, _ := unix.ParseUnixRights(&messages[0]); len(fds) == streams {
			return fds, nil
		}
	}
	return nil, errors.New("no file descriptors were received. A security policy may forbid passing them")
}
