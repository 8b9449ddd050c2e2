package engine

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
)

func TestInspectFirewalld(t *testing.T) {
	dir := t.TempDir()
	for name, output := range map[string]string{
		"id":           "0",
		"systemctl":    "",
		"firewall-cmd": "internal\n  interfaces: e0 e1\npublic (default)\n  interfaces: e2\nwork\n  sources: ipset:a 10.0.0.4/30 10.0.0.9\n",
		"ip":           "2: e1    inet 10.0.0.1/24 scope global e1\n3: e2    inet 10.0.0.11/24 scope global e2\n4: e3    inet6 fd00::1/64 scope global\n",
	} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte("#!/bin/sh\nprintf '"+output+"'\n"), 0o700))
	}
	t.Setenv("PATH", dir+":"+os.Getenv("PATH"))
	h := InspectLocal(t.Context())
	if h.Firewall != Firewalld {
		t.Fatalf("got %+v", h)
	}
	for _, c := range []struct{ from, to, want string }{
		{"10.0.0.2", "10.0.0.1", "internal"},
		{"", "10.0.0.11", "public"},
		{"10.0.0.5", "10.0.0.1", "work"},
		{"10.0.0.9", "10.0.0.1", "work"},
		{"fd00::2", "fd00::1", ""},
		{"10.0.0.2", "192.0.2.1", ""},
	} {
		if got := h.FirewalldZone(c.from, c.to); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}
