package ship

import (
	"errors"
	"os"
)

// DisableInotify makes the shipper poll the log, as on a host without a free inotify instance.
func (s *Shipper) DisableInotify() {
	s.openEvents = func(string) (*os.File, error) { return nil, errors.ErrUnsupported }
}
