package s3

import (
	"regexp"

	"github.com/swarmdr/swarmdr/internal/sys/errkind"
)

// kinds has the error codes and the messages of servers. restic prints only the message, or the code if there is none.
var kinds = []struct {
	kind    errkind.Kind
	pattern *regexp.Regexp
}{
	// Other quotas are left out, because a quota of requests ends by itself.
	{errkind.StoreFull, regexp.MustCompile(`(?i)no space left|(bucket|disk) quota|QuotaExceeded|quota is reached|minimum free drive|insufficient storage|storage full`)},
	{errkind.KeysRejected, regexp.MustCompile(`InvalidAccessKeyId|XAdminUserNotFound|SignatureDoesNotMatch`)},
}

// KindOfMessage classifies a server's refusal, also in the words of another client.
func KindOfMessage(text string) errkind.Kind {
	for _, known := range kinds {
		if known.pattern.MatchString(text) {
			return known.kind
		}
	}
	return ""
}

func (e *Error) kind() errkind.Kind { return KindOfMessage(e.Code + ": " + e.Message) }

// Is makes errkind.Of find the kind.
func (e *Error) Is(target error) bool { return target == error(e.kind()) }
