package rpc

import (
	"net/http/httptest"
	"testing"

	"github.com/swarmdr/swarmdr/internal/sys/errkind"
)

func TestFailureKeepsItsKind(t *testing.T) {
	response := httptest.NewRecorder()
	reply(response, answer{}, errkind.NoLog.New("text"))
	data := response.Body.Bytes()
	if _, err := parseAnswer(data); errkind.Of(err) != errkind.NoLog || err.Error() != "text" {
		t.Errorf("%s has become %v, of the kind %q", data, err, errkind.Of(err))
	}
}
