package restic

import (
	"cmp"
	"strings"

	"github.com/swarmdr/swarmdr/internal/store/relay"
	"github.com/swarmdr/swarmdr/internal/store/s3"
	"github.com/swarmdr/swarmdr/internal/sys/errkind"
)

// failure adds the kind to the error of a call. message is the one with which restic has given up.
func (r *Repository) failure(c call, err error, message string, via *relay.Relay) error {
	if c.args[0] == "backup" {
		err = errkind.UploadFailed.Wrap(err)
	}
	return r.kindOf(message, via).Wrap(err)
}

// kindOf classifies a message. Behind a relay, restic sees only the status of the bucket's answer.
func (r *Repository) kindOf(message string, via *relay.Relay) errkind.Kind {
	kind := s3.KindOfMessage(message)
	if kind == "" && via != nil {
		return errkind.Of(via.Failure())
	}
	return kind
}

// LegacyKind classifies the error of a node of a release up to 8909fc07, which sends no kind.
func LegacyKind(text string) errkind.Kind {
	if _, message, found := strings.Cut(text, "restic backup: "); found {
		return cmp.Or(s3.KindOfMessage(message), errkind.UploadFailed)
	}
	if _, message, found := strings.Cut(text, ": put "); found {
		return s3.KindOfMessage(message)
	}
	return ""
}

// fatalMessage returns the error with which restic has exited, or "" if it has only counted the errors of single files.
func fatalMessage(stderr string) string {
	_, fatal, _ := strings.Cut(stderr, "Fatal: ")
	if strings.HasPrefix(fatal, "There were") {
		return ""
	}
	return fatal
}
