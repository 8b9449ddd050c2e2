package node

import "testing"

func TestMountDevice(t *testing.T) {
	for _, c := range []struct{ kind, device, options, want string }{
		{"cifs", "//nas/my%20files", "", "//nas/my files"},
		{"cifs", "//nas/my%20files", "addr=192.0.2.1", "//nas/my files"},
		{"cifs", "//nas/my%20files", "ro,addr=nas", "//nas/my%20files"},
		{"cifs", "//192.0.2.1/my%20files", "", "//192.0.2.1/my%20files"},
		{"cifs", "//nas/100%", "", "//nas/100%"},
		{"nfs", ":/my%20files", "", ":/my%20files"},
	} {
		if got := mountDevice(map[string]string{"type": c.kind, "device": c.device, "o": c.options}); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}
