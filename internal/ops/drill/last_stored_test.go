package drill

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/store/kit"
)

func TestLastStored(t *testing.T) {
	records := []*kit.Record{{Data: []byte("no report")}}
	for i, r := range []Report{{Host: "lap\x1btop"}, {Host: "second"}, {Host: "third", OK: true}, {Host: "fourth", OK: true}} {
		r.Ended = time.Unix(int64(100-i), 0)
		data, err := json.Marshal(r)
		require.NoError(t, err)
		records = append(records, &kit.Record{Data: data})
	}
	if d := LastStored(records); d.OK || d.Host != `lap\u001btop` || d.Good().Host != "third" {
		t.Errorf("%+v", d)
	}
	if d := LastStored(records[:1]); d != nil {
		t.Errorf("without a report: %+v", d)
	}
}
