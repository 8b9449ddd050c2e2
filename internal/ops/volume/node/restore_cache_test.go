package node_test

import (
	"path/filepath"
	"testing"

	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
)

func TestSharedCacheIsRemoved(t *testing.T) {
	r := newRig(t, 1)
	r.start("app", nil)
	c := r.backUpRows("first")
	for name, end := range map[string]func(){
		"the end of the recovery": func() { r.must(node.Request{Op: node.Clean}) },
		"the next backup":         func() { r.backUpRows("later") },
	} {
		c.Parts[0].Data = bind(filepath.Join(r.TempDir(), "restored"))
		request := r.restoreOf(c)
		request.SharesCache = true
		r.must(request)
		r.want(c.Parts[0].Source, files{"rows": "first"})
		r.stateFiles("restore-cache/shared/*/index/*/*")
		end()
		if left, _ := filepath.Glob(filepath.Join(r.Host.Config.StateDir, "restore-cache/*")); len(left) > 0 {
			t.Errorf("%s has left %q", name, left)
		}
	}
}
