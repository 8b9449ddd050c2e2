package drill

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/fstest"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
)

// TestAddressesOf covers a dockerd that listens on one address and advertises another one. Both must
// exist.
func TestAddressesOf(t *testing.T) {
	for text, want := range map[string][]string{
		`{"ListenAddr":"0.0.0.0:2377","LocalAddr":""}`:                                             {"203.0.113.5"},
		`{"ListenAddr":"[::]:2377","LocalAddr":"203.0.113.5"}`:                                     {"203.0.113.5"},
		`{"ListenAddr":"10.0.0.5:2377","LocalAddr":"203.0.113.5","AdvertiseAddr":"203.0.113.5"}`:   {"203.0.113.5", "10.0.0.5"},
		`{"ListenAddr":"10.0.0.5:2377","LocalAddr":"10.0.0.5","DataPathAddr":"10.5.0.5"}`:          {"203.0.113.5", "10.0.0.5", "10.5.0.5"},
		`{"ListenAddr":"[fd00::5]:2377","LocalAddr":"203.0.113.5","DataPathAddr":"fd00::5","X":1}`: {"203.0.113.5", "fd00::5"},
	} {
		got, err := addressesOf(fstest.MapFS{"docker-state.json": {Data: []byte(text)}}, "203.0.113.5:2377")
		if err != nil || !slices.Equal(got, want) {
			t.Errorf("%s: %q, %v, want %q", text, got, err, want)
		}
	}
	if got, err := addressesOf(fstest.MapFS{}, "10.0.0.9:2377"); err != nil || !slices.Equal(got, []string{"10.0.0.9"}) {
		t.Errorf("without a record: %q, %v", got, err)
	}
	if got, err := addressesOf(fstest.MapFS{"docker-state.json": {Data: []byte("{")}}, "10.0.0.9:2377"); err != nil || len(got) != 1 {
		t.Errorf("with a damaged record: %q, %v", got, err)
	}
}

func TestLocalize(t *testing.T) {
	for _, c := range []struct{ name, text, local, remote string }{
		{"it joined", `{"LocalAddr":"","RemoteAddr":"10.0.0.1:2377","ListenAddr":"0.0.0.0:2377"}`, "10.0.0.9", ""},
		{"already set", `{"LocalAddr":"10.0.0.7","RemoteAddr":"10.0.0.1:2377","ListenAddr":"0.0.0.0:2377"}`, "10.0.0.7", "10.0.0.1:2377"},
	} {
		t.Run(c.name, func(t *testing.T) {
			dir := t.TempDir()
			path := filepath.Join(dir, "docker-state.json")
			require.NoError(t, os.WriteFile(path, []byte(c.text), 0o600))
			require.NoError(t, setLocalAddress(dir, "10.0.0.9:2377"))
			data, err := os.ReadFile(path)
			got := struct{ LocalAddr, RemoteAddr, ListenAddr string }{}
			if err != nil || json.Unmarshal(data, &got) != nil || got.LocalAddr != c.local || got.RemoteAddr != c.remote || got.ListenAddr != "0.0.0.0:2377" {
				t.Errorf("%s, %v", data, err)
			}
		})
	}
	if err := setLocalAddress(t.TempDir(), "10.0.0.9:2377"); err != nil {
		t.Errorf("without a record: %v", err)
	}
}
