package host

import (
	"fmt"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

// UsageError reports an invalid command line or configuration.
type UsageError struct{ Err error }

func (e UsageError) Error() string { return e.Err.Error() }
func (e UsageError) Unwrap() error { return e.Err }

// Usagef returns a UsageError.
func Usagef(format string, args ...any) error { return UsageError{fmt.Errorf(format, args...)} }

// KeyError reports an unlock key or an identity that cannot be read.
type KeyError struct{ Err error }

func (e KeyError) Error() string { return e.Err.Error() }
func (e KeyError) Unwrap() error { return e.Err }

// UnknownServiceError adds the valid names to the error for a wrong name of a service.
type UnknownServiceError struct {
	Err   error
	Name  string
	Known []string
}

func (e UnknownServiceError) Error() string { return e.Err.Error() }
func (e UnknownServiceError) Unwrap() error { return e.Err }

// UnknownService returns an UnknownServiceError for a name that is not among some services.
func UnknownService(err error, name string, among []workload.Service) error {
	unknown := UnknownServiceError{Err: err, Name: name}
	for _, s := range among {
		unknown.Known = append(unknown.Known, s.Name)
	}
	return unknown
}
