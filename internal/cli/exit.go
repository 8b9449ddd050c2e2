package cli

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"strings"

	"github.com/spf13/cobra"

	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/backup"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// Exit codes of all commands except quorum, which uses Nagios codes.
const (
	exitOK          = 0
	exitFailed      = 1
	exitUsage       = 2
	exitRefused     = 3
	exitKey         = 4
	exitDamaged     = 5
	exitStore       = 6
	exitEngine      = 7
	exitInterrupted = 130
)

// exitHelp ends the help of each command that has no codes of its own.
const exitHelp = `
Exit codes:
  0    success
  1    failed
  2    invalid usage or configuration
  3    refused because it would be unsafe
  4    unlock key or identity missing or wrong
  5    data is damaged or fails verification
  6    the store cannot be read or written
  7    dockerd did not restart and needs manual intervention
  130  interrupted
`

// nagiosCodes marks a command that uses Nagios exit codes: 2 is critical, and any failure to get a
// result is 3, unknown.
const (
	nagiosCodes   = "nagios-codes"
	nagiosUnknown = 3
)

// exitCodeOf returns the exit code of command c, which returned err.
func exitCodeOf(c *cobra.Command, err error) int {
	status := exitStatus{}
	if !errors.As(err, &status) && c.Annotations[nagiosCodes] != "" {
		return nagiosUnknown
	}
	return exitCode(err)
}

// usagef returns an error about a command line that cannot be carried out as written.
func usagef(format string, args ...any) error { return host.Usagef(format, args...) }

// exitStatus makes the process exit with Code and prints nothing: the command has printed its result,
// or passes on the exit code of a child process.
type exitStatus struct{ Code int }

func (e exitStatus) Error() string { return fmt.Sprintf("exit status %d", e.Code) }

// report prints err and its hint, if there is one.
func report(s *terminal.Streams, err error) {
	if status := (exitStatus{}); errors.As(err, &status) {
		return
	}
	s.ReportError(err)
	// Indent continuation lines, so that untrusted text cannot imitate our own output.
	fmt.Fprint(s.Err, s.ErrScreen.Message("swarmdr: ", strings.ReplaceAll(err.Error(), "\n", "\n  ")))
	if h := hint(err); h != "" {
		fmt.Fprint(s.Err, s.ErrScreen.Hint(h))
	}
}

var errInterrupted = errors.New("interrupted")

// interruptedError reports that a command was interrupted, and that something else failed
// too.
type interruptedError struct{ err error }

func (e interruptedError) Error() string { return e.err.Error() }
func (e interruptedError) Unwrap() error { return errInterrupted }

// interrupted returns the error of a command that was interrupted and returned err. A dockerd that is
// left stopped takes precedence over the interruption.
func interrupted(err error) error {
	others := otherErrors(err)
	if len(others) == 0 {
		return errInterrupted
	}
	for _, other := range others {
		if errors.Is(other, snapshot.ErrEngineDown) || errors.Is(other, recovery.ErrLeftDown) || errors.Is(other, backup.ErrNotUp) {
			return err
		}
	}
	return interruptedError{err}
}

// otherErrors returns the errors joined in err that the interruption did not cause. The result of
// fmt.Errorf counts as one error.
func otherErrors(err error) []error {
	if inner := errors.Unwrap(err); inner != nil {
		return otherErrors(inner)
	}
	tree, ok := any(err).(interface{ Unwrap() []error })
	if !ok {
		return nil
	}
	joined := reflect.TypeOf(err) == reflect.TypeOf(errors.Join(errInterrupted))
	var others []error
	for _, part := range tree.Unwrap() {
		if joined && !errors.Is(part, context.Canceled) {
			others = append(others, part)
			continue
		}
		others = append(others, otherErrors(part)...)
	}
	return others
}
