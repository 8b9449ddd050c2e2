package s3

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"strings"

	"github.com/minio/minio-go/v7"

	"github.com/swarmdr/swarmdr/internal/sys/errkind"
	"github.com/swarmdr/swarmdr/internal/sys/remedy"
)

// Error is an error response from the server.
type Error struct {
	Status  int    // HTTP status
	Code    string // S3 error code such as SignatureDoesNotMatch
	Message string
}

func (e *Error) Error() string {
	if e.kind() == errkind.KeysRejected {
		if isUnknownKey(e) || e.Code == "SignatureDoesNotMatch" || e.Message == e.Code { // its words add nothing, or blame the "signing method"
			return fmt.Sprintf("the server rejects the keys (%s, %d)", e.Code, e.Status)
		}
		return fmt.Sprintf("the server rejects the keys: %s (%s, %d)", e.Message, e.Code, e.Status)
	}
	if e.Code == "" || strings.HasPrefix(e.Code, fmt.Sprint(e.Status)) {
		return fmt.Sprintf("%s (%d)", e.Message, e.Status)
	}
	return fmt.Sprintf("%s (%s, %d)", e.Message, e.Code, e.Status)
}

// plain converts an error of minio-go. It drops the URL, because other parts of
// the message already name the bucket and the object.
func plain(err error) error {
	if refused, ok := errors.AsType[minio.ErrorResponse](err); ok {
		return &Error{refused.StatusCode, refused.Code, strings.TrimSuffix(strings.TrimSpace(refused.Error()), ".")}
	}
	if request, ok := errors.AsType[*url.Error](err); ok {
		err = request.Err
	}
	if lookup, ok := errors.AsType[*net.DNSError](err); ok && !errors.Is(lookup, context.Canceled) {
		return errkind.NameUnresolved.Wrap(err)
	}
	return err
}

// refusalOf returns the status and the code of a refusal, and zero values for other errors.
func refusalOf(err error) Error {
	if refused, ok := errors.AsType[minio.ErrorResponse](err); ok {
		return Error{Status: refused.StatusCode, Code: refused.Code}
	}
	if ours, ok := errors.AsType[*Error](err); ok {
		return *ours
	}
	return Error{}
}

// status returns the HTTP status of a refusal, 0 for other errors.
func status(err error) int { return refusalOf(err).Status }

func code(err error) string { return refusalOf(err).Code }

// NeedsCredentials reports whether a request has failed because its credentials are missing or refused.
func NeedsCredentials(err error) bool {
	return kindOf(err) == errkind.KeysRejected || errors.Is(err, ErrNoCredentials) || isDenied(err)
}

// NewKeysAdvice is the remedy for errkind.KeysRejected on a node that is set up.
var NewKeysAdvice = remedy.Say("save the bucket's current keys in FILE, and run %s", remedy.Cmd("swarmdr setup --credentials-file FILE"))

func isUnknownKey(err error) bool {
	return code(err) == "InvalidAccessKeyId" || code(err) == "XAdminUserNotFound" // the latter is from versitygw
}

func missing(err error) bool {
	return status(err) == http.StatusNotFound && code(err) != minio.NoSuchBucket
}
