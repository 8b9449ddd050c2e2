package s3

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"

	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/swarmdr/swarmdr/internal/sys/textfile"
)

// source is a place that may have credentials.
type source struct {
	name     string
	from     credentials.Provider
	personal bool // it depends on the caller's home or environment
}

// chain tries the sources in order and uses the first one with credentials. If there are none it
// reports why, whereas credentials.Chain would continue with unsigned requests.
// credentials.Credentials serializes the calls.
type chain struct {
	sources []source
	current atomic.Pointer[source]
}

func newChain(o Options) *chain {
	file := &credentialsFile{credentials.FileAWSCredentials{Filename: o.CredentialsFile, Profile: o.Profile}, o.CredentialsFile}
	if file.path != "" {
		return &chain{sources: []source{{name: file.path, from: file}}}
	}
	file.path = cmp.Or(os.Getenv("AWS_SHARED_CREDENTIALS_FILE"), filepath.Join(cmp.Or(os.Getenv("HOME"), "/"), ".aws", "credentials"))
	return &chain{sources: []source{
		{name: "AWS_ACCESS_KEY_ID", from: &credentials.EnvAWS{}, personal: true},
		{name: "MINIO_ROOT_USER", from: &credentials.EnvMinio{}, personal: true},
		{name: file.path, from: file, personal: true},
		{name: "role of the machine", from: &role{credentials.IAM{Endpoint: o.RoleEndpoint}}},
	}}
}

func (c *chain) Retrieve() (credentials.Value, error) {
	return c.RetrieveWithCredContext(nil)
}

func (c *chain) RetrieveWithCredContext(cc *credentials.CredContext) (credentials.Value, error) {
	var tried []string
	for _, s := range c.sources {
		v, err := s.from.RetrieveWithCredContext(cc)
		if err == nil && v.AccessKeyID != "" && v.SecretAccessKey != "" {
			c.current.Store(&s)
			return v, nil
		}
		if errors.Is(err, textfile.ErrTooLarge) {
			return credentials.Value{}, fmt.Errorf("%w: %w", ErrNoCredentials, err)
		}
		tried = append(tried, s.name+": "+reason(err))
	}
	return credentials.Value{}, fmt.Errorf("%w (%s)", ErrNoCredentials, strings.Join(tried, "; "))
}

func (c *chain) IsExpired() bool {
	s := c.current.Load()
	return s == nil || s.from.IsExpired()
}

// ErrNoCredentials is returned by all methods that send requests if no source
// has credentials.
var ErrNoCredentials = errors.New("no credentials for S3")

// reason never quotes the file, because a malformed line may contain the secret.
func reason(err error) string {
	switch {
	case err == nil:
		return "not set"
	case errors.As(err, new(fileProblem)), errors.Is(err, errRoleOff):
		return err.Error()
	case errors.Is(err, fs.ErrNotExist):
		return "no such file"
	case errors.Is(err, fs.ErrPermission):
		return "permission denied"
	case os.IsTimeout(err):
		return "no answer"
	}
	return "none found"
}
