package health

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/dev/test/fixture"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/docker/lease"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
)

// An abandoned lease does not forbid a stop.
func TestDescribeHolder(t *testing.T) {
	now := time.Now()
	held := lease.Holder{Owner: "n2", Host: "m2", Purpose: "backup", TTL: time.Minute, Renewed: now.Add(-30 * time.Second), Nonce: "a"}
	left := held
	left.Renewed = now.Add(-time.Hour)
	for name, c := range map[string]struct {
		holder lease.Holder
		want   string
	}{"free": {}, "held": {held, "held by m2 for backup"}, "left": {left, ""}} {
		got := describeHolder(c.holder, now)
		if (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%s: %q", name, got)
		}
	}
}

// newCollector returns the collector of a host whose dockerd is stopped.
func newCollector(t *testing.T, cfg config.Config) *Collector {
	t.Helper()
	h := host.New(cfg, host.Options{DockerHost: "unix://" + filepath.Join(t.TempDir(), "none.sock")})
	t.Cleanup(h.Close)
	c, err := NewCollector(h)
	require.NoError(t, err)
	return c
}

// The samples of earlier runs are used, unless they are old.
func TestSamples(t *testing.T) {
	cfg := config.Config{StateDir: filepath.Join(t.TempDir(), "state")}
	load := func() []quorum.Sample {
		c := newCollector(t, cfg)
		c.LoadSamples()
		return c.monitor.Samples
	}
	if got := load(); got != nil {
		t.Errorf("without a file: %+v", got)
	}
	ago := func(d time.Duration, term uint64) quorum.Sample {
		return quorum.Sample{At: time.Now().Add(-d), Term: term, Index: term}
	}
	c := newCollector(t, cfg)
	c.monitor.Samples = []quorum.Sample{ago(24*time.Hour, 2), ago(40*time.Minute, 30), ago(10*time.Minute, 35)}
	c.SaveSamples()
	if r := quorum.Measure(load()); r.Terms != 5 || r.Span.Round(time.Second) != 30*time.Minute {
		t.Errorf("%+v", r)
	}
	require.NoError(t, os.WriteFile(c.samplesFile(), []byte(`[{"at"`), 0o600))
	if got := load(); got != nil {
		t.Errorf("of a torn file: %+v", got)
	}
	newCollector(t, config.Config{StateDir: c.samplesFile()}).SaveSamples() // a failure is only logged
}

// Only a missing or wrong key causes a fallback to the managers that dockerd last recorded, which have
// no names. Damage is an error.
func TestLoggedMembers(t *testing.T) {
	root := t.TempDir()
	require.NoError(t, os.CopyFS(root, os.DirFS(fixture.Dir(t, "28.5.2-autolock"))))
	dir, key := filepath.Join(root, "swarm"), filepath.Join(root, "unlock.key")
	read := func(keyFile string) (Members, error) {
		return newCollector(t, config.Config{SwarmDir: dir, UnlockKeyFile: keyFile}).LoggedMembers(t.Context())
	}
	for name, keyFile := range map[string]string{
		"right": key, "none": "", "unreadable": filepath.Join(root, "missing"), "malformed": filepath.Join(root, "objects.txt"),
		"wrong": filepath.Join(fixture.Dir(t, "26.1.5-autolock"), "unlock.key"),
	} {
		if m, err := read(keyFile); err != nil || len(m.Voters) == 0 || (m.Voters[0].Hostname != "") != (name == "right") {
			t.Errorf("%s key: %+v, %v", name, m, err)
		}
	}
	require.NoError(t, os.WriteFile(filepath.Join(dir, "certificates", "swarm-node.key"), []byte("damaged"), 0o600))
	if m, err := read(key); err == nil {
		t.Errorf("damaged node key: %+v", m)
	}
}
