package s3

import (
	"errors"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/swarmdr/swarmdr/internal/sys/textfile"
)

// roleTimeout limits the request for a role. On a machine without a role, packets to the metadata
// address are dropped.
const roleTimeout = 5 * time.Second

var errRoleOff = errors.New("disabled by AWS_EC2_METADATA_DISABLED")

// role gets the credentials of the machine, container or pod.
type role struct{ credentials.IAM }

// RetrieveWithCredContext implements credentials.Provider. It uses no proxy for a metadata
// service: a proxy would answer with its own role, or see the keys.
func (r *role) RetrieveWithCredContext(cc *credentials.CredContext) (credentials.Value, error) {
	if err := textfile.CheckSize(os.Getenv("AWS_WEB_IDENTITY_TOKEN_FILE"), os.Getenv("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE")); err != nil {
		return credentials.Value{}, err
	}
	r.Client = &http.Client{Timeout: roleTimeout, Transport: &http.Transport{DisableKeepAlives: true}}
	switch {
	case os.Getenv("AWS_WEB_IDENTITY_TOKEN_FILE") != "" && cc != nil && cc.Client != nil:
		r.Client.Transport = cc.Client.Transport // STS is remote, like the bucket
	case r.Endpoint != "", os.Getenv("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI") != "", os.Getenv("AWS_CONTAINER_CREDENTIALS_FULL_URI") != "":
	case strings.EqualFold(os.Getenv("AWS_EC2_METADATA_DISABLED"), "true"):
		return credentials.Value{}, errRoleOff
	}
	return r.IAM.RetrieveWithCredContext(cc)
}
