package s3

import (
	"crypto/tls"
	"errors"
	"net/http"
	"strings"

	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

const allowKeys = "check the keys, and allow them "

// IsDenied reports whether a test of Check has failed for lack of a permission.
func IsDenied(a snapshot.Answer) bool { return strings.HasPrefix(a.Do, allowKeys) }

// remedy returns the remedy for an error during Check. action is the permission that the request
// needs.
func (s *Store) remedy(err error, action string) string {
	switch code(err) {
	case "NoSuchBucket":
		return "create the bucket; for another server, write the URL as https://HOST/BUCKET/PREFIX"
	case "SignatureDoesNotMatch":
		return "correct the secret key"
	case "InvalidRegion", "AuthorizationHeaderMalformed", "PermanentRedirect":
		return "correct the region in the store's region, its endpoint or AWS_REGION, or leave it out"
	case "RequestTimeTooSkewed":
		return "synchronize the clocks with NTP"
	case "InvalidStorageClass":
		return "correct the store's storage_class, or leave it out"
	}
	var certificate *tls.CertificateVerificationError
	switch {
	case isUnknownKey(err):
		return "use a key of this server; for another server, write the URL as https://HOST/BUCKET/PREFIX"
	case errors.Is(err, ErrNoCredentials):
		return "put the keys into a file, and name it in the store's credentials_file"
	case errors.As(err, &certificate):
		return "use the host name in the certificate, and name its CA in the store's ca_file"
	case errors.Is(err, http.ErrSchemeMismatch):
		return "the server does not use TLS, so write http://"
	case status(err) == http.StatusForbidden:
		return allowKeys + action
	case status(err) == http.StatusInsufficientStorage:
		return "free disk space on the server"
	case maybeUnsupported(err) && (s.o.SSE != "" || s.o.StorageClass != ""):
		return "remove the store's sse or storage_class, which the server may not support"
	}
	return "check the endpoint, and that the server is running"
}
