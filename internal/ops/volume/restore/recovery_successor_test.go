package restore

import (
	"testing"

	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
)

func TestRejoinedData(t *testing.T) {
	failed := func(code string) node.Found { return node.Found{Failure: node.Failure{Error: "refused", Code: code}} }
	empty := node.Found{Empty: true}
	for name, c := range map[string]struct {
		data         rejoinedData
		has, isKnown bool
	}{
		"files":                       {rejoinedData{}, true, true},
		"absent":                      {rejoinedData{Found: failed("absent"), hasOldDisk: true}, false, true},
		"emptied":                     {rejoinedData{Found: empty, hasOldDisk: true, hadFiles: true}, false, true},
		"empty as before":             {rejoinedData{Found: empty, hasOldDisk: true}, true, true},
		"empty on an unknown disk":    {rejoinedData{Found: empty}, false, false},
		"in use on the old disk":      {rejoinedData{isInUse: true, hasOldDisk: true}, true, true},
		"in use on an unknown disk":   {rejoinedData{isInUse: true}, false, false},
		"not allowed on the old disk": {rejoinedData{Found: failed("not-allowed"), hasOldDisk: true}, true, true},
		"blocked":                     {rejoinedData{Found: failed("blocked"), hasOldDisk: true}, false, false},
	} {
		if has, isKnown := c.data.isPresent(); has != c.has || isKnown != c.isKnown {
			t.Errorf("%s: present %t, known %t", name, has, isKnown)
		}
	}
}
