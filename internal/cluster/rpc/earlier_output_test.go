package rpc

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
)

func TestEarlierAgentsReportLosesCommandOutput(t *testing.T) {
	ans, err := parseAnswer(fmt.Appendf(nil, `{"version":%d,"run":{"error":"dump in db.1: the command exited with code 1: SECRET"}}`, version))
	text, _ := json.Marshal(ans)
	if all := fmt.Sprint(string(text), err); strings.Contains(all, "SECRET") || !strings.Contains(all, "code 1") {
		t.Errorf("got %s", all)
	}
}
