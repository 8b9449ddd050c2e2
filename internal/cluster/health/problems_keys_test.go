package health_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/store/s3"
	"github.com/swarmdr/swarmdr/internal/sys/errkind"
)

func TestRemedyForRejectedKeys(t *testing.T) {
	const sentence = "Check your key and signing method"
	for code, isRejected := range map[string]bool{"SignatureDoesNotMatch": true, "InvalidAccessKeyId": true, "AccessDenied": false} {
		err := &s3.Error{Status: http.StatusForbidden, Code: code, Message: sentence}
		r := health.Report{SnapshotsError: err.Error(), SnapshotsErrorKind: errkind.Of(err)}
		text := r.Problems()[0].Text
		if strings.Contains(text, "`swarmdr setup --credentials-file FILE`") != isRejected || strings.Contains(text, sentence) == isRejected {
			t.Errorf("%s: got %q", code, text)
		}
	}
}
