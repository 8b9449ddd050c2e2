package s3

import (
	"crypto/tls"
	"errors"
	"net/http"

	"github.com/swarmdr/swarmdr/internal/sys/errkind"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// IsDenied reports whether a test of Check has failed for lack of a permission.
func IsDenied(a snapshot.Answer) bool { return isDenied(a.Err) }

func isDenied(err error) bool {
	return status(err) == http.StatusForbidden && code(err) != "RequestTimeTooSkewed" && kindOf(err) == ""
}

// Advice returns the remedy for a cause that no setting of swarmdr can fix, or "" for any other.
func Advice(kind errkind.Kind) string {
	return map[errkind.Kind]string{
		errkind.CapReached:     "raise the account's cap in the provider's console",
		errkind.NameUnresolved: "check DNS and /etc/resolv.conf, and the spelling of the server's name",
	}[kind]
}

// fail adds a test that has failed with err. action is the permission that its request needs.
func (c *check) fail(name, seen string, err error, action string) {
	c.r = append(c.r, snapshot.Answer{Name: name, Verdict: snapshot.CheckFail, Seen: seen, Do: c.s.remedy(err, action), Err: plain(err)})
}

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
	case kindOf(err) == errkind.KeysRejected:
		return "use other keys, because these are wrong, revoked or expired"
	case Advice(kindOf(err)) != "":
		return Advice(kindOf(err))
	case errors.Is(err, ErrNoCredentials):
		return "put the keys into a file, and name it in the store's credentials_file"
	case errors.As(err, &certificate):
		return "use the host name in the certificate, and name its CA in the store's ca_file"
	case errors.Is(err, http.ErrSchemeMismatch):
		return "the server does not use TLS, so write http://"
	case isDenied(err):
		return "check the keys, and allow them " + action
	case kindOf(err) == errkind.StoreFull:
		return "free disk space on the server, or raise the bucket's quota"
	case maybeUnsupported(err) && (s.o.SSE != "" || s.o.StorageClass != ""):
		return "remove the store's sse or storage_class, which the server may not support"
	}
	return "check the endpoint, and that the server is running"
}
