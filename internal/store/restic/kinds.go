package restic

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/swarmdr/swarmdr/internal/store/relay"
	"github.com/swarmdr/swarmdr/internal/store/s3"
	"github.com/swarmdr/swarmdr/internal/sys/errkind"
)

// tempPack begins the name of the file in $TMPDIR to which restic writes each pack before its upload.
const tempPack = "/restic-temp-pack-"

// noSpace matches the errors of a file system. An S3 server may pass on those of its own disk.
var noSpace = regexp.MustCompile(`no space left on device|disk quota exceeded`)

// failure adds the kind to the error of a call. message is the one with which restic has given up.
func (r *Repository) failure(c call, err error, message string, via *relay.Relay) error {
	if c.args[0] == "backup" {
		err = errkind.UploadFailed.Wrap(err)
	}
	kind := r.kindOf(message, via)
	if kind == errkind.DiskFull {
		err = fmt.Errorf("the disk with %s is full: %w", r.fullLocalDir(message), err)
	}
	return kind.Wrap(err)
}

// kindOf classifies a message. Behind a relay, restic sees only the status of the bucket's answer.
func (r *Repository) kindOf(message string, via *relay.Relay) errkind.Kind {
	isDirectory := filepath.IsAbs(r.Backend.URL)
	isAboutFile := noSpace.MatchString(message) && !strings.Contains(message, "PutObject")
	switch {
	case isDirectory && isOnSameDisk(r.fullLocalDir(message), r.Backend.URL): // the upload has filled it, and must be removed
		return errkind.StoreFull
	case r.fullLocalDir(message) != "":
		return errkind.DiskFull
	case isAboutFile && isDirectory && strings.Contains(message, filepath.Clean(r.Backend.URL)):
		return errkind.StoreFull
	case isAboutFile, isDirectory:
		return ""
	case via != nil:
		return errkind.Of(via.Failure())
	case strings.Contains(message, "dial tcp: lookup "):
		return errkind.NameUnresolved
	}
	return s3.KindOfMessage(message)
}

func isOnSameDisk(a, b string) bool {
	var first, second unix.Stat_t
	return unix.Stat(a, &first) == nil && unix.Stat(b, &second) == nil && first.Dev == second.Dev
}

// fullLocalDir returns the directory for restic's own files in which a message reports a lack of space, or "".
func (r *Repository) fullLocalDir(message string) string {
	switch {
	case !noSpace.MatchString(message):
		return ""
	case strings.Contains(message, tempPack):
		return os.TempDir()
	case r.CacheDir != "" && strings.Contains(message, r.CacheDir):
		return r.CacheDir
	}
	return ""
}

// fatalMessage returns the error with which restic has exited, or "" if it has only counted the errors of single files.
func fatalMessage(stderr string) string {
	message := cmp.Or(jsonExitError(stderr), stderr)
	if _, fatal, found := strings.Cut(message, "Fatal: "); found {
		message = fatal
	}
	if strings.HasPrefix(message, "There were") {
		return ""
	}
	return message
}

// jsonExitError returns the last error as restic 0.18 and newer print it with --json, or "".
func jsonExitError(stderr string) string {
	for line := range strings.Lines(stderr) {
		var e struct {
			Type    string `json:"message_type"`
			Message string
		}
		if json.Unmarshal([]byte(line), &e) == nil && e.Type == "exit_error" {
			message, _, _ := strings.Cut(e.Message, "\ngithub.com/restic/") // a stack trace may follow
			return message
		}
	}
	return ""
}
