package nodedir

import (
	"encoding/json"
	"net/netip"
	"os"
	"path/filepath"
	"reflect"
	"testing"
)

const recorded = `{"LocalAddr":"10.0.0.9","RemoteAddr":"10.0.0.1:2377","ListenAddr":"0.0.0.0:2377","AdvertiseAddr":"10.0.0.9:2377",` +
	`"DataPathAddr":"10.5.0.9","DefaultAddressPool":["10.8.0.0/16"],"SubnetSize":24,"DataPathPort":4790,"JoinInProgress":true,"Novel":{"a":[1]}}`

// joined is the file that dockerd writes for a manager that joined without an explicit address.
const joined = `{"LocalAddr":"","RemoteAddr":"10.0.0.1:2377","ListenAddr":"0.0.0.0:2377","AdvertiseAddr":"10.0.0.9:2377","DataPathAddr":"","JoinInProgress":false}`

// Without a remote, dockerd cannot find its own address on a host without a default route, and exits.
func TestCopySettingsJoined(t *testing.T) {
	got := copied(t, joined, "10.0.0.9:2377", "10.0.0.9:2377")
	if got["LocalAddr"] != "" || got["RemoteAddr"] != "10.0.0.1:2377" {
		t.Errorf("got %v", got)
	}
}

func TestCopySettings(t *testing.T) {
	kept := map[string]any{"DefaultAddressPool": []any{"10.8.0.0/16"}, "SubnetSize": 24.0, "DataPathPort": 4790.0, "Novel": map[string]any{"a": []any{1.0}}}
	for name, c := range map[string]struct {
		state, old, address            string
		local, listen, advertise, data any
	}{
		"the address stays": {recorded, "10.0.0.9:2377", "10.0.0.9:2377",
			"10.0.0.9", "0.0.0.0:2377", "10.0.0.9:2377", "10.5.0.9"},
		"another host": {recorded, "10.0.0.9:2377", "10.1.0.9:2377",
			"10.1.0.9", "0.0.0.0:2377", "10.1.0.9:2377", ""},
		"another port": {recorded, "10.0.0.9:2377", "10.0.0.9:4567",
			"10.0.0.9", "0.0.0.0:4567", "10.0.0.9:4567", ""},
		"IPv6": {recorded, "10.0.0.9:2377", "[fd00::9]:2377",
			"fd00::9", "[::]:2377", "[fd00::9]:2377", ""},
		"listening on one interface": {`{"ListenAddr":"10.0.0.9:2377"}`, "10.0.0.9:2377", "10.1.0.9:2377",
			"10.1.0.9", "0.0.0.0:2377", "10.1.0.9:2377", ""},
		"listening on IPv6, all": {`{"ListenAddr":"[::]:2377"}`, "10.0.0.9:2377", "10.1.0.9:2377",
			"10.1.0.9", "[::]:2377", "10.1.0.9:2377", ""},
		"a mapped port stays": {`{"ListenAddr":"0.0.0.0:2377"}`, "10.0.0.9:12377", "10.1.0.9:12377",
			"10.1.0.9", "0.0.0.0:2377", "10.1.0.9:12377", ""},
		"no such file": {"", "10.0.0.9:2377", "10.0.0.9:2377",
			"10.0.0.9", "0.0.0.0:2377", "10.0.0.9:2377", ""},
		"joined, another host": {joined, "10.0.0.9:2377", "10.1.0.9:2377",
			"10.1.0.9", "0.0.0.0:2377", "10.1.0.9:2377", ""},
	} {
		t.Run(name, func(t *testing.T) {
			got := copied(t, c.state, c.old, c.address)
			want := map[string]any{"RemoteAddr": "", "JoinInProgress": false, "LocalAddr": c.local, "ListenAddr": c.listen, "AdvertiseAddr": c.advertise, "DataPathAddr": c.data}
			if c.state == recorded {
				for field, value := range kept {
					want[field] = value
				}
			}
			if !reflect.DeepEqual(got, want) {
				t.Errorf("got  %v\nwant %v", got, want)
			}
		})
	}
}

// Behind NAT, LocalAddr is an address of an interface, and not the advertised one.
func TestCopySettingsBehindNAT(t *testing.T) {
	const behindNAT = `{"LocalAddr":"10.0.0.9","ListenAddr":"0.0.0.0:2377","AdvertiseAddr":"203.0.113.5:2377"}`
	for name, c := range map[string]struct{ state, to, own, want string }{
		"a new public address":       {behindNAT, "203.0.113.6:2377", "10.0.0.9", "10.0.0.9"},
		"a new host":                 {behindNAT, "203.0.113.6:2377", "10.1.0.9", "10.1.0.9"},
		"a new host, the same NAT":   {behindNAT, "203.0.113.5:2377", "10.1.0.9", "10.1.0.9"},
		"no settings":                {"", "203.0.113.5:2377", "10.1.0.9", "10.1.0.9"},
		"listening on one interface": {`{"LocalAddr":"10.9.0.1","ListenAddr":"10.0.0.9:2377"}`, "203.0.113.6:2377", "10.0.0.9", "10.0.0.9"},
		"the source of the route":    {behindNAT, "127.0.0.2:2377", "10.1.0.9", "127.0.0.1"},
		"no NAT on the new host":     {behindNAT, "10.1.0.9:2377", "10.1.0.9", "10.1.0.9"},
	} {
		own := []netip.Addr{netip.MustParseAddr("127.0.0.1"), netip.MustParseAddr("fd00::1"), netip.MustParseAddr(c.own)}
		if got := copied(t, c.state, "203.0.113.5:2377", c.to, own...); got["LocalAddr"] != c.want || got["AdvertiseAddr"] != c.to {
			t.Errorf("%s: got %v, want the local address %s", name, got, c.want)
		}
	}
}

func copied(t *testing.T, state, old, address string, own ...netip.Addr) map[string]any {
	t.Helper()
	src, dst := t.TempDir(), t.TempDir()
	if state != "" {
		writeState(t, src, state)
	}
	if err := copySettings(os.DirFS(src), dst, old, address, own...); err != nil {
		t.Fatal(err)
	}
	data, err := os.ReadFile(filepath.Join(dst, SettingsFile))
	if err != nil {
		t.Fatal(err)
	}
	got := map[string]any{}
	if err := json.Unmarshal(data, &got); err != nil {
		t.Fatal(err)
	}
	if info, err := os.Stat(filepath.Join(dst, SettingsFile)); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("mode %v, %v", info.Mode(), err)
	}
	return got
}

func writeState(t *testing.T, dir, text string) {
	t.Helper()
	if err := os.WriteFile(filepath.Join(dir, SettingsFile), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

// A damaged file counts as missing.
func TestCopySettingsOfDamage(t *testing.T) {
	const at = "10.0.0.9:2377"
	want := copied(t, "", at, at)
	for _, text := range []string{"{", "[]", "null", "\x00", " "} {
		if got := copied(t, text, at, at); !reflect.DeepEqual(got, want) {
			t.Errorf("%q became %v, want %v", text, got, want)
		}
	}
}

func TestReadSettings(t *testing.T) {
	dir := t.TempDir()
	if s, err := ReadSettings(dir); err != nil || s != (Settings{}) {
		t.Errorf("no file: %+v, %v", s, err)
	}
	writeState(t, dir, recorded)
	want := Settings{ListenAddr: "0.0.0.0:2377", AdvertiseAddr: "10.0.0.9:2377", DataPathAddr: "10.5.0.9", LocalAddr: "10.0.0.9"}
	if s, err := ReadSettings(dir); err != nil || s != want {
		t.Errorf("%+v, %v", s, err)
	}
	writeState(t, dir, "{")
	if s, err := ReadSettings(dir); err != nil || s != (Settings{}) {
		t.Errorf("of a damaged file: %+v, %v", s, err)
	}
}
