package restore

import (
	"testing"
	"testing/fstest"

	"github.com/swarmdr/swarmdr/internal/sys/nodecert"
	"github.com/swarmdr/swarmdr/internal/sys/textfile"
)

func TestWithCertificate(t *testing.T) {
	dir := withCertificate{fstest.MapFS{nodecert.CertFile: {Data: []byte("old")}, nodecert.KeyFile: {Data: []byte("key")}}, []byte("a longer one")}
	for name, want := range map[string]string{nodecert.CertFile: "a longer one", nodecert.KeyFile: "key"} {
		if got, err := textfile.ReadFS(dir, name); err != nil || string(got) != want {
			t.Errorf("%s: %q, %v", name, got, err)
		}
	}
}
