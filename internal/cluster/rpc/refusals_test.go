package rpc

import (
	"errors"
	"log/slog"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestRefusalsDoNotFillTheLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := &logged{}
		r := &refusals{log: slog.New(slog.NewTextHandler(log, nil))}
		addr := &net.TCPAddr{IP: net.IPv4(192, 0, 2, 1), Port: 7}
		for range 100 {
			r.add(addr, errors.New("a line\nof a stranger"))
		}
		if n := strings.Count(log.String(), "\n"); n != refusalLines {
			t.Errorf("%d lines\n%s", n, log)
		}
		time.Sleep(refusalWindow)
		r.add(addr, errors.New("later"))
		for _, want := range []string{"from=192.0.2.1:7", "a line of a stranger", "why=later others_not_logged=95"} {
			if !strings.Contains(log.String(), want) {
				t.Errorf("no %q in\n%s", want, log)
			}
		}
	})
}
