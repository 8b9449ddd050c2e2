package s3

import (
	"github.com/minio/minio-go/v7/pkg/credentials"
)

// Access returns the options, with the endpoint as a URL, and the credentials that another program
// needs to reach the store. Credentials from the machine's role are omitted, because they expire and
// the program can request its own.
func (s *Store) Access() (Options, credentials.Value, error) {
	o := s.o
	host, secure, _ := endpoint(o.Endpoint) // New has checked it
	o.Endpoint = "http://" + host
	if secure {
		o.Endpoint = "https://" + host
	}
	keys, err := s.core.GetCreds()
	if source := s.creds.current.Load(); err == nil && source != nil {
		if _, isRole := source.from.(*role); isRole {
			keys = credentials.Value{}
		}
	}
	return o, keys, err
}
